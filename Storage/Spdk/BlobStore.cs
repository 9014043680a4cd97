using System;
using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Spdk;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;

namespace Fastblock.Storage.Spdk;

/// <summary>Finds or makes a thick blob with SPDK's blobstore, and learns where its clusters lie. The blobstore is
/// closed again before any data moves (docs/design/devices.md, "SPDK"). Stores and blobs that are made here have the
/// attributes of SPDK's logical volumes, so that its programs can list and delete them.</summary>
internal sealed unsafe class BlobStore : IDisposable
{
    private const long NewClusterBytes = 4 * Units.MiB;

    /// <summary>Pages of metadata in a new store: some for each blob, and one for this many clusters.</summary>
    private const int BasePages = 1024, ClustersPerPage = 128;

    private const int Messages = 4095;

    /// <summary>SPDK's thread for metadata: a queue of messages that the caller's thread works off.</summary>
    private static void* _thread;

    /// <summary>Outcome of the present call to the blobstore.</summary>
    private static bool _isAnswered;
    private static int _result;
    private static void* _handle;

    private readonly BlobFunctions _api;
    private readonly WaitedDisk _disk;
    private readonly BlobStoreDevice _device;
    private readonly long _diskBytes;
    private void* _store;

    private BlobStore(SpdkDisk disk, bool isReadOnly)
    {
        _api = SpdkLibraries.OpenBlobs();
        if (_thread is null && _api.spdk_thread_lib_init_ext(null, null, 0, Messages) == 0)
        {
            _thread = _api.spdk_thread_create(null, null);
        }
        if (_thread is null) { throw new SpdkException(Errno.NoMemory, "SPDK has no memory for a blobstore"); }
        _api.spdk_set_thread(_thread);
        _diskBytes = disk.SizeBytes;
        _disk = new WaitedDisk(disk, isReadOnly);
        _device = new BlobStoreDevice(_disk, disk.SizeBytes, disk.SectorBytes);
    }

    private static void* OnDone => (delegate* unmanaged<void*, int, void>)&Done;
    private static void* OnHandle => (delegate* unmanaged<void*, void*, int, void>)&DoneWithHandle;
    private long ClusterBytes => (long)_api.spdk_bs_get_cluster_size(_store);

    /// <summary>Adds the clusters of a blob to <paramref name="extents"/>. Writes only to make the blob.</summary>
    /// <returns>True if the blob was made.</returns>
    /// <exception cref="SpdkException">There is no such blob, or it cannot be used.</exception>
    public static bool Locate(SpdkDisk disk, string name, DeviceAccess access, DiskExtents extents)
    {
        using BlobStore store = new(disk, isReadOnly: access.NewBlobBytes == 0);
        store.Open(access);
        bool isNew = !store.TryLocate(name, extents);
        if (isNew) { store.MakeBlob(name, access.NewBlobBytes, extents); }
        // Closing rewrites the lists of used clusters, changed or not.
        if (!isNew) { store._device.DropsWritesBefore = long.MaxValue; }
        store._api.spdk_bs_unload(store._store, OnDone, null);
        _ = store.Wait("closed");
        return isNew;
    }

    /// <summary>After a failure the store stays in SPDK's memory: the command ends then.</summary>
    public void Dispose()
    {
        while (_api.spdk_thread_poll(_thread, 0, 0) > 0) { }
        _api.spdk_set_thread(null);
        _device.Dispose();
        _disk.Dispose();
    }

    private void Open(DeviceAccess access)
    {
        using AlignedMemory head = new(ForeignData.LookedAtBytes);
        Require(_disk.Transfer(IoKind.Read, 0, head.Pointer, head.Bytes), "read");
        if (head.Span(0, head.Bytes).StartsWith(ForeignData.BlobStoreMagic))
        {
            // A store that was not closed gets new lists while it is loaded. They are not read back.
            if (access.NewBlobBytes == 0) { _device.DropsWritesBefore = EndOfLists(head.Span(0, head.Bytes)); }
            _api.spdk_bs_load(_device.Table, null, OnHandle, null);
            _store = Wait("read");
            return;
        }
        if (access.NewBlobBytes == 0) { throw NoBlob("the disk has no blobstore"); }
        if (!access.MayOverwrite && ForeignData.Find(head.Span(0, head.Bytes)) is { } found)
        {
            string what = found.IsOurs ? "a fastblock device" : found.What;
            throw new SpdkException(Errno.Stale, $"the disk has no blobstore, and is not empty: {what}; --force makes "
                + "a blobstore of the whole disk, and its data is lost");
        }
        MakeStore(access.NewBlobBytes);
    }

