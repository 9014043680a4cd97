using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Cluster.Scenarios;

/// <summary>The cluster scenario, and its operator adds OSDs, puts them out and in, changes their weights, removes one,
/// and gives one a new device, while clients work and machines die. In the end every PG must be where the map wants it,
/// all its replicas equal, and nothing left of those that were moved away.</summary>
internal class RebalanceScenario : ClusterScenario
{
    private readonly SimHost _operator;
    private readonly List<OsdNode> _spares = [];
    private readonly SortedSet<uint> _out = [];
    private readonly StringBuilder _done = new();
    private OsdNode? _removed;
    private MonClient? _mon;
    private SimSeat? _seat;
    private bool _workEnds;
    private bool _isIdle;

    /// <summary>OSDs whose device died.</summary>
    private readonly SortedSet<uint> _swapped = [];
    private StatusResult? _status;

    public RebalanceScenario(SimWorld world) : this(world, draw => draw) { }

    /// <param name="shape">Bends what this scenario makes of the seed's draw.</param>
    public RebalanceScenario(SimWorld world, Func<ClusterDraw, ClusterDraw> shape)
        : base(world, draw => shape(Shape(draw)))
    {
        _operator = world.AddHost("operator");
        for (int i = 1 + world.Prng.Below(2); i > 0; i--)
        {
            _spares.Add(new OsdNode(this, Osds.Count + _spares.Count));
        }
    }

    /// <summary>Its operator does something to OSDs.</summary>
    protected virtual bool ChangesOsds => true;

    protected virtual bool MayLoseDevices => Draw.Replicas > 2;

    protected virtual int LeastIn => Math.Max(3, (int)Draw.Replicas);

    /// <summary>Returns a command that the operator gives instead of changing an OSD; null = none.</summary>
    protected virtual ControlRequest? NextCommand(ClusterMap map) => null;

    public override string Describe() => $"{base.Describe()};{_done}";

    public override bool IsRetired(OsdNode osd) => osd == _removed;

    private static ClusterDraw Shape(ClusterDraw draw) => draw.WithSmallEntries() with
    {
        Osds = 4 + (draw.Osds % 2),
        PgCount = 4 * draw.PgCount,
        MovesPgs = true,
        EmptyOneOsd = false,
        LossyFrames = false,
        OutAfterNanos = draw.Lease ? 3 * Units.NanosPerSecond : 0,
        MaxRecoveries = draw.KillClients ? 1 : 3,
    };

    protected override void MakeTrouble()
    {
        _seat = _operator.Start().Seats[0];
        _seat.Do(() => WorkAsync(_seat).Forget());
        base.MakeTrouble();
        _workEnds = true;
        // Trouble that a scenario adds goes on meanwhile, and replicas may move one at a time.
        Await("the operator is done", () => _isIdle, 300 * Units.NanosPerSecond, () => Places() + State());
        foreach (OsdNode osd in Osds)
        {
            if (!osd.Host.IsRunning && osd != _removed) { osd.Start(); }
        }
    }

    protected override void Settle()
    {
        EndWork();
        ReadAllBack();
        _seat!.Do(() => AskStatusAsync().Forget());
        Await("every PG where it should be", IsBalanced, 180 * Units.NanosPerSecond,
            () => $"{_status}{Places()}{State()}");
        AwaitEqualReplicas();
        Await("space of moved replicas given back", () => Leftover().Length == 0, 30 * Units.NanosPerSecond,
            () => Leftover() + State());
    }

    /// <summary>Everything that an operator may do, one after the other.</summary>
    private async ReactorTask WorkAsync(SimSeat seat)
    {
        Prng prng = World.Prng;
        _mon = new MonClient(seat.Reactor, seat.Transport, ClientOptions(), prng.Fork());
        _mon.Start();
        while (!_workEnds)
        {
            await seat.Reactor.Delay(
                prng.Between(100, 3000) * Units.NanosPerMilli * (World.TroubleSeconds > 0 ? 4 : 1));
            if (_workEnds || !_mon.IsMapReady || !ChangesOsds) { continue; }
            if (NextCommand(_mon.Map) is { } command)
            {
                await SayAsync($"{command}", command);
                continue;
            }
            switch (prng.Below(6))
            {
                case 0 when _spares.Count > 0: Add(); break;
                case 0 when _removed != null: AddAgain(_removed); break;
                case 1: await OutAsync(); break;
                case 2: await InAsync(); break;
                case 3: await ReweightAsync(); break;
                case 4 when MayLoseDevices && KeepsItsWord && !HoldsAny(_swapped): await SwapAsync(seat); break;
                case 5 when _removed == null && KeepsItsWord: await RemoveAsync(); break;
                default: break;
            }
        }
        _isIdle = true;
    }

