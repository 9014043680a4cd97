using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;
using Fastblock.Storage.Spdk;

namespace Fastblock.Roles.Setup.Growth;

/// <summary>The steps of <c>osd remake</c>. The map and the device tell which of them are done, so the command keeps no
/// notes (docs/design/devices.md, "Remaking an OSD").</summary>
/// <param name="runner">Null = the operator stops and starts the OSD.</param>
internal sealed class OsdRemake(
    ClusterCalls cluster, OsdRemakeRequest request, string path, DeviceAccess access, IOsdRunner? runner)
{
    /// <summary>Time for which a stopped OSD waits for the monitors' consent, before it runs again.</summary>
    private const long ConsentNanos = 20 * Units.NanosPerSecond;

    private const long StartAgainNanos = 5 * Units.NanosPerSecond;

    private readonly OsdId _id = new(request.Id);
    private readonly string _name = $"osd.{request.Id}";

    /// <summary>Overwrites a device with an OSD that the monitors know.</summary>
    internal delegate ReactorTask Formatter(ClusterSession session, IBlockDevice device, OsdInfo osd);

    /// <summary>Number of PGs of which this run has destroyed a copy.</summary>
    public uint Destroyed { get; private set; }

    /// <summary>Refuses what cannot be done, and changes nothing.</summary>
    public OsdRemakeResult Check(OsdInfo old)
    {
        // The label of a disk of SPDK can be read only when its OSD has stopped.
        bool isSpdk = SpdkName.IsMeant(path);
        DeviceLabel? label = isSpdk ? null : ThisHost.LabelOf(path);
        if (isSpdk ? old.RunsOn != HostName.Full : label?.Device != old.Device) { throw NotHere(old); }
        RequireNoOtherUse();
        Plan(isSpdk ? old.SizeBytes : LabelPeek.SizeOf(path));
        OsdRemakeResult result = new();
        _ = ClusterSession.Run(cluster.Config(), json: false, cluster.Timeout, async session =>
        {
            result = await AskAsync(session, checks: true, commits: false);
            return ExitCode.Ok;
        });
        return result;
    }

    /// <summary>Empties and stops the OSD, and has the monitors replace its record.</summary>
    public void Replace()
    {
        while (cluster.Map().TryGetOsd(_id, out OsdInfo? old))
        {
            using RestartTurn turn = new(cluster, old.Host, old.Device);
            AwaitMoment(turn);
            runner?.Stop(request.Id);
            try
            {
                WithDevice((session, device) => TryCommitAsync(session, device, old));
            }
            catch (OperatorException) when (runner is not null)
            {
                // The cluster may need it. If it was replaced after all, the next run stops it again.
                _ = TryStart(runner, old);
                throw;
            }
        }
    }

    /// <summary>Puts the successor on the device, and starts it.</summary>
    public void Finish(OsdInfo osd, Formatter format)
    {
        Guid ours = cluster.Map().Cluster!.Uuid;
        bool IsOld(DeviceLabel? label) =>
            (label?.Kind, label?.Cluster, label?.NodeId) == (NodeKind.Osd, ours, _id.Value);
        DeviceLabel? seen = ThisHost.LabelOf(path);
        bool mayBeUnfinished = osd.Boots == 0 && (seen is null || IsOld(seen));
        if (seen?.Device != osd.Device && !mayBeUnfinished && !SpdkName.IsMeant(path)) { throw NotHere(osd); }
        if (osd.Boots == 0)
        {
            runner?.Stop(request.Id);
            runner?.Stop(osd.Id.Value);
            WithDevice(async (session, device) =>
            {
                ClusterMap map = await session.LayoutAsync();
                DeviceLabel? label = (await LabelledDevice.ReadLabelAsync(device)).Label;
                bool isBegun = await MkfsMark.ReadAsync(device, NodeKind.Osd) == osd.Device;
                bool isWanted = map.TryGetOsd(osd.Id, out OsdInfo? now) && now.Boots == 0;
                bool isDue = isBegun || IsOld(label);
                if (!isDue && label?.Device != osd.Device) { throw NotHere(osd); }
                runner?.HandOver(request.Id, osd); // first: udev starts an OSD as soon as it has a label
                if (isWanted && isDue) { await format(session, device, osd); }
            });
        }
        if (runner is null) { return; }
        runner.Start(osd);
        cluster.Until($"osd.{osd.Id.Value}", async session =>
        {
            if ((await cluster.MapAsync(session)).TryGetOsd(osd.Id, out OsdInfo? now) && now.Up) { return null; }
            runner.RequireAlive(osd.Id.Value);
            return "it is not up yet";
        });
    }

    /// <summary>Waits until the cluster can do without the OSD for good, and this command has the turn.</summary>
    private void AwaitMoment(RestartTurn turn)
    {
        long startAt = 0;
        cluster.Until($"the end of {_name}", async session =>
        {
            string wait = (await AskAsync(session, checks: false, commits: false)).Wait;
            if (!(await cluster.MapAsync(session)).TryGetOsd(_id, out OsdInfo? old)) { return null; }
            if (wait.Length == 0)
            {
                return await turn.WhyNotAsync(session) ?? (runner is null && old.Up ? "stop its process now" : null);
            }
            if (old.Up) { return wait; }
            // Its data may be needed, and the command for another OSD may wait for this one.
            if (runner is null) { return $"{wait}. Start {_name} again"; }
            if (session.Reactor.NowNanos >= startAt)
            {
                startAt = TryStart(runner, old) ? session.Reactor.Clock.NowNanos + StartAgainNanos : long.MaxValue;
            }
            return wait;
        });
    }

    /// <summary>Starts the old OSD. If it is broken, the other replicas supply its data.</summary>
    private static bool TryStart(IOsdRunner starter, OsdInfo old)
    {
        try
        {
            starter.Start(old);
            return true;
        }
        catch (OperatorException failure)
        {
            ClusterCalls.Tell(failure.Message);
            return false;
        }
    }

    /// <summary>Asks for the replacement. The lock of the device keeps the OSD from starting meanwhile.</summary>
    private async ReactorTask TryCommitAsync(ClusterSession session, IBlockDevice device, OsdInfo old)
    {
        DeviceLabel? label = (await LabelledDevice.ReadLabelAsync(device)).Label;
        if (label is null || label.Device != old.Device) { throw NotHere(old); }
        Plan(device.SizeBytes);
        request.UsedBytes = label.UsedBytes;
        for (long end = session.Reactor.NowNanos + ConsentNanos; ;)
        {
            OsdRemakeResult result = await AskAsync(session, checks: false, commits: true);
            if (result.Wait.Length == 0)
            {
                Destroyed = result.Destroyed;
                ClusterCalls.Tell($"{_name} is removed");
                return;
            }
            if (session.Reactor.NowNanos >= end)
            {
                // It runs elsewhere, and this is a copy of its device.
                if (session.Mon.Map.TryGetOsd(_id, out OsdInfo? now) && now.Up) { throw NotHere(old); }
                ClusterCalls.Tell($"{_name} is still needed: {result.Wait}");
                return;
            }
            await session.Reactor.Delay(200 * Units.NanosPerMilli);
        }
    }

    private void WithDevice(Func<ClusterSession, IBlockDevice, ReactorTask> work) =>
        _ = ClusterSession.Run(cluster.Config(), json: false, cluster.Timeout, async session =>
        {
            RequireNoOtherUse();
            using IDeviceFile file = DeviceFile.Open(path, cluster.Doing, access);
            await work(session, file.On(session.Reactor));
            return ExitCode.Ok;
        });

    /// <summary>Refuses a device that another program has taken. That leaves some copies of the label.</summary>
    private void RequireNoOtherUse()
    {
        if (DiskPatience.OtherUseOf(path) is not { } other) { return; }
        throw new OperatorException(ExitCode.WrongState, $"{cluster.Doing}: {path} has another use: {other.What} (at "
            + $"byte {other.Offset}). Find out whose data these are before you erase them");
    }

    /// <summary>Refuses a number of shards that the device cannot have.</summary>
    private void Plan(long deviceBytes)
    {
        request.Successor.SizeBytes = deviceBytes;
        FormatOptions options = new()
        {
            Cluster = Guid.Empty,
            Kind = NodeKind.Osd,
            NodeId = 0,
            Device = Guid.Empty,
            Shards = (int)request.Successor.Shards,
        };
        LabelStatus status = DeviceGeometry.TryPlan(deviceBytes, options, out _, out string text);
        if (status is LabelStatus.Ok) { return; }
        throw new OperatorException(DeviceFile.CodeOf(status), $"{cluster.Doing}: {path}: {text}");
    }

    private async ReactorTask<OsdRemakeResult> AskAsync(ClusterSession session, bool checks, bool commits)
    {
        OsdRemakeRequest step = request.Clone();
        (step.Successor.CheckOnly, step.Commit) = (checks, commits);
        ControlReply reply = await ClusterCalls.TryAsync(session, new ControlRequest { OsdRemake = step });
        ClusterSession.Require(reply, cluster.Doing);
        return reply.OsdRemakeResult;
    }

    private OperatorException NotHere(OsdInfo osd) => new(ExitCode.WrongState,
        $"{cluster.Doing}: '{path}' is not the device of {_name}, or cannot be read. Run the command on {osd.Host}, "
            + "with --device PATH if the device has another name now");
}
