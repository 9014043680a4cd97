using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.Places;

/// <summary>Reads several place pages at once, for work that gives up an unreadable one. That loses its blocks on this
/// replica. So a page counts as lost only after several attempts, at times when the device reads other blocks. The
/// caller keeps the pages from being reused.</summary>
/// <param name="areCached">False for history pages, which have the same sum, but are never in the cache.</param>
internal sealed class PlacePageReads(ObjectStore store, int capacity, bool areCached = true) : IDisposable
{
    /// <summary>Pause before the first repetition of a failed read. Each further one is four times as long, up to the
    /// last: 850 ms in all.</summary>
    private const long FirstPauseNanos = 10 * Units.NanosPerMilli;

    private const long LastPauseNanos = 640 * Units.NanosPerMilli;

    /// <summary>Number of blocks at the start of the part that are tried to see whether the device reads.</summary>
    private const int ProbeBlocks = 16;

    private readonly List<(ObjectKey Object, TablePage Page, bool IsRead)> _pages = [];
    private readonly IoGroup _io = new(store.Device);

    /// <summary>The pages, then a block for the probe. Made when it is first needed.</summary>
    private AlignedMemory? _memory;

    public int Count => _pages.Count;

    public bool IsFull => _pages.Count == capacity;

    public void Begin()
    {
        _pages.Clear();
        _io.Begin();
    }

    public unsafe void Add(ObjectKey obj, TablePage page)
    {
        _memory ??= new AlignedMemory((capacity + 1) * PlacePageFormat.Bytes);
        uint* cached = areCached ? store.CrcPages.TryGet(page.Page) : null;
        _pages.Add((obj, page, cached is not null));
        if (cached is null) { AddRead(Count - 1); }
        else { new ReadOnlySpan<byte>(cached, PlacePageFormat.Bytes).CopyTo(BytesOf(Count - 1)); }
    }

    public bool IsLost(int index) => !_pages[index].IsRead;

    /// <summary>The page of each block, from a place page that is not lost.</summary>
    public ReadOnlySpan<uint> this[int index] => MemoryMarshal.Cast<byte, uint>(BytesOf(index));

    /// <returns>None = every page is read or lost; Io = the device reads nothing now.</returns>
    public async ReactorTask<Errno> RunAsync()
    {
        bool hasErrors = await ReadAsync();
        // Other contents get one more attempt, and errors all of them. The pages of a group share the pauses.
        for (long pause = FirstPauseNanos; _io.Count > 0 && pause <= LastPauseNanos; pause *= 4)
        {
            if (hasErrors) { await store.Reactor.Delay(pause); }
            if (!await ReadsAnythingAsync()) { return Errno.Io; }
            hasErrors = await ReadAsync();
            if (!hasErrors) { break; }
        }
        if (store.IsDisposed || (_io.Count > 0 && !await ReadsAnythingAsync())) { return Errno.Io; }
        if (_io.Count > 0) { Reached.Mark("objects: place page lost"); }
        store.Counters.BadPlacePages += _io.Count;
        return Errno.None;
    }

    public void Dispose()
    {
        _io.Dispose();
        _memory?.Dispose();
    }

    private Span<byte> BytesOf(int index) => _memory!.Span(index * PlacePageFormat.Bytes, PlacePageFormat.Bytes);

    private unsafe void AddRead(int index)
    {
        MoveIo request = _io.Add(IoKind.Read, store.Blobs.Geometry.AddressOfPage(_pages[index].Page.Page));
        request.First = index;
        bool added = request.TryAddSegment(_memory!.Pointer + (index * PlacePageFormat.Bytes), PlacePageFormat.Bytes);
        Invariant.Require(added);
    }

    /// <summary>Runs the requests, and prepares new ones for the pages that are still missing.</summary>
    /// <returns>True if a request has failed.</returns>
    private async ReactorTask<bool> ReadAsync()
    {
        bool hasErrors = await _io.RunAsync() is not Errno.None;
        if (store.IsDisposed) { return true; }
        int count = _io.Count;
        _io.Begin(); // reuses its requests in order, each after its outcome was taken
        for (int i = 0; i < count; i++)
        {
            int index = _io[i].First;
            (ObjectKey obj, TablePage page, _) = _pages[index];
            if (_io[i].Status is Errno.None && PlacePageFormat.Sum(obj, page.Page, BytesOf(index)) == page.Sum)
            {
                _pages[index] = (obj, page, true);
            }
            else { AddRead(index); }
        }
        return hasErrors;
    }

    private async ReactorTask<bool> ReadsAnythingAsync()
    {
        for (int block = 0; block < ProbeBlocks && !store.IsDisposed; block++)
        {
            IoOperation probe = _memory!.Request(
                IoKind.Read, block * Units.BlockBytes, capacity * PlacePageFormat.Bytes, Units.BlockBytes);
            if (await probe.RunAsync(store.Device) is Errno.None) { return !store.IsDisposed; }
        }
        return false;
    }
}