    private void Add()
    {
        OsdNode osd = _spares[0];
        _spares.RemoveAt(0);
        Reached.Mark("sim: OSD added");
        _ = _done.Append($" +{osd.Host.Name}");
        AddOsd(osd);
        osd.Start();
    }

    /// <summary>The machine of the one that was removed gets a new device, and is a new OSD.</summary>
    private void AddAgain(OsdNode osd)
    {
        _ = _done.Append($" +{osd.Host.Name}");
        if (osd.Host.IsRunning) { osd.Host.CutPower(); }
        osd.SwapDevice();
        _removed = null;
        osd.Start();
    }

    private async ReactorTask OutAsync()
    {
        if (InCount() <= LeastIn || Any(isOut: false) is not { } osd) { return; }
        Reached.Mark("sim: OSD out");
        await SayAsync($"out {osd.Id.Value}",
            new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { osd.Id.Value } } });
        _ = _out.Add(osd.Id.Value);
    }

    private async ReactorTask InAsync()
    {
        if (Any(isOut: true) is not { } osd) { return; }
        Reached.Mark("sim: OSD in again");
        await SayAsync($"in {osd.Id.Value}",
            new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { osd.Id.Value }, In = true } });
        _ = _out.Remove(osd.Id.Value);
    }

    private async ReactorTask ReweightAsync()
    {
        if (Any(isOut: false) is not { } osd) { return; }
        ulong weight = (ulong)World.Prng.Between(40, 200);
        await SayAsync($"weight {osd.Id.Value}={weight}",
            new ControlRequest { OsdReweight = new OsdReweightRequest { Id = osd.Id.Value, Weight = weight } });
    }

    /// <summary>An OSD whose device died: a new one in the same machine, a new OSD; the old one
    /// is taken out and removed.</summary>
    private async ReactorTask SwapAsync(SimSeat seat)
    {
        OsdNode node = Osds[World.Prng.Below(Osds.Count)];
        if (node.Id is not { } old || node == _removed) { return; }
        Reached.Mark("sim: device swapped for an empty one");
        if (node.Host.IsRunning) { node.Host.CutPower(); }
        node.SwapDevice();
        node.Start();
        await SayAsync($"swap {old}", new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { old } } });
        _ = _out.Add(old);
        _ = _swapped.Add(old);
        WatchForDoubts(old);
        await seat.Reactor.Delay(Units.NanosPerSecond);
    }

    /// <summary>A PG waits for a lost device if a power cut has torn the log of a second replica. The operator then
    /// does what health says.</summary>
    private void WatchForDoubts(uint lost) => World.Schedule(Units.NanosPerSecond, () =>
    {
        if (!Holds(lost) || !_mon!.Map.TryGetOsd(new OsdId(lost), out _)) { return; }
        bool isAnyInDoubt = Osds.Where(osd => osd.IsStarted).SelectMany(osd => osd.Server!.Shards)
            .SelectMany(shard => shard.Pgs).Any(pg => pg.Group is { IsInDoubt: true });
        if (isAnyInDoubt) { _seat!.Do(() => FollowHealthAsync(lost).Forget()); }
        WatchForDoubts(lost);
    });

    private async ReactorTask FollowHealthAsync(uint lost)
    {
        ControlReply reply = await _mon!.RequestAsync(new ControlRequest { Health = new() }, Units.NanosPerSecond);
        bool isAwaited = reply.HealthResult?.Items.Any(item => item.Code == "OSD_AWAITED"
            && item.Details.Any(line => line.StartsWith($"osd.{lost} ", StringComparison.Ordinal))) is true;
        if (!isAwaited) { return; }
        _ = _done.Append($" give up {lost}");
        _ = await _mon.RequestAsync(new ControlRequest { OsdRemove = new() { Id = lost, Force = true } },
            Units.NanosPerSecond);
    }

    /// <summary>Out, until nothing is there any more, then off, then gone for ever.</summary>
    private async ReactorTask RemoveAsync()
    {
        OsdNode node = Osds[World.Prng.Below(Osds.Count)];
        if (InCount() <= LeastIn + 1 || node.Id is not { } id
            || !_mon!.Map.TryGetOsd(new OsdId(id), out OsdInfo? osd) || !osd.In)
        {
            return;
        }
        _ = _out.Add(id);
        await SayAsync($"rm {id}", new ControlRequest { OsdMark = new OsdMarkRequest { Ids = { id } } });
        while (Holds(id)) { await _seat!.Reactor.Delay(200 * Units.NanosPerMilli); }
        _removed = node;
        while (_mon.Map.TryGetOsd(new OsdId(id), out osd) && osd.Up)
        {
            if (node.Host.IsRunning) { node.Host.Kill(); } // whatever starts it again
            await _seat!.Reactor.Delay(200 * Units.NanosPerMilli);
        }
        // A trouble that began before may start the machine again: then the monitors refuse.
        await SayAsync("", new ControlRequest { OsdRemove = new OsdRemoveRequest { Id = id } }, () =>
        {
            if (node.Host.IsRunning) { node.Host.Kill(); }
        });
        Reached.Mark("sim: OSD removed");
    }

    private bool Holds(uint id)
    {
        foreach (PgInfo pg in _mon!.Map.Pgs)
        {
            if (pg.Has(new OsdId(id))) { return true; }
        }
        return false;
    }

    private bool HoldsAny(SortedSet<uint> ids)
    {
        foreach (uint id in ids)
        {
            if (Holds(id)) { return true; }
        }
        return false;
    }

    /// <param name="onRefused">Called before the request is repeated.</param>
    private async ReactorTask SayAsync(string what, ControlRequest request, System.Action? onRefused = null)
    {
        if (what.Length > 0) { _ = _done.Append($" {what}"); }
        while (true)
        {
            ControlReply reply = await _mon!.RequestAsync(request.Clone(), 5 * Units.NanosPerSecond);
            if (reply.Status is ControlStatus.StatusOk or ControlStatus.StatusNotFound) { return; }
            onRefused?.Invoke();
            await _seat!.Reactor.Delay(200 * Units.NanosPerMilli);
        }
    }

    private int InCount()
    {
        int count = 0;
        foreach (OsdInfo osd in _mon!.Map.Osds)
        {
            count += osd is { In: true, Boots: > 0 } && !_out.Contains(osd.Id.Value) ? 1 : 0;
        }
        return count;
    }

    private OsdInfo? Any(bool isOut)
    {
        var fit = new List<OsdInfo>();
        foreach (OsdInfo osd in _mon!.Map.Osds)
        {
            if (osd.Boots > 0 && _out.Contains(osd.Id.Value) == isOut && osd.Id.Value != _removed?.Id
                && !_swapped.Contains(osd.Id.Value))
            {
                fit.Add(osd);
            }
        }
        return fit.Count == 0 ? null : fit[World.Prng.Below(fit.Count)];
    }

    // ---- the end ----

    private bool IsBalanced() =>
        _status is { Recovery: { PgsMoving: 0, PgsWaiting: 0 } } && _status.PgsClean == AllPgs;

    private async ReactorTask AskStatusAsync()
    {
        while (!IsBalanced())
        {
            ControlReply reply = await _mon!.RequestAsync(new ControlRequest { Status = new StatusRequest() },
                5 * Units.NanosPerSecond);
            if (reply.Status is ControlStatus.StatusOk) { _status = reply.StatusResult; }
            await _seat!.Reactor.Delay(500 * Units.NanosPerMilli);
        }
    }

    protected string Places()
    {
        var text = new StringBuilder();
        foreach (PgInfo pg in _mon!.Map.Pgs)
        {
            _ = text.AppendLine()
                .Append(
                    $"  pg {pg.Id} wants {Ids(pg.Members)} has {Ids(pg.Voters)} + "
                        + $"{Ids(pg.Reported?.Learners ?? [])} at {pg.Reported?.Index}, leader "
                        + $"{pg.PreferredLeader.Value}");
        }
        foreach (OsdInfo osd in _mon.Map.Osds)
        {
            _ = text.AppendLine()
                .Append(
                    $"  osd.{osd.Id.Value} on {osd.Host} {(osd.Up ? "up" : "down")} {(osd.In ? "in" : "out")} "
                        + $"weighs {osd.Weight}");
        }
        return text.ToString();
    }

    private static string Ids(IReadOnlyList<PgMember> members)
    {
        var ids = new List<uint>();
        foreach (PgMember member in members) { ids.Add(member.Osd.Value); }
        return $"[{string.Join(",", ids)}]";
    }

    /// <summary>What is still on OSDs that should not hold it.</summary>
    private string Leftover()
    {
        foreach (OsdNode osd in Osds)
        {
            if (IsRetired(osd)) { continue; }
            foreach (OsdShard shard in osd.Server!.Shards)
            {
                foreach (PgInfo pg in _mon!.Map.Pgs)
                {
                    OsdId id = new(osd.Id!.Value);
                    if (pg.Has(id, osd.Device) && _mon.Map.ShardOf(pg, id) == shard.Index) { continue; }
                    if (shard.TryGetPg(pg.Id, out _)) { return $"{osd.Host.Name} still has pg {pg.Id}"; }
                    if (shard.Objects.UsedBytesOf(pg.Id) > 0)
                    {
                        return $"{osd.Host.Name} still has objects of pg {pg.Id}";
                    }
                }
            }
        }
        return "";
    }
}
