using System;
using System.Collections.Generic;
using System.Threading;
using System.Threading.Tasks;
using Fastblock.Roles.Csi.Calls;
using Fastblock.Roles.Csi.Cluster;
using Fastblock.Roles.Csi.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Grpc.Core;

namespace Fastblock.Roles.Csi.Node;

/// <summary>Answers for an unstaging that waits in a full pool. The kernel ends an unmount only when it has written
/// all data, and only the operator may give that data up. So the work goes on in a thread of its own, one for each
/// volume at most, and a repeated call waits for the same work.</summary>
internal sealed class Unstaging(ClusterLink cluster, Staging staging, NodeDevices devices)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    private readonly Dictionary<(string Volume, string Place), Task<Nothing>> _running = [];

    public Nothing Unstage(PlaceCall call)
    {
        Task<Nothing>? work;
        bool isRepeated;
        lock (_running)
        {
            isRepeated = _running.TryGetValue((call.Volume, call.Place), out work);
            work ??= _running[(call.Volume, call.Place)] = Task.Factory.StartNew(() => Work(call),
                CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        while (Task.WaitAny([work], Patience) < 0)
        {
            if (WhyFull(call.Volume) is { } why && !work.IsCompleted)
            {
                throw Refusal.Of(StatusCode.ResourceExhausted, $"{call.Volume} is not unstaged, since its unwritten "
                    + $"data waits for free space: {why}; free some (docs/operate/full.md), or give that data up with "
                    + $"'fastblock image detach {call.Volume} --host {ShellText.Quote(devices.Host())}'");
            }
            if (isRepeated && !work.IsCompleted)
            {
                throw Refusal.Of(StatusCode.Aborted, $"an earlier call for {call.Volume} is still at work");
            }
        }
        return work.GetAwaiter().GetResult();
    }

    private Nothing Work(PlaceCall call)
    {
        try { return staging.Unstage(call); }
        finally
        {
            lock (_running) { _ = _running.Remove((call.Volume, call.Place)); }
        }
    }

    /// <returns>Null if the volume's pool has room, or the monitors do not answer.</returns>
    private string? WhyFull(string volume)
    {
        if (CsiNames.Volume(volume) is not { } spec) { return null; }
        string? why = null;
        try
        {
            cluster.Look(map =>
                why = map.TryGetPool(spec.Pool, out PoolInfo? pool) ? FullPool.WhyFull(map, pool) : null);
        }
        catch (OperatorException) { return null; }
        return why;
    }
}
