using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Device;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects;

/// <summary>Compares the cached checksum page and place page of an object with the device. Reads take them from the
/// cache, so their damage would show only after the next start.
/// <para>A damaged table is rewritten in place, with the contents that its record demands. A crash meanwhile leaves it
/// damaged, as before. A pin keeps its page from being used again, should the object give it up.</para></summary>
internal sealed class CachedTables(ObjectStore store)
{
    /// <summary>Number of tables that were compared with the device.</summary>
    public int Compared { get; private set; }

    /// <summary>Number of tables that have left the cache because they were damaged in memory.</summary>
    public int Dropped { get; private set; }

    /// <param name="buffer">Two blocks of scratch memory.</param>
    /// <returns>Numbers of tables that were damaged, and that are good again.</returns>
    public async ReactorTask<(int Damaged, int Rewritten)> CheckAsync(ObjectKey key, PooledBuffer buffer)
    {
        (int damaged, int rewritten) = (0, 0);
        for (int i = 0; i < 2 && !store.IsDisposed; i++)
        {
            if (!TryCopy(key, isPlacePage: i == 1, buffer, out uint page)) { continue; }
            Compared++;
            ReadPin pin = new();
            store.Blobs.Pins.Begin(pin);
            long address = store.Blobs.Geometry.AddressOfPage(page);
            bool isDamaged = !await IsOnDeviceAsync(address, buffer);
            bool isRewritten = isDamaged && await TryRewriteAsync(address, buffer);
            if (store.IsDisposed) { break; }
            if (isDamaged) { damaged++; }
            if (isRewritten) { rewritten++; }
            store.Blobs.Pins.End(pin);
            store.OnReadEnded();
        }
        return (damaged, rewritten);
    }

    /// <summary>Copies a table from the cache into the first block of the buffer.</summary>
    /// <returns>False if the object has no such table in the cache.</returns>
    private unsafe bool TryCopy(ObjectKey key, bool isPlacePage, PooledBuffer buffer, out uint page)
    {
        uint number = store.Onodes.Find(key);
        TablePage table = number == ChunkedSlab.None || !store.Onodes[number]->Is(OnodeFlags.Exists) ? TablePage.None
            : isPlacePage ? store.Onodes[number]->Places : store.Onodes[number]->Crcs;
        page = table.Page;
        uint* cached = table.Exists ? store.CrcPages.TryGet(page) : null;
        if (cached is null) { return false; }
        Span<byte> copy = buffer.Span(0, Units.BlockBytes);
        new ReadOnlySpan<byte>(cached, Units.BlockBytes).CopyTo(copy);
        uint sum = isPlacePage ? PlacePageFormat.Sum(key, page, copy) : CrcPageFormat.Sum(key, page, copy);
        if (sum == table.Sum) { return true; }
        store.CrcPages.Forget(page); // damage in memory must not reach the device
        Dropped++;
        return false;
    }

    private async ReactorTask<bool> IsOnDeviceAsync(long address, PooledBuffer buffer) =>
        await store.Device.ReadAsync(address, buffer, Units.BlockBytes, Units.BlockBytes) is Errno.None
        && buffer.Span(0, Units.BlockBytes).SequenceEqual(buffer.Span(Units.BlockBytes, Units.BlockBytes));

    private async ReactorTask<bool> TryRewriteAsync(long address, PooledBuffer buffer)
    {
        if (store.IsDisposed) { return false; }
        Errno status = await store.Device.WriteAsync(address, buffer, 0, Units.BlockBytes, durable: true);
        if (store.IsDisposed) { return false; }
        if (status is not Errno.None) { store.OnWriteFailed?.Invoke(status); }
        return status is Errno.None && await IsOnDeviceAsync(address, buffer);
    }
}
