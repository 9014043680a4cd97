namespace Fastblock.Native.Rdma;

/// <summary>Memory that is registered with a device.</summary>
/// <param name="isOwn">True if the memory ends with its registration.</param>
internal sealed unsafe class RdmaMemory(byte* start, long bytes, MemoryRegion* region, bool isOwn)
{
    public byte* Start => start;

    public long Bytes => bytes;

    /// <summary>Key for the segments of requests.</summary>
    public uint Key { get; } = region->Key;

    internal MemoryRegion* Region => region;

    internal bool IsOwn => isOwn;

    public Segment SegmentAt(long offset, int length) => new() { Address = start + offset, Length = length, Key = Key };
}
