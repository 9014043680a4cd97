using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Admin;

/// <summary>Changes a subsystem. If hosts lose volumes by that, the answer comes when no I/O of theirs can succeed
/// any more (docs/design/front-ends.md, "Withdrawals").</summary>
/// <param name="calls">Its time limit holds for each whole operation.</param>
internal sealed class SubsystemAdmin(MonCalls calls, OsdLinks links)
{
    /// <summary>Time for which gateways are awaited before they are fenced.</summary>
    private const long PatienceNanos = 10 * Units.NanosPerSecond;

    private const long LongestPauseNanos = 200 * Units.NanosPerMilli;

    private long Now => links.Reactor.NowNanos;

    /// <returns>The monitors' answer to the request.</returns>
    /// <exception cref="OperatorException">The change is made, but a removed host may still write or read.</exception>
    public async ReactorTask<ControlReply> ChangeAsync(ControlRequest request)
    {
        long deadline = Now + calls.TimeoutNanos;
        string? subsystem = request.SubsystemRemove?.Subsystem ?? request.NamespaceRemove?.Subsystem
            ?? (request.SubsystemHost is { Deny: true } denial ? denial.Subsystem : null);
        ControlReply reply = await calls.TryAsync(request);
        // A repeated command finds nothing to remove, and must wait all the same.
        if (subsystem is null || reply.Status is not (ControlStatus.StatusOk or ControlStatus.StatusNotFound)
            || Sabotage.Is(SabotageKind.RemovalNotAwaited))
        {
            return reply;
        }
        ControlReply settled = await SettleAsync(subsystem, deadline);
        if (settled.Status is not ControlStatus.StatusOk)
        {
            throw OperatorException.FromReply(
                ControlCodec.Reply(settled.Status, $"{settled.Text}; repeat the command", settled.Code),
                "the monitors have the change, but a removed host may still write or read");
        }
        return reply;
    }

    private async ReactorTask<ControlReply> SettleAsync(string subsystem, long deadline)
    {
        long fenceNanos = Now + Math.Min(PatienceNanos, (deadline - Now) / 2), pause = 2 * Units.NanosPerMilli;
        WithdrawalRequest request = new() { Subsystem = subsystem };
        while (true)
        {
            request.Fence = Now >= fenceNanos;
            request.LogsEpochs = true;
            ControlReply reply = await calls.Within(deadline - Now).TryAsync(new() { Withdrawal = request });
            if (reply.WithdrawalResult is not { } result) { return reply; }
            if (Sabotage.Is(SabotageKind.WithdrawalNotLogged)) { result.ReadFences.Clear(); }
            bool hasFences = result.Fences.Count + result.ReadFences.Count > 0;
            if (!hasFences && result.Gateways.Count == 0) { return reply; }
            if (!hasFences) { await links.Reactor.Delay(pause = Math.Min(2 * pause, LongestPauseNanos)); }
            else if (!await calls.Mon.WaitForEpochAsync(new Epoch(reply.Revision), deadline - Now))
            {
                return ControlCodec.Reply(ControlStatus.StatusTimeout, "the new map did not come in time");
            }
            foreach (ImageFence fence in result.Fences)
            {
                ControlReply told = await PgFence.TellAsync(links, new ImageId(fence.Image), fence.Order, deadline);
                if (told.Status is not ControlStatus.StatusOk) { return told; }
            }
            foreach (ReadFence fence in result.ReadFences)
            {
                ControlReply told = await PgFence.TellAsync(links, fence, deadline);
                if (told.Status is not ControlStatus.StatusOk) { return told; }
            }
            request = new() { Subsystem = subsystem, UpTo = result.UpTo };
            request.Logged.AddRange(result.ReadFences.Select(one => one.Image));
            request.Told.AddRange(result.Fences.Select(one => one.Image));
        }
    }
}
