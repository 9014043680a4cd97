using System;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Spdk;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Spdk;

/// <summary>The disk as SPDK's blobstore sees it. Its calls are noted, and carried out by <see cref="RunNoted"/>:
/// answers inside the calls would nest once for each page of metadata. There is one at a time.</summary>
internal sealed unsafe class BlobStoreDevice : IDisposable
{
    private static BlobStoreDevice? _current;

    private readonly WaitedDisk _disk;
    private readonly RingQueue<Noted> _noted = new(); // at most the pages of one blob

    public BlobStoreDevice(WaitedDisk disk, long sizeBytes, int sectorBytes)
    {
        Invariant.Require(_current is null);
        (_disk, _current) = (disk, this);
        Table = (BlobDeviceTable*)NativeMemory.Alloc((nuint)sizeof(BlobDeviceTable));
        *Table = new BlobDeviceTable
        {
            CreateChannel = &CreateChannel,
            DestroyChannel = &DestroyChannel,
            Destroy = &Destroy,
            Read = &Read,
            Write = &Write,
            WriteZeroes = &WriteZeroes,
            Unmap = &WriteZeroes, // only the clean-up after another program's crash asks for it
            Sectors = (ulong)(sizeBytes / sectorBytes),
            SectorBytes = (uint)sectorBytes,
            PhysicalSectorBytes = (uint)sectorBytes,
        };
    }

    public BlobDeviceTable* Table { get; }

    /// <summary>Offset before which writes succeed without reaching the disk.</summary>
    public long DropsWritesBefore { get; set; }

    /// <summary>First error of the disk. The blobstore itself passes over a blob that it cannot read.</summary>
    public Errno Failure { get; private set; }

    /// <summary>Offset of the last read without memory. Such a read moves nothing: it asks where a cluster lies.
    /// </summary>
    public long AskedOffset { get; set; }

    /// <returns>True if there was a call.</returns>
    public bool RunNoted()
    {
        if (!_noted.TryPopFront(out Noted? call)) { return false; }
        Errno status = call.Kind is IoKind.Write && call.Offset < DropsWritesBefore ? Errno.None
            : _disk.Transfer(call.Kind, call.Offset, call.Memory, call.Bytes);
        if (Failure is Errno.None) { Failure = status; }
        Answer(call.Callback, status is Errno.None ? 0 : -(int)Errno.Io);
        return true;
    }

    public void Dispose()
    {
        _current = null;
        NativeMemory.Free(Table);
    }

    private static void Answer(void** callback, int result) =>
        ((delegate* unmanaged<void*, void*, int, void>)callback[0])(callback[1], callback[2], result);

    /// <returns>Bytes of sectors; -1 if they are more than the disk has.</returns>
    private long BytesOf(ulong sectors) => sectors > Table->Sectors ? -1 : (long)sectors * Table->SectorBytes;

    private void Note(IoKind kind, byte* memory, ulong first, ulong count, void** callback) =>
        _noted.PushBack(new Noted
        {
            Kind = kind,
            Memory = memory,
            Offset = BytesOf(first),
            Bytes = BytesOf(count),
            Callback = callback,
        });

    [UnmanagedCallersOnly]
    private static void* CreateChannel(void* table) => table; // anything but null

    [UnmanagedCallersOnly]
    private static void DestroyChannel(void* table, void* channel) { }

    [UnmanagedCallersOnly]
    private static void Destroy(void* table) { }

    [UnmanagedCallersOnly]
    private static void Read(void* table, void* channel, byte* memory, ulong first, uint count, void** callback)
    {
        if (memory is not null)
        {
            _current!.Note(IoKind.Read, memory, first, count, callback);
            return;
        }
        _current!.AskedOffset = _current.BytesOf(first);
        Answer(callback, 0);
    }

    [UnmanagedCallersOnly]
    private static void Write(void* table, void* channel, byte* memory, ulong first, uint count, void** callback) =>
        _current!.Note(IoKind.Write, memory, first, count, callback);

    [UnmanagedCallersOnly]
    private static void WriteZeroes(void* table, void* channel, ulong first, ulong count, void** callback) =>
        _current!.Note(IoKind.Write, null, first, count, callback);

    private sealed class Noted
    {
        public IoKind Kind { get; init; }
        public byte* Memory { get; init; }
        public long Offset { get; init; }
        public long Bytes { get; init; }
        public void** Callback { get; init; }
    }
}
