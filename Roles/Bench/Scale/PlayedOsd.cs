using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Bench.Scale;

/// <summary>Sends the boot and the heartbeats of an idle OSD. It has no device, and completes no move.</summary>
internal sealed class PlayedOsd(Stage stage, ClusterMap map)
{
    private const long DeviceBytes = 7_680_000_000_000, BeatNanos = 500 * Units.NanosPerMilli;
    private const int BeatsPerFullReport = 10;

    private readonly Guid _device = Guid.NewGuid();
    private readonly List<PgStat> _stats = [];
    private readonly SortedSet<uint> _peers = [];
    private MonClient _mons = null!;
    private uint _id;
    private bool _isFullDue = true;

    /// <summary>More than 1 if the monitors have marked the OSD down.</summary>
    public ulong Boots { get; private set; }

    public async ReactorTask StartAsync(MonClient admin, string host)
    {
        OsdNewRequest made = new() { DeviceUuid = UuidBytes.ToBytes(_device), Host = host, SizeBytes = DeviceBytes };
        _id = (await Stage.AskAsync(admin, new() { OsdNew = made })).OsdNewResult.Id;
        _mons = stage.Connect(_device, osd: _id);
        await BootAsync();
        BeatAsync().Forget();
    }

    public DiscardedWatch Watch() => new(stage, (int)_id, PeerRole.Osd, _device,
        new WatchRequest { FromRevision = map.Epoch.Value, Prefixes = { MapKeys.Prefix, MapKeys.SnapPrefix } });

    /// <summary>Reports a healthy replica from now on.</summary>
    public void Hold(PgInfo pg)
    {
        PgStat stat = new() { Pg = pg.Id.Value, Incarnation = pg.Incarnation, Durable = true, Whole = true, Term = 1 };
        (stat.Commit, stat.Applied, stat.UsedBytes) = (1, 1, Units.GiB);
        uint[] members = [.. pg.Members.Select(member => member.Osd.Value)];
        if (pg.PreferredLeader.Value == _id)
        {
            (stat.Role, stat.SettledCommit) = (PgRole.Leader, 1);
            stat.MembersSeen.AddRange(members);
        }
        _stats.Add(stat);
        _peers.UnionWith(members.Where(id => id != _id));
        _isFullDue = true;
    }

    private async ReactorTask BootAsync()
    {
        string address = $"127.1.{_id / 256}.{_id % 256}:7400";
        OsdBootRequest boot = new()
        {
            Id = _id,
            DeviceUuid = UuidBytes.ToBytes(_device),
            PublicAddress = address,
            ClusterAddress = address,
            Shards = (uint)map.Cluster!.Shards,
            Features = Previous.OsdFeatures,
            Level = Levels.Own,
        };
        Boots = (await _mons.RequestAsync(new() { OsdBoot = boot }, Stage.PatienceNanos)).OsdBootResult?.Boots ?? Boots;
    }

    private async ReactorTask BeatAsync()
    {
        for (long beat = _id; ; beat++)
        {
            OsdHeartbeatRequest request = new()
            {
                Id = _id,
                DeviceUuid = UuidBytes.ToBytes(_device),
                Boots = Boots,
                Epoch = map.Epoch.Value,
                Version = ThisAssembly.Version,
                SizeBytes = DeviceBytes,
                UsedBytes = _stats.Count * Units.GiB,
                Full = _isFullDue || beat % BeatsPerFullReport == 0,
                HeardPeers = { _peers },
            };
            if (request.Full) { request.Pgs.AddRange(_stats); }
            _isFullDue = false;
            OsdHeartbeatResult? result =
                (await _mons.RequestAsync(new() { OsdHeartbeat = request }, Stage.PatienceNanos)).OsdHeartbeatResult;
            _isFullDue |= result is not { WantFull: false };
            if (result is { WantBoot: true }) { await BootAsync(); }
            await stage.Reactor.Delay(BeatNanos);
        }
    }
}
