using Fastblock.Native.Base;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Metrics;

/// <summary>Plain counters of reads and writes, written by one reactor. Another thread may add them up, and sees values
/// that are a moment old. Sums may wrap around: only differences count.</summary>
internal sealed class IoCounts
{
    public long Begun;

    /// <summary>Operations that have ended, well or not. The other counters take only those that ended well.</summary>
    public long Ended;

    /// <summary>Operations that have had to wait for a limit.</summary>
    public long Throttled;

    /// <summary>Operations that wait for a limit now. They are not stalled.</summary>
    public long Waiting;

    public long Reads;
    public long ReadBytes;
    public long ReadNanos;
    public long Writes;
    public long WriteBytes;
    public long WriteNanos;

    public void OnRead(long bytes, long nanos) =>
        (Reads, ReadBytes, ReadNanos) = unchecked((Reads + 1, ReadBytes + bytes, ReadNanos + nanos));

    public void OnWrite(long bytes, long nanos) =>
        (Writes, WriteBytes, WriteNanos) = unchecked((Writes + 1, WriteBytes + bytes, WriteNanos + nanos));

    public void Add(IoCounts other)
    {
        unchecked
        {
            (Ended, Begun) = (Ended + other.Ended, Begun + other.Begun);
            (Throttled, Waiting) = (Throttled + other.Throttled, Waiting + other.Waiting);
            (Reads, Writes) = (Reads + other.Reads, Writes + other.Writes);
            (ReadBytes, WriteBytes) = (ReadBytes + other.ReadBytes, WriteBytes + other.WriteBytes);
            (ReadNanos, WriteNanos) = (ReadNanos + other.ReadNanos, WriteNanos + other.WriteNanos);
        }
    }

    /// <summary>Returns the rates since earlier counts.</summary>
    public IoLoad Since(IoCounts before, long spanNanos)
    {
        float PerSecond(long now, long then) =>
            spanNanos <= 0 ? 0 : (float)((double)unchecked(now - then) * Units.NanosPerSecond / spanNanos);

        return new IoLoad
        {
            Reads = PerSecond(Reads, before.Reads),
            Writes = PerSecond(Writes, before.Writes),
            ReadBytes = PerSecond(ReadBytes, before.ReadBytes),
            WriteBytes = PerSecond(WriteBytes, before.WriteBytes),
            ReadWait = PerSecond(ReadNanos, before.ReadNanos) / Units.NanosPerSecond,
            WriteWait = PerSecond(WriteNanos, before.WriteNanos) / Units.NanosPerSecond,
            Throttled = PerSecond(Throttled + before.Waiting, before.Throttled),
            InFlight = (uint)System.Math.Clamp(Begun - Ended, 0, int.MaxValue),
            Stalled = before.Begun > before.Ended + before.Waiting && Ended == before.Ended,
        };
    }
}
