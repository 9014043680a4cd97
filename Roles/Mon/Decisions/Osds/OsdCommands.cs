using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Decisions.Keys;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;
using static Fastblock.Roles.Mon.Decisions.Common.RequestChecks;

namespace Fastblock.Roles.Mon.Decisions.Osds;

/// <summary>Decides requests of OSD processes: a permanent id for a new device, boots, heartbeats, clean stops. A
/// heartbeat never changes the map: the next tick does.</summary>
internal sealed class OsdCommands(MonFacts facts, PeerVotes votes)
{
    /// <summary>Maximum length of the reason that an OSD gives for its stop, in characters.</summary>
    private const int MaxReason = 200;

    private const int MaxFormerHosts = 8;

    private ClusterMap Map => facts.Map;

    public MonVerdict New(OsdNewRequest request, long nowNanos)
    {
        ClusterInfo cluster = Map.Cluster!;
        if (!UuidBytes.TryRead(request.DeviceUuid, out Guid device) || device == Guid.Empty)
        {
            return Invalid("an OSD needs the uuid of its device");
        }
        if (!IsOurCluster(Map.Cluster!, request.ClusterUuid, out string wrong))
        {
            return Refuse(ControlStatus.StatusPermission, wrong);
        }
        uint shards = request.Shards > 0 ? request.Shards : (uint)cluster.Shards;
        if (ShardCounts.WhyInvalid(shards) is { } invalid) { return invalid; }
        if (request.Weight > ClusterLimits.MaxWeight)
        {
            return Invalid($"a weight is at most {ClusterLimits.MaxWeight}");
        }
        if (request.SizeBytes is <= 0 or > ClusterLimits.MaxDeviceBytes)
        {
            return Invalid($"a device has 1 to {ClusterLimits.MaxDeviceBytes} bytes, not {request.SizeBytes}");
        }
        if (request.Host.Length == 0 || !IsText(request.Host) || !IsText(request.Rack) || !IsText(request.Machine))
        {
            return Invalid(
                $"host and rack must be printable, at most {ClusterLimits.MaxTextChars} characters, host not empty");
        }
        if (request.DeviceClass.Length > 0 && !Names.IsValid(request.DeviceClass))
        {
            return Invalid($"this is not a name of a class: {Names.Rule}");
        }
        foreach (OsdInfo known in Map.Osds)
        {
            if (known.Device == device) { return NewAgain(known, request, cluster, shards); }
        }
        MonChanges changes = new(facts.Store);
        ulong number = changes.Take(StoreKeys.NextOsd, first: 0);
        if (Map.OsdCount >= ClusterLimits.MaxOsds || number >= ClusterLimits.IdsEnd)
        {
            return Refuse(ControlStatus.StatusFailed,
                $"a cluster has at most {ClusterLimits.MaxOsds} OSDs: remove those that are gone with 'fastblock "
                    + $"osd rm'");
        }
        if (request.CheckOnly) { return Answer(new ControlReply()); }
        OsdId id = new((uint)number);
        ControlReply reply = NewOsdReply(id, cluster, shards);
        ShardCounts.Admit(Map, changes, (int)shards);
        changes.Put(new OsdInfo
        {
            Key = SignFor(changes, id, request, reply.OsdNewResult),
            Id = id,
            Device = device,
            Host = HostOf(request),
            Rack = request.Rack,
            DeviceClass = request.DeviceClass,
            PlacedOn = request.Machine,
            Weight = WeightOf(request),
            Shards = (int)shards,
            In = true,
            SizeBytes = request.SizeBytes,
        });
        return Do(changes, reply);
    }

    /// <summary>Adds a certificate to the answer.</summary>
    /// <returns>The key to note for the OSD; none if it gets no certificate.</returns>
    private PublicKey SignFor(MonChanges changes, OsdId id, OsdNewRequest request, OsdNewResult result)
    {
        (result.Certificate, result.Authority) = NodeKeyCommands.SignNew(facts, changes, PeerRole.Osd, id.Value,
            request.PublicKey, out PublicKey key);
        return key;
    }

