using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Restores;

/// <summary>An operator who follows the manual after devices were put back.</summary>
internal sealed class RestoreOperator
{
    private readonly ClusterScenario _cluster;
    private readonly AdminNode _admin;

    public RestoreOperator(ClusterScenario cluster)
    {
        _cluster = cluster;
        _admin = new AdminNode(cluster, $"operator{cluster.World.Hosts.Count}");
        _admin.Start();
    }

    public static IEnumerable<PgReplica> ReplicasOf(OsdNode osd) =>
        osd.IsStarted ? osd.Server!.Shards.SelectMany(shard => shard.Pgs) : [];

    /// <summary>Waits until health has exactly these of the codes for old copies and PGs.</summary>
    public void AwaitHealth(params string[] wanted) =>
        Await(wanted, codes => codes.Order().SequenceEqual(wanted.Order()));

    /// <summary>Waits until health has this code, among any others.</summary>
    public void AwaitCode(string wanted) => Await([wanted], codes => codes.Contains(wanted));

    /// <summary>Waits like <see cref="AwaitHealth"/> for no code, and gives diverged replicas up.</summary>
    public void DiscardUntilHealthy() => Await([], codes =>
    {
        if (codes.Contains("PG_DIVERGED")) { Discard(); }
        return codes.Length == 0;
    });

    /// <summary>Recovers the monitors if they have found out that their store is old.</summary>
    public void AwaitMonitors() => Await([], codes => !codes.Contains("MON_STORE_OLD"));

    private void Await(string[] wanted, Func<string[], bool> isReached)
    {
        string[] watched = ["OSD_RESTORED", "OSD_LOST_DATA", "MON_STORE_OLD"];
        string[] codes = [];
        for (int i = 0; i < 240; i++)
        {
            HealthResult? health = _admin.Try(new ControlRequest { Health = new HealthRequest() })?.HealthResult;
            codes = [.. (health?.Items ?? []).Select(item => item.Code)
                .Where(code => watched.Contains(code) || code.StartsWith("PG_", StringComparison.Ordinal))];
            if (health is not null && isReached(codes)) { return; }
            if (codes.Contains("MON_STORE_OLD")) { RecoverMonitors(); }
            _cluster.World.RunFor(250 * Units.NanosPerMilli);
        }
        throw new SimFailure($"health says [{string.Join(' ', codes)}], not [{string.Join(' ', wanted)}]:"
            + string.Concat(_cluster.Osds.Select(osd => $"\n  {osd.Host.Name}: {osd.Describe()}")));
    }

    /// <summary>Lets each PG without a leader continue from its longest complete log. A PG that lists a complete
    /// replica of <paramref name="from"/> continues from that one. A copy can hold a replica that was still being
    /// filled, and the command does not offer that.</summary>
    public void Recover(OsdNode? from = null)
    {
        foreach (PgInfo pg in Pgs())
        {
            IEnumerable<PgReplica> Whole(OsdNode osd) => ReplicasOf(osd).Where(one => one.Id == pg.Id && one.IsWhole);
            bool isListed = pg.Diverged.Any(replica => replica.Member.Osd.Value == from?.Id) && Whole(from!).Any();
            if (!isListed && _cluster.Osds.SelectMany(ReplicasOf).Any(one => one.Id == pg.Id && one.Group!.IsLeader))
            {
                continue;
            }
            OsdNode best = isListed ? from! : _cluster.Osds.MaxBy(osd => Whole(osd)
                .Select(one => (one.Group!.LastTerm.Value, one.Group.LastIndex.Value)).FirstOrDefault())!;
            _ = _admin.Command("pg recover",
                new ControlRequest { PgRecover = new PgRecoverRequest { Pg = pg.Id.Value, From = best.Id!.Value } });
        }
    }

    /// <summary>Gives all diverged replicas up.</summary>
    public void Discard()
    {
        foreach (PgInfo pg in Pgs().Where(pg => pg.Diverged.Count > 0))
        {
            PgRecoverRequest request = new() { Pg = pg.Id.Value, From = uint.MaxValue, Discard = true };
            _ = _admin.Command("pg recover --discard", new ControlRequest { PgRecover = request });
        }
    }

    /// <summary>Puts an OSD out, and waits until no PG has it as a member.</summary>
    public void PutOut(OsdNode osd)
    {
        OsdId id = new(osd.Id!.Value);
        _ = _admin.Command("osd out", new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { id.Value } } });
        bool HasLeft() => _admin.Map.Pgs.Any() && !_admin.Map.Pgs.Any(pg => pg.Has(id));
        if (!_cluster.World.RunUntil(HasLeft, 120 * Units.NanosPerSecond))
        {
            throw new SimFailure($"osd.{id.Value} is out, and stays a member");
        }
    }

    /// <summary>Moves the map's epoch on.</summary>
    public void MakeImages(int count)
    {
        for (int i = 0; i < count; i++)
        {
            ImageCreateRequest image = new() { Pool = ClusterScenario.PoolName, Name = $"new{i}", SizeBytes = 4096 };
            _ = _admin.Command("image create", new ControlRequest { ImageCreate = image });
        }
    }

    /// <summary>Waits until the record of a PG names these OSDs.</summary>
    public void AwaitNamed(PgId id, IEnumerable<OsdNode> holders)
    {
        OsdId[] ids = [.. holders.Select(osd => new OsdId(osd.Id!.Value))];
        bool AreNamed() => _admin.Map.TryGetPg(id, out PgInfo? pg) && ids.All(pg.Has);
        if (!_cluster.World.RunUntil(AreNamed, 60 * Units.NanosPerSecond))
        {
            throw new SimFailure($"pg {id} has replicas that the monitors do not find");
        }
    }

    public void PutIn(OsdNode osd) => _ = _admin.Command("osd in",
        new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { osd.Id!.Value }, In = true } });

    /// <summary>Clears the marks of exactly these OSDs, which must have them.</summary>
    public void ClearMarks(IEnumerable<OsdNode> osds)
    {
        uint[] ids = [.. osds.Select(osd => osd.Id!.Value).Order()];
        bool AreMarked() => _admin.Map.Osds.Where(osd => osd.IsRestored).Select(osd => osd.Id.Value).SequenceEqual(ids);
        if (!_cluster.World.RunUntil(AreMarked, 10 * Units.NanosPerSecond))
        {
            throw new SimFailure($"not exactly osd {string.Join(", ", ids)} are marked as restored");
        }
        _ = _admin.Command("osd clear-mark",
            new ControlRequest { OsdMark = new OsdMarkRequest { ClearRestored = { ids } } });
    }

    public void Leave() => _admin.Stop();

    /// <summary>Returns the PGs once the map has followed what health has said.</summary>
    private List<PgInfo> Pgs()
    {
        _cluster.World.RunFor(Units.NanosPerSecond);
        return [.. _admin.Map.Pgs];
    }

    /// <summary>Follows the refusals of 'mon recover', as an operator does.</summary>
    private void RecoverMonitors()
    {
        MonRecoverRequest request = new();
        for (int i = 0; i < 3; i++)
        {
            ControlReply? reply = _admin.Try(new ControlRequest { MonRecover = request });
            if (reply is not { Status: ControlStatus.StatusWrongState }) { return; }
            if (reply.Text.Contains("--keep-osd", StringComparison.Ordinal))
            {
                IEnumerable<OsdNode> added = _cluster.Osds.Skip(_cluster.Draw.Osds);
                request = new(request) { KeepOsds = { added.Select(osd => osd.Id!.Value) } };
            }
            else if (!request.Force) { request = new(request) { Force = true }; }
            else { return; }
        }
    }
}
