using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Vhost.Memory;

/// <summary>A range of a guest's memory as one core uses it. Requests hold its windows, so it stays mapped
/// until the last of them has ended, even if the guest's monitor has removed it meanwhile. All of its
/// contents may change at any time.</summary>
internal sealed unsafe class GuestRegion : IBufferOwner
{
    /// <summary>Size of a window: the length of a buffer is an int.</summary>
    private const long WindowBytes = Units.GiB;

    private readonly GuestMapping _mapping;
    private readonly PooledBuffer[] _windows;
    private int _heldWindows;

    private GuestRegion(GuestRegionPlace place, GuestMapping mapping)
    {
        Place = place;
        _mapping = mapping;
        _windows = new PooledBuffer[(int)((place.SizeBytes + WindowBytes - 1) / WindowBytes)];
        for (int i = 0; i < _windows.Length; i++)
        {
            long left = (long)place.SizeBytes - (i * WindowBytes);
            _windows[i] = new PooledBuffer(this, mapping.Start + (i * WindowBytes), (int)Math.Min(WindowBytes, left),
                registeredIndex: -1, sizeClass: 0);
            _windows[i].OnRented(BufferUse.Any);
        }
        _heldWindows = _windows.Length;
    }

    public GuestRegionPlace Place { get; }

    public GuestMapping Mapping => _mapping;

    /// <inheritdoc cref="GuestMapping.TryMap"/>
    public static string? TryMap(int fd, in GuestRegionPlace place, ref MemoryLoss? loss, out GuestRegion? region)
    {
        region = null;
        Invariant.Require(place.IsSound);
        string? whyNot = GuestMapping.TryMap(fd, place.FileOffset, place.SizeBytes, ref loss, out GuestMapping? made);
        if (made is not null) { region = new GuestRegion(place, made); }
        return whyNot;
    }

    /// <summary>Returns the same memory for another core. That core makes the call while the
    /// first one keeps the region.</summary>
    public GuestRegion ForThisCore() => new(Place, _mapping.Retain());

    public bool Holds(ulong guestAddress) =>
        guestAddress >= Place.GuestAddress && guestAddress - Place.GuestAddress < Place.SizeBytes;

    /// <summary>Returns the window of a byte of the region, the byte's offset in it, and the
    /// number of bytes from there on.</summary>
    public PooledBuffer WindowOf(ulong within, out int offset, out int length)
    {
        PooledBuffer window = _windows[(int)(within / (ulong)WindowBytes)];
        offset = (int)(within % (ulong)WindowBytes);
        length = window.Capacity - offset;
        return window;
    }

    /// <summary>Returns the address of [within, within + bytes) in this process. The
    /// range must lie in the region.</summary>
    public byte* At(ulong within, ulong bytes)
    {
        Invariant.Require(bytes <= Place.SizeBytes && within <= Place.SizeBytes - bytes);
        return _mapping.Start + within;
    }

    /// <summary>Keeps the region mapped until as many calls of <see cref="Drop"/>.</summary>
    public void Hold() => _windows[0].Retain();

    public void Drop() => _windows[0].Release();

    /// <summary>Releases a region that the guest no longer has. It is unmapped
    /// when no request holds it.</summary>
    public void Release()
    {
        foreach (PooledBuffer window in _windows) { window.Release(); }
    }

    void IBufferOwner.Return(PooledBuffer buffer)
    {
        if (--_heldWindows == 0) { _mapping.Release(); }
    }
}