    /// <summary>Handles a repeated mkfs, which keeps the uuid that it began with. It gets the same id, unless an OSD
    /// has run with that id. Such an OSD may have acknowledged what the device no longer holds.</summary>
    private MonVerdict NewAgain(OsdInfo known, OsdNewRequest request, ClusterInfo cluster, uint shards)
    {
        if (known.Boots > 0)
        {
            return Refuse(ControlStatus.StatusWrongState,
                $"osd.{known.Id.Value} has run with device {known.Device}: a device that is made again needs a new "
                    + $"uuid");
        }
        // The successor of an OSD keeps what it has, also if a plain mkfs finishes it.
        shards = known.Predecessor is null ? shards : (uint)known.Shards;
        OsdInfo renewed = known.Predecessor is not null ? known : known with
        {
            Host = HostOf(request),
            Rack = request.Rack,
            DeviceClass = request.DeviceClass.Length > 0 ? request.DeviceClass : known.DeviceClass,
            PlacedOn = request.Machine,
            Weight = WeightOf(request),
            SizeBytes = request.SizeBytes,
            Shards = (int)shards,
        };
        ControlReply reply = NewOsdReply(known.Id, cluster, shards);
        if (request.CheckOnly) { return Answer(reply); }
        MonChanges changes = new(facts.Store);
        ShardCounts.Admit(Map, changes, (int)shards);
        PublicKey key = SignFor(changes, known.Id, request, reply.OsdNewResult);
        renewed = renewed with { Key = key.IsNone ? known.Key : key };
        if (renewed != known) { changes.Put(renewed); }
        return Do(changes, reply);
    }

    private static ulong WeightOf(OsdNewRequest request) =>
        request.Weight > 0 ? request.Weight : (ulong)Math.Max(1, request.SizeBytes / Units.MiB);

    /// <summary>Returns the host of a new OSD. Unless the operator named one, it is that of the other OSDs on the
    /// machine. Their host may be the part of the machine's name before the first dot. With two names for one machine,
    /// two replicas of a PG could end up on it.</summary>
    private string HostOf(OsdNewRequest request)
    {
        if (request.Machine.Length == 0 || request.Host != request.Machine) { return request.Host; }
        string host = request.Host;
        foreach (OsdInfo osd in Map.Osds)
        {
            string machine = osd.RunsOn.Length > 0 ? osd.RunsOn : osd.PlacedOn;
            if (machine == request.Machine) { return osd.Host; }
            if (machine.Length == 0 && HostName.IsNameOf(osd.Host, request.Machine)) { host = osd.Host; }
        }
        return host;
    }

    private static ControlReply NewOsdReply(OsdId id, ClusterInfo cluster, uint shards) => new()
    {
        OsdNewResult = new OsdNewResult
        {
            Id = id.Value,
            ClusterUuid = UuidBytes.ToBytes(cluster.Uuid),
            Shards = shards,
        },
    };