    /// <summary>Returns where the pages of blobs begin, after the superblock and its lists.</summary>
    private static long EndOfLists(ReadOnlySpan<byte> superblock)
    {
        const int FirstPageAt = 48, PageBytesAt = 92;
        int pageBytes = Math.Max(Units.BlockBytes, BinaryPrimitives.ReadInt32LittleEndian(superblock[PageBytesAt..]));
        return BinaryPrimitives.ReadUInt32LittleEndian(superblock[FirstPageAt..]) * (long)pageBytes;
    }

    private void MakeStore(long blobBytes)
    {
        long pages = BasePages + (_diskBytes / NewClusterBytes / ClustersPerPage);
        // The lists of used pages and clusters are far smaller than the pages, and begin within the first cluster.
        long metadataClusters = ((pages + (pages / 64)) * Units.BlockBytes / NewClusterBytes) + 1;
        RequireRoom(blobBytes, ((_diskBytes / NewClusterBytes) - metadataClusters) * NewClusterBytes);
        // An OSD that had the whole disk has a label at its end, too.
        Require(_disk.Transfer(IoKind.Write, _diskBytes - Units.MiB, null, Units.MiB), "made");
        BlobStoreOptions options;
        _api.spdk_bs_opts_init(&options, (nuint)sizeof(BlobStoreOptions));
        options.ClusterBytes = (uint)NewClusterBytes;
        options.MetadataPages = (uint)pages;
        options.ClearMethod = BlobStoreOptions.CLEAR_WITH_NONE;
        "LVOLSTORE"u8.CopyTo(new Span<byte>(options.Type, BlobStoreOptions.TypeBytes));
        _api.spdk_bs_init(_device.Table, &options, OnHandle, null);
        _store = Wait("made");
        _api.spdk_bs_set_super(_store, Create($"fastblock-{NewUuid()[..8]}", 0), OnDone, null);
        _ = Wait("made");
    }

    private void MakeBlob(string name, long bytes, DiskExtents extents)
    {
        if (bytes == 0) { throw NoBlob($"the disk's blobstore has no blob {name}"); }
        RequireRoom(bytes, (long)_api.spdk_bs_free_cluster_count(_store) * ClusterBytes);
        _ = Create(name, (bytes + ClusterBytes - 1) / ClusterBytes);
        Require(TryLocate(name, extents) ? Errno.None : Errno.NotFound, "read");
        // The clusters hold what their last owner left. Labels and signatures lie within 1 MiB of the two ends.
        long edge = Math.Min(Units.MiB, extents.SizeBytes);
        Zero(extents, 0, edge);
        Zero(extents, extents.SizeBytes - edge, extents.SizeBytes);
    }

    private void Zero(DiskExtents extents, long from, long to)
    {
        while (from < to)
        {
            long offset = extents.Locate(from, out long bytes);
            bytes = Math.Min(bytes, to - from);
            Require(_disk.Transfer(IoKind.Write, offset, null, bytes), "written");
            from += bytes;
        }
    }

    /// <returns>The id of a new blob, which has its name from the start.</returns>
    private ulong Create(string name, long clusters)
    {
        BlobOptions options;
        _api.spdk_blob_opts_init(&options, (nuint)sizeof(BlobOptions));
        fixed (byte* nameKey = "name\0"u8, uuidKey = "uuid\0"u8, nameText = Encoding.UTF8.GetBytes(name + "\0"),
            uuidText = Encoding.UTF8.GetBytes(NewUuid() + "\0"))
        {
            byte** keysAndValues = stackalloc byte*[] { nameKey, uuidKey, nameText, uuidText };
            options.Clusters = (ulong)clusters;
            options.AttributeCount = 2;
            options.AttributeNames = keysAndValues;
            options.AttributeContext = keysAndValues;
            options.GetAttribute = &GetAttribute;
            _api.spdk_bs_create_blob_ext(_store, &options, OnHandle, null);
            return (ulong)Wait("written");
        }
    }

    private bool TryLocate(string name, DiskExtents extents)
    {
        _api.spdk_bs_iter_first(_store, OnHandle, null);
        for (void* blob = Wait("read", mayEnd: true); blob is not null; blob = Wait("read", mayEnd: true))
        {
            // The blob with the name of the store itself has no clusters.
            if (NameOf(blob) != name || _api.spdk_blob_get_num_clusters(blob) == 0)
            {
                _api.spdk_bs_iter_next(_store, blob, OnHandle, null);
                continue;
            }
            AddClusters(blob, extents);
            _api.spdk_blob_close(blob, OnDone, null);
            _ = Wait("read");
            return true;
        }
        return false;
    }

