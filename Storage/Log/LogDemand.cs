using Fastblock.Native.Base;

namespace Fastblock.Storage.Log;

/// <summary>Measures how fast writers use up the log's free space. With few writes the cleaner has plenty of time,
/// and at full speed its requests would make each of them several times as slow. So they would each read. Without
/// writes and reads nothing is disturbed, and a log that is clean before the next load is worth more.</summary>
internal sealed class LogDemand
{
    /// <summary>Urgency of cleaning with few writes: one request at a time, with pauses.</summary>
    public const int PressureIfLow = 5;

    /// <summary>There are few writes if the free space lasts for longer than this.</summary>
    private const long PlentySeconds = 15;

    /// <summary>Rate up to which nobody writes: what an idle cluster notes down itself.</summary>
    private const long IdleBytesPerSecond = 256 * Units.KiB;

    /// <summary>Rate up to which no client reads. Scrubs stay below it.</summary>
    private const long IdleReadsPerSecond = 200;

    /// <summary>Time after the cleaner has held writers back in which their rate says nothing: there would be more
    /// writes if it were faster. A cleaner that took this for their demand would get slower and slower, and they,
    /// too.</summary>
    private const long HeldBackNanos = 10 * Units.NanosPerSecond;

    private const long SampleNanos = 100 * Units.NanosPerMilli;

    /// <summary>Longest sample. After a longer pause between two passes, the mean over it says nothing.</summary>
    private const long StaleNanos = Units.NanosPerSecond;

    private long _sampledNanos = -StaleNanos;
    private long _sampledBytes;
    private long? _bytesPerSecond;
    private long _sampledReads;
    private bool _isOnlyRead;
    private long _heldBackNanos = -HeldBackNanos;

    /// <summary>Notes that writers have to wait for the cleaner.</summary>
    public void OnHeldBack(long nowNanos) => _heldBackNanos = nowNanos;

    /// <summary>True if there are few writes, or reads alone.</summary>
    /// <param name="usedBytes">Log space that was ever used.</param>
    /// <param name="freeBytes">Log space that new entries may use.</param>
    /// <param name="reads">Number of reads so far.</param>
    public bool IsLow(long nowNanos, long usedBytes, long freeBytes, long reads)
    {
        long elapsed = nowNanos - _sampledNanos;
        if (elapsed >= SampleNanos)
        {
            long rate = (usedBytes - _sampledBytes) / (elapsed / Units.NanosPerMilli) * 1000;
            _bytesPerSecond = elapsed > StaleNanos ? null : ((_bytesPerSecond ?? rate) + rate) / 2;
            // Writers that wait also write nothing, but they have been held back within the sample.
            _isOnlyRead = elapsed <= StaleNanos && rate <= IdleBytesPerSecond && _heldBackNanos < _sampledNanos
                && (reads - _sampledReads) * Units.NanosPerSecond > IdleReadsPerSecond * elapsed;
            (_sampledNanos, _sampledBytes, _sampledReads) = (nowNanos, usedBytes, reads);
        }
        return (_isOnlyRead && _heldBackNanos < _sampledNanos) || (nowNanos - _heldBackNanos >= HeldBackNanos
            && _bytesPerSecond > IdleBytesPerSecond && freeBytes / PlentySeconds > _bytesPerSecond);
    }
}
