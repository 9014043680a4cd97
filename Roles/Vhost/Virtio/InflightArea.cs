using System;
using Fastblock.Native.Base;
using Fastblock.Roles.Vhost.Memory;

namespace Fastblock.Roles.Vhost.Virtio;

/// <summary>Memory that records which requests of a guest are in flight. This process creates it, the
/// guest's monitor keeps it, and the next process that serves the guest gets it back. So a crash of this
/// process loses no request.</summary>
internal sealed unsafe class InflightArea
{
    private const int AlignBytes = 64;

    /// <summary>Mark in the first word, which holds the features of the first queue and is otherwise 0.</summary>
    private const ulong Spoiled = 1UL << 63;

    private readonly byte* _map;
    private readonly ulong _bytes;
    private readonly int _queues;
    private readonly int _queueSize;

    private InflightArea(byte* map, ulong bytes, int queues, int queueSize)
    {
        _map = map;
        (_bytes, _queues, _queueSize) = (bytes, queues, queueSize);
    }

    /// <summary>Returns the size for all queues, for either kind of ring.</summary>
    public static ulong BytesFor(int queues, int queueSize) => (ulong)queues * (ulong)QueueBytes(queueSize);

    /// <summary>Maps an area; the descriptor stays the caller's.</summary>
    /// <returns>Null, or the reason for the failure.</returns>
    public static string? TryMap(int fd, ulong offset, ulong bytes, int queues, int queueSize, out InflightArea? area)
    {
        area = null;
        if (queues == 0 || queueSize is 0 or > VirtRingSetup.MaxSize || bytes < BytesFor(queues, queueSize))
        {
            return $"{bytes} bytes are not for {queues} queues of {queueSize}";
        }
        if (SharedFile.TryMap(fd, offset, bytes, out byte* map) is string whyNot) { return whyNot; }
        if (*(ulong*)map == Spoiled)
        {
            SharedFile.Unmap(map, bytes);
            return "its guest has lost memory before, and must be started again";
        }
        area = new InflightArea(map, bytes, queues, queueSize);
        return null;
    }

    /// <summary>Keeps all later sessions from resuming with this area. After a loss of memory its notes may not match
    /// the rings, and a request that has ended could be done again with other data.</summary>
    public void Spoil() => *(ulong*)_map = Spoiled;

    /// <summary>Returns the part of a queue; null = the area has none for such a queue.</summary>
    public SplitInflight? ForSplit(int queue, int size) =>
        Fits(queue, size) ? new SplitInflight(_map + (queue * QueueBytes(_queueSize)), size) : null;

    /// <inheritdoc cref="ForSplit"/>
    public PackedInflight? ForPacked(int queue, int size) =>
        Fits(queue, size) ? new PackedInflight(_map + (queue * QueueBytes(_queueSize)), size) : null;

    public void Unmap() => SharedFile.Unmap(_map, _bytes);

    private bool Fits(int queue, int size) => queue < _queues && size <= _queueSize;

    private static long QueueBytes(int size) =>
        Units.RoundUp(Math.Max(SplitInflight.BytesFor(size), PackedInflight.BytesFor(size)), AlignBytes);
}
