using System;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>The turn of this host to restart its servers. A thread renews it, because a start may take longer than its
/// time to live. If this process dies, the turn is free after that time.</summary>
/// <param name="holder">The same for a command that goes on after it was killed: it need not wait for itself.</param>
internal sealed class RestartTurn(ClusterCalls cluster, string host, Guid holder) : IDisposable
{
    private const int RenewMillis = 2000;
    private const long StopCheckNanos = 20 * Units.NanosPerMilli;

    private Thread? _keeper;
    private volatile bool _isOver;

    /// <summary>Takes the turn, or makes sure that this host still has it.</summary>
    /// <returns>Null if the host may go on, otherwise the reason.</returns>
    public async ReactorTask<string?> WhyNotAsync(ClusterSession session)
    {
        ControlReply reply = await ClusterCalls.TryAsync(session, Request(release: false));
        ClusterSession.Require(reply, cluster.Doing);
        if (!reply.TurnResult.Granted) { return $"{reply.TurnResult.Host} has the turn"; }
        if (_keeper is null)
        {
            _keeper = new Thread(Keep) { IsBackground = true, Name = "turn" };
            _keeper.Start();
            // An OSD that has stalled before this moment counts as sound until its last report is this old.
            await session.Reactor.Delay(ClusterLimits.FreshReportNanos);
        }
        return null;
    }

    /// <summary>Gives the turn back.</summary>
    public void Dispose()
    {
        _isOver = true;
        _keeper?.Join();
    }

    private ControlRequest Request(bool release) =>
        new() { Turn = new TurnRequest { Holder = UuidBytes.ToBytes(holder), Host = host, Release = release } };

    private void Keep()
    {
        const long RenewNanos = RenewMillis * Units.NanosPerMilli;
        try
        {
            _ = ClusterSession.Run(cluster.Config(), json: false, cluster.Timeout, async session =>
            {
                for (long due = session.Reactor.NowNanos + RenewNanos; !_isOver;)
                {
                    await session.Reactor.Delay(StopCheckNanos);
                    if (session.Reactor.NowNanos < due) { continue; }
                    due = session.Reactor.NowNanos + RenewNanos;
                    _ = await session.Calls.Within(RenewNanos).TryAsync(Request(release: false));
                }
                _ = await session.Calls.Within(2 * RenewNanos).TryAsync(Request(release: true));
                return ExitCode.Ok;
            });
        }
        catch (OperatorException failure)
        {
            ClusterCalls.Tell($"the turn cannot be renewed: {failure.Message}");
        }
    }
}
