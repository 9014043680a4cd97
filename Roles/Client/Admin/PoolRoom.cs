using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Admin;

/// <summary>Compares the need of a command with the room of a pool. It reserves nothing.</summary>
/// <param name="refused">Begins each message: the work that was not done.</param>
internal sealed class PoolRoom(MonCalls calls, Reactor reactor, string pool, string refused)
{
    private const long PauseNanos = 200 * Units.NanosPerMilli;

    /// <summary>Ends the message about a lack of room: further ways out.</summary>
    public string Advice { get; init; } = "";

    /// <summary>Throws unless the pool has room. Waits for the monitors to have its figures.</summary>
    /// <param name="bytes">From a <see cref="RoomEstimate"/>.</param>
    /// <param name="growthBytes">Sum of the sizes by which images grow.</param>
    public async ReactorTask RequireAsync(long bytes, long growthBytes = 0)
    {
        if (bytes == 0 && growthBytes <= 0) { return; }
        long deadline = reactor.NowNanos + calls.TimeoutNanos;
        PoolUsage? usage;
        while ((usage = await AskAsync()) is { Unreported: true } && bytes > 0)
        {
            if (reactor.NowNanos >= deadline)
            {
                throw new OperatorException(ExitCode.Timeout, $"{refused}: the OSDs of pool '{pool}' have not reported "
                    + $"their free space: see 'fastblock health'{Advice}");
            }
            await reactor.Delay(PauseNanos);
        }
        if (usage is null) { return; }
        if (usage.MaxProvisionedBytes > 0
            && growthBytes > Math.Max(0, usage.MaxProvisionedBytes - usage.ProvisionedBytes))
        {
            throw new OperatorException(ExitCode.WrongState, $"{refused}: {SizeText.Format(growthBytes)} more exceed "
                + $"the quota of pool {pool}: its images have {SizeText.Format(usage.ProvisionedBytes)} of "
                + $"{SizeText.Format(usage.MaxProvisionedBytes)}; remove some, or an administrator raises it with "
                + $"'fastblock pool set {pool} --max-provisioned "
                + $"{SizeText.FormatAtLeast(usage.ProvisionedBytes + growthBytes)}'")
            { Reason = ErrorCode.QuotaExceeded };
        }
        if (bytes <= usage.AvailableBytes) { return; }
        bool isQuotaShort = usage.MaxUsedBytes > 0 && bytes > usage.MaxUsedBytes - usage.StoredBytes;
        throw new OperatorException(ExitCode.WrongState, $"{refused}: that needs about {SizeText.Format(bytes)}, and "
            + $"pool '{pool}' has {SizeText.Format(usage.AvailableBytes)} left: remove snapshots or images "
            + $"('fastblock image du {pool}'), or {(isQuotaShort ? "raise its quota" : "add OSDs")}{Advice}")
        { Reason = ErrorCode.NoSpace };
    }

    /// <returns>The room of the pool; the largest number if that is not known now.</returns>
    public async ReactorTask<long> AvailableAsync() =>
        await AskAsync() is { Unreported: false } usage ? usage.AvailableBytes : long.MaxValue;

    /// <returns>Null if there is no such pool.</returns>
    private async ReactorTask<PoolUsage?> AskAsync()
    {
        ControlReply reply = await calls.AskAsync(new() { Df = new() { WithRoom = true } }, refused);
        return reply.DfResult.Pools.FirstOrDefault(one => one.Name == pool);
    }
}