    private string NameOf(void* blob)
    {
        byte* value;
        nuint bytes;
        fixed (byte* key = "name\0"u8)
        {
            return _api.spdk_blob_get_xattr_value(blob, key, &value, &bytes) != 0 ? ""
                : Encoding.UTF8.GetString(value, (int)bytes).TrimEnd('\0');
        }
    }

    /// <summary>SPDK has no call that says where a cluster lies, but it shows that when it reads one.</summary>
    private void AddClusters(void* blob, DiskExtents extents)
    {
        if (_api.spdk_blob_is_thin_provisioned(blob) != 0 || _api.spdk_blob_is_read_only(blob) != 0)
        {
            throw new SpdkException(Errno.Stale, "the blob is thin, a snapshot or read-only, and an OSD needs all its "
                + "clusters for itself: SPDK's bdev_lvol_inflate makes a thin one thick");
        }
        void* channel = _api.spdk_bs_alloc_io_channel(_store);
        Require(channel is null ? Errno.NoMemory : Errno.None, "read");
        long clusterBytes = ClusterBytes;
        ulong units = (ulong)clusterBytes / _api.spdk_bs_get_io_unit_size(_store);
        for (ulong cluster = 0, count = _api.spdk_blob_get_num_clusters(blob); cluster < count; cluster++)
        {
            _device.AskedOffset = -1;
            _api.spdk_blob_io_read(blob, channel, null, cluster * units, 1, OnDone, null);
            _ = Wait("read");
            long offset = _device.AskedOffset;
            bool isSound = offset > 0 && offset <= _diskBytes - clusterBytes
                && (offset | clusterBytes) % Units.BlockBytes == 0;
            Require(isSound ? Errno.None : Errno.BadMessage, "read");
            extents.Add(offset, clusterBytes);
        }
        _api.spdk_bs_free_io_channel(channel);
    }

    /// <summary>Runs the blobstore until it has answered the present call.</summary>
    /// <param name="verb">What cannot be done with the blobstore if the call fails.</param>
    /// <param name="mayEnd">True if "not found" is the end of a list, and gives null.</param>
    private void* Wait(string verb, bool mayEnd = false)
    {
        while (!_isAnswered)
        {
            if (!_device.RunNoted()) { _ = _api.spdk_thread_poll(_thread, 0, 0); }
        }
        _isAnswered = false;
        Require(_device.Failure, verb);
        if (mayEnd && _result == -(int)Errno.NotFound) { return null; }
        Require(_result == 0 ? Errno.None : Errno.BadMessage, verb);
        return _handle;
    }

    private static void Require(Errno status, string verb)
    {
        if (status is Errno.None) { return; }
        throw new SpdkException(Errno.Io, $"the blobstore cannot be {verb}: " + status switch
        {
            Errno.ReadOnly => "a program was cut short while it changed a snapshot; load the store with it once more",
            Errno.BadMessage or Errno.Invalid => "it is damaged, full, or of a newer SPDK",
            _ => ErrnoText.Of(status),
        });
    }

    private static void RequireRoom(long bytes, long freeBytes)
    {
        if (bytes <= freeBytes) { return; }
        throw new SpdkException(Errno.NoSpace,
            $"the disk has free space for a blob of {Math.Max(0, freeBytes) / Units.MiB} MiB: give a smaller --size");
    }

    private static SpdkException NoBlob(string text) =>
        new(Errno.NotFound, $"{text}: 'fastblock osd mkfs --size SIZE' makes one");

    private static string NewUuid()
    {
        Span<byte> bytes = stackalloc byte[16];
        KernelSecrets.Instance.Fill(bytes);
        return new Guid(bytes).ToString();
    }

    [UnmanagedCallersOnly]
    private static void Done(void* argument, int result) => (_isAnswered, _result) = (true, result);

    /// <param name="handle">A store, a blob or the id of one.</param>
    [UnmanagedCallersOnly]
    private static void DoneWithHandle(void* argument, void* handle, int result)
    {
        (_isAnswered, _result) = (true, result);
        _handle = handle;
    }

    [UnmanagedCallersOnly]
    private static void GetAttribute(byte** keysAndValues, byte* key, byte** value, nuint* bytes)
    {
        *value = keysAndValues[key == keysAndValues[0] ? 2 : 3];
        *bytes = (nuint)MemoryMarshal.CreateReadOnlySpanFromNullTerminated(*value).Length + 1;
    }
}
