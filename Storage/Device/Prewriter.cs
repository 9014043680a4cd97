using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Storage.Device;

/// <summary>Sends prewrites one at a time, for a twentieth of the time. See docs/design/devices.md,
/// "Prewriting files".</summary>
internal sealed class Prewriter(Reactor reactor, IBlockDevice device)
{
    /// <summary>Largest prewrite. A flush of a client may wait for it.</summary>
    public const int PieceBytes = (int)Units.MiB;

    /// <summary>Rest after a prewrite, as a multiple of its duration.</summary>
    private const int RestFactor = 19;

    /// <summary>Limit of that rest, for a device that has hung.</summary>
    private const long LongestRestNanos = 10 * Units.NanosPerSecond;

    private long _restsUntilNanos = long.MinValue;

    public bool IsRunning { get; private set; }

    public bool MayStart => !IsRunning && reactor.NowNanos >= _restsUntilNanos && device.GainsByPrewrites;

    /// <summary>Prewrites a range. The caller keeps all other requests away from it until the task ends.</summary>
    /// <returns>False if the range may still lack storage. After an I/O error, the next write fails, too.</returns>
    public async ReactorTask<bool> RunAsync(long offsetBytes, int lengthBytes)
    {
        Invariant.Require(MayStart && lengthBytes <= PieceBytes);
        IsRunning = true;
        long began = reactor.NowNanos;
        IoOperation operation = IoOperation.Rent();
        // Durable, or its time would leave out what it adds to the next flush.
        operation.Prepare(IoKind.Prewrite, offsetBytes, lengthBytes, durable: true);
        Errno status = await operation.RunAsync(device);
        IsRunning = false;
        _restsUntilNanos = reactor.NowNanos + long.Min(LongestRestNanos, RestFactor * (reactor.NowNanos - began));
        return status is Errno.None;
    }
}