    public async ReactorTask<MonVerdict> BootAsync(OsdBootRequest request, long nowNanos)
    {
        if (!IsOurCluster(Map.Cluster!, request.ClusterUuid, out string wrong))
        {
            return Refuse(ControlStatus.StatusPermission, wrong);
        }
        if (!TryFindOsd(request.Id, request.DeviceUuid, out OsdInfo? osd, out MonVerdict refusal)) { return refusal; }
        if (request.Shards != osd!.Shards) { return WrongShards(osd, request.Shards); }
        if (!NetAddress.TryParse(request.PublicAddress, 0, out NetAddress? publicAddress) || publicAddress.Port == 0)
        {
            return Invalid($"'{request.PublicAddress}' is not an address with a port");
        }
        if (!NetAddress.TryParse(request.ClusterAddress, 0, out NetAddress? clusterAddress) || clusterAddress.Port == 0)
        {
            return Invalid($"'{request.ClusterAddress}' is not an address with a port");
        }
        if (publicAddress.IsWildcard || clusterAddress.IsWildcard)
        {
            return Invalid(
                $"no peer can connect to {publicAddress} or {clusterAddress}: an OSD needs the address that others "
                    + $"reach it by");
        }
        bool isPlaceValid = IsText(request.Host) && IsText(request.Rack) && IsText(request.Machine);
        bool isDiskValid =
            request.Disk is not { } disk || (IsText(disk.Path) && IsText(disk.Model) && IsText(disk.Serial));
        bool isClassValid = request.DeviceClass.Length == 0 || Names.IsValid(request.DeviceClass);
        bool isSizeValid = request.SizeBytes is >= 0 and <= ClusterLimits.MaxDeviceBytes;
        if (!isPlaceValid || !isDiskValid || !isClassValid || !isSizeValid)
        {
            return Invalid("host, rack, disk or size is not valid");
        }
        if (Map.Cluster!.WhyNotRelease(request.Level, request.Features, $"osd.{request.Id}") is { } old)
        {
            return Refuse(ControlStatus.StatusPermission, old);
        }
        if (await votes.WhyUnreachableAsync(osd, publicAddress, clusterAddress, nowNanos) is { } why)
        {
            return Refuse(ControlStatus.StatusWrongState, why);
        }
        MonChanges changes = new(facts.Store);
        if (osd.Boots == 0) { ShardCounts.OnFirstBoot(Map, changes, osd); }
        osd = Grown(RunningOn(OnHost(osd, request.Host), request), request);
        OsdInfo booted = osd with
        {
            PublicAddress = publicAddress,
            ClusterAddress = clusterAddress,
            Rack = request.Rack.Length > 0 ? request.Rack : osd.Rack,
            SizeBytes = request.SizeBytes > 0 ? request.SizeBytes : osd.SizeBytes,
            Disk = request.Disk is { } told
                ? new DiskRecord { Path = told.Path, Model = told.Model, Serial = told.Serial } : osd.Disk,
            DeviceClass = osd.DeviceClass.Length > 0 ? osd.DeviceClass : request.DeviceClass,
            Up = true,
            DownReason = "",
            Unreachable = false,
            Full = osd.Full && osd.Up, // one that was down may have missed removals
            In = osd.In || osd.AutoOut, // the monitors undo their own changes, never the operator's
            AutoOut = false,
            Boots = osd.Boots + 1,
        };
        changes.Put(booted);
        facts.OsdReports.OnBooted(osd.Id, nowNanos);
        if (osd is { Boots: > 0, Up: false })
        {
            facts.OsdReports.Of(osd.Id).CatchesUpUntilNanos = nowNanos + MonLimits.CatchUpNanos;
        }
        facts.OsdReports.Of(osd.Id).Level = request.Level;
        OsdBootResult result = new() { Boots = booted.Boots, Positions = facts.Witness.Of(osd.Id) };
        return Do(changes, new ControlReply { OsdBootResult = result });
    }

    /// <summary>Raises the weight by the factor by which the device has grown.</summary>
    private static OsdInfo Grown(OsdInfo osd, OsdBootRequest request) =>
        request.GrownBytes <= osd.GrownBytes ? osd : osd with
        {
            Weight = osd.WeightFor(request.GrownBytes, Math.Max(osd.GrownBytes, request.FormattedBytes)),
            GrownBytes = request.GrownBytes,
        };

    /// <summary>Takes the host that an OSD names, and notes the former one: a stolen OSD must not escape 'host rm'.
    /// With a full list the host stays, since a thief could push the true one out.</summary>
    private static OsdInfo OnHost(OsdInfo osd, string host)
    {
        if (host.Length == 0 || host == osd.Host) { return osd; }
        if (osd.WasOn(osd.Host)) { return osd with { Host = host }; }
        if (osd.FormerHosts.AsSpan().Count('\n') >= MaxFormerHosts) { return osd; }
        return osd with { Host = host, FormerHosts = $"{osd.FormerHosts}{osd.Host}\n" };
    }

    /// <summary>Notes the machine on which an OSD has booted. Only then is it known which machine its host and rack
    /// were meant for.</summary>
    private static OsdInfo RunningOn(OsdInfo osd, OsdBootRequest request)
    {
        if (request.Machine.Length == 0) { return osd; }
        bool isPlacedNow = osd.PlacedOn.Length == 0 || request.Host.Length > 0;
        return osd with { RunsOn = request.Machine, PlacedOn = isPlacedNow ? request.Machine : osd.PlacedOn };
    }

