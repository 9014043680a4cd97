using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Growth;

/// <summary>Doubles the PGs of a scenario's pools during its trouble. A split takes milliseconds, so random trouble
/// would seldom meet one. This class aims more at each.</summary>
internal sealed class PoolSplitter(ClusterScenario scenario) : IMapListener
{
    private const int MostPgs = 8;

    private readonly SimWorld _world = scenario.World;
    private readonly Prng _prng = scenario.World.Prng.Fork();
    private readonly RangeChecker _ranges = new(scenario.Osds);
    private readonly SortedDictionary<string, int> _wanted = [];
    private MonClient _mon = null!;
    private string _answer = "";
    private bool _isOver;
    private bool _isIdle;
    private bool _isStriking;

    /// <summary>Longest pause between two commands.</summary>
    public int PauseMillis { get; init; } = 2500;

    /// <summary>False if only the scenario may stop and start servers.</summary>
    public bool Strikes { get; init; } = true;

    public bool IsDone => _isIdle && !_isStriking
        && _mon.Map.Pools.All(pool => pool.PgCount >= _wanted.GetValueOrDefault(pool.Name))
        && _mon.Map.Pools.Sum(pool => pool.PgCount) == _mon.Map.PgCount;

    /// <summary>Number of PGs that splits have made.</summary>
    public uint Added => (uint)(_mon.Map.PgCount - _mon.Map.Pools.Sum(pool => pool.FirstPgCount));

    public override string ToString() => $"{string.Concat(_wanted)} {_answer}"
        + string.Concat(_mon.Map.Pgs.Select(pg => $" [{pg.Id} {pg.State} depth {pg.Depth}]"));

    public void Begin()
    {
        SimSeat seat = _world.AddHost("splitter").Start().Seats[0];
        _mon = new MonClient(seat.Reactor, seat.Transport, scenario.ClientOptions(), _prng.Fork());
        _mon.AddListener(this);
        seat.Do(() => WorkAsync(seat).Start());
        Watch();
    }

    /// <summary>Asks for no further splits, unless there has been none.</summary>
    public void End() => _isOver = true;

    void IMapListener.OnMapChanged(ClusterMap map, MapDelta delta)
    {
        foreach (PgId id in delta.Pgs)
        {
            if (!map.TryGetPg(id, out PgInfo? pg) || pg.State is not PgState.Forking) { continue; }
            scenario.Burst();
            if (!Strikes || _isStriking || _prng.Below(3) == 0) { continue; }
            _isStriking = true;
            _world.Schedule(_prng.Between(1, Units.NanosPerMilli << _prng.Below(6)), () => Strike(pg));
        }
    }

    private async ReactorTask WorkAsync(SimSeat seat)
    {
        _mon.Start();
        while (!_isOver || _wanted.Count == 0)
        {
            await seat.Reactor.Delay(Millis(PauseMillis) * (_world.TroubleSeconds > 0 ? 16 : 1));
            if (_mon.Map.Pools.ToList() is not [_, ..] pools) { continue; }
            PoolInfo pool = pools[_prng.Below(4) == 0 ? 0 : ^1];
            int most = int.Max(MostPgs, 2 * pool.FirstPgCount), had = _wanted.GetValueOrDefault(pool.Name);
            int count = int.Min(most, pool.PgCount << (1 + _prng.Below(2)));
            if (count <= had) { continue; }
            ControlReply reply = await _mon.RequestAsync(
                new ControlRequest { PoolSet = new() { Name = pool.Name, Pgs = (uint)count } },
                3600 * Units.NanosPerSecond);
            scenario.Note(seat.Process.Host, _answer = $"{count} PGs for {pool.Name}: {reply.Status} {reply.Text}");
            if (reply.Status is ControlStatus.StatusOk) { _wanted[pool.Name] = count; }
        }
        _isIdle = true;
    }

    private void Strike(PgInfo child)
    {
        List<ISimNode> members = [.. scenario.Osds.Where(osd => osd.Id is { } id && child.Has(new OsdId(id)))];
        List<ISimNode> one = [.. members.Skip(_prng.Below(child.Members.Count)).Take(1)];
        int kind = _prng.Below(8);
        List<ISimNode> victims = kind switch { 0 => members, 1 => [.. scenario.Mons], _ => one };
        foreach (SimHost host in victims.Select(node => node.Host).Where(host => host.IsRunning))
        {
            if (kind == 2) { host.Process!.Pause(Millis(1500)); }
            else if (kind == 3) { host.Kill(); }
            else { host.CutPower(); }
        }
        long away = Millis(2000);
        if (kind > 5) { _world.Schedule(away * 3 / 4, CleanLogs); }
        _world.Schedule(away, () =>
        {
            victims.FindAll(node => !node.Host.IsRunning && !(node is OsdNode osd && scenario.IsRetired(osd)))
                .ForEach(node => node.Start());
            _isStriking = false;
        });
    }

    /// <summary>A replica that is away then passes the split by a state transfer.</summary>
    private void CleanLogs()
    {
        foreach (OsdNode osd in scenario.Osds.Where(osd => osd.IsStarted))
        {
            foreach (OsdShard shard in osd.Server!.Shards)
            {
                osd.Host.Process!.Seats[shard.Index].Do(shard.SharedLog.CleanOnce);
            }
        }
    }

    private void Watch()
    {
        _ranges.Check();
        _world.Schedule(50 * Units.NanosPerMilli, Watch);
    }

    private long Millis(int most) => _prng.Between(1, most * Units.NanosPerMilli);
}