    /// <summary>Takes in statistics; changes nothing durable itself (see <see cref="MonUpkeep.Tick"/>).</summary>
    public MonVerdict Heartbeat(OsdHeartbeatRequest request, long nowNanos)
    {
        if (!TryFindOsd(request.Id, request.DeviceUuid, out OsdInfo? osd, out MonVerdict refusal)) { return refusal; }
        if (osd!.Boots != request.Boots || !osd.Up)
        {
            return Answer(
                new ControlReply { OsdHeartbeatResult = new OsdHeartbeatResult { WantBoot = true, WantFull = true } });
        }
        OsdReport report = facts.OsdReports.Of(osd.Id);
        report.HeardNanos = nowNanos;
        report.BeatNanos = nowNanos;
        report.Epoch = request.Epoch;
        report.Version = ServersSeen.Clean(request.Version);
        report.Level = request.Level;
        report.OnPeers(request.HeardPeers, request.SilentPeers);
        report.OnCondition(request.Condition, nowNanos);
        NoteOwners(request.Condition, nowNanos);
        bool wantFull = !request.Full && !report.HasStats;
        if (!wantFull)
        {
            facts.OsdReports.Take(report, request, Map);
            report.StatsNanos = nowNanos;
        }
        if (request.StoreFull) { report.NoRoomUntilNanos = nowNanos + MonLimits.NoRoomNanos; }
        facts.Witness.Take(osd, request);
        facts.RestoreMarks.Take(osd, request);
        OsdHeartbeatResult result = new() { WantFull = wantFull, Positions = facts.Witness.Of(osd.Id) };
        return Answer(new ControlReply { OsdHeartbeatResult = result });
    }

    /// <summary>Takes the signs of life that owners without monitors have left with an OSD.</summary>
    private void NoteOwners(OsdCondition? condition, long nowNanos)
    {
        if (condition is null || Sabotage.Is(SabotageKind.OwnerAtOsdsIgnored)) { return; }
        foreach (OwnerSign sign in condition.Owners)
        {
            if (Map.TryGetImage(new ImageId(sign.Image), out ImageInfo? image)
                && image.FindWriter(sign.Generation) is not null)
            {
                facts.ImageUsers.HeardByOsd(image, sign.Generation, nowNanos);
            }
        }
    }

    public MonVerdict Stop(OsdStopRequest request)
    {
        if (!TryFindOsd(request.Id, request.DeviceUuid, out OsdInfo? osd, out MonVerdict refusal)) { return refusal; }
        // An OSD whose device hangs may be down already, for a reason that says less.
        bool isNews = osd!.Up || (request.Reason == OsdInfo.HungReason && osd.DownReason != request.Reason);
        if (!isNews || osd.Boots != request.Boots) { return Answer(new ControlReply()); }
        MonChanges changes = new(facts.Store);
        changes.Put(osd with { Up = false, DownReason = request.Reason[..Math.Min(request.Reason.Length, MaxReason)] });
        return Do(changes);
    }

    private bool TryFindOsd(uint id, Google.Protobuf.ByteString uuid, out OsdInfo? osd, out MonVerdict refusal)
    {
        refusal = default;
        if (!Map.TryGetOsd(new OsdId(id), out osd))
        {
            refusal = Refuse(ControlStatus.StatusNotFound,
                $"there is no osd.{id} in this cluster: make it with 'fastblock osd mkfs'");
            return false;
        }
        if (UuidBytes.TryRead(uuid, out Guid device) && device == osd.Device) { return true; }
        facts.OsdReports.Of(osd.Id).OnImpostor(device);
        refusal = Refuse(ControlStatus.StatusWrongState,
            $"osd.{id} is known with device {osd.Device}, this one is {device}: an emptied or swapped device does "
            + $"not become an old OSD again; make it a new OSD with 'fastblock osd mkfs' without an id");
        return false;
    }

    private static MonVerdict WrongShards(OsdInfo osd, uint shards) => Refuse(ControlStatus.StatusWrongState,
        $"the device has {shards} shards, osd.{osd.Id.Value} was made with {osd.Shards}: make it a new OSD with "
        + "'fastblock osd mkfs --force'");
}
