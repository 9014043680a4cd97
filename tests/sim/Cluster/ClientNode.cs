using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Fastblock.Tests.Unit.Kit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>The client of one image: opens it, works on it, loses it to another client, opens it again, for ever. It
/// has a machine of its own, or shares process and links with the clients of other images.</summary>
internal sealed class ClientNode : ISimNode
{
    private readonly ClusterScenario _scenario;
    private readonly SimImage _image;
    private readonly ClientLocation? _place;

    /// <summary>All clients of the machine. The first one keeps what they share.</summary>
    private readonly List<ClientNode> _mates = [];
    private (MonClientOptions Options, MonClient Mon, OsdLinks Links)? _shared;
    private ImageLife? _life;
    private ImageWorkload? _work;
    private ImageWorkload? _secondWork;
    private int _opening;
    private bool _stopped;
    private bool _isSecondBusy;

    public ClientNode(ClusterScenario scenario, int number, SimImage image, bool isReader)
    {
        _scenario = scenario;
        _image = image;
        IsReader = isReader;
        // Every other one stands beside an OSD, and reads from its replicas.
        IsOnTwoCores = number % 4 >= 2;
        _place = number % 2 == 1 && scenario.MayReadFollowers
            ? new ClientLocation($"osd{number % scenario.Draw.Osds}", "") : null;
        Prng prng = scenario.World.Prng;
        Host = scenario.World.AddHost($"client{number}", prng.Between(-scenario.Draw.DriftPpm, scenario.Draw.DriftPpm));
        _mates.Add(this);
    }

    /// <summary>Makes a client in the process of another one, before that starts.</summary>
    public ClientNode(ClientNode mate, SimImage image, bool isReader)
    {
        (_scenario, _image, IsReader, _place, Host) = (mate._scenario, image, isReader, mate._place, mate.Host);
        _mates = mate._mates;
        _mates.Add(this);
    }

    /// <inheritdoc cref="ImageClientOptions.MaxRequestsOfCore"/>
    public int MaxRequestsOfCore { get; init; } = 1 << 20;

    public SimHost Host { get; }

    /// <summary>It opens its image for reading only.</summary>
    public bool IsReader { get; }

    /// <summary>I/Os that ended, over all openings and lives.</summary>
    public long Completed => _ended + (_work?.Completed ?? 0) + (_secondWork?.Completed ?? 0);

    /// <summary>It may own its image, and not know it yet.</summary>
    public bool IsOpening { get; private set; }

    public bool WritesTo(SimImage image) => image == _image && !IsReader;

    /// <summary>It works on two cores: a second client joins the first.</summary>
    private bool IsOnTwoCores { get; }

    private long _ended;

    /// <summary>Has ended its work: nothing under way, image closed.</summary>
    public bool IsAtRest { get; private set; } = true;

    public ImageWorkload? Work => Host.IsRunning ? _work : null;

    public void Start()
    {
        SimSeat seat = Host.Start(_mates[0].IsOnTwoCores ? 2 : 1).Seats[0];
        foreach (ClientNode mate in _mates)
        {
            (mate._work, mate._secondWork, mate._isSecondBusy, mate._shared) = (null, null, false, null);
            (mate.IsAtRest, mate.IsOpening) = (false, false);
        }
        foreach (ClientNode mate in _mates) { seat.Do(() => mate.RunAsync(seat).Forget()); }
    }

    /// <summary>The process dies: what it had under way may still happen until somebody else owns the image.</summary>
    public void Kill()
    {
        if (!Host.IsRunning) { return; }
        foreach (ClientNode mate in _mates)
        {
            mate.Count();
            mate._life?.History.ForgetReads(mate._opening);
            mate.IsAtRest = true;
        }
        Host.Kill();
    }

    /// <summary>Ends the work: everything under way is waited for, then the image is closed.</summary>
    public void Stop() => _stopped = true;

    private async ReactorTask RunAsync(SimSeat seat)
    {
        Prng prng = _scenario.World.Prng;
        (MonClientOptions options, MonClient mon, OsdLinks shared) = _mates[0].Connect(seat);
        bool first = true;
        while (!_stopped)
        {
            if (!IsReader && (!_image.IsWanted || _scenario.HoldsStill))
            {
                await seat.Reactor.Delay(50 * Units.NanosPerMilli);
                continue;
            }
            ImageOpenMode mode = IsReader ? ImageOpenMode.ReadOnly
                : first && prng.Below(2) == 0 && Host.Incarnation == 1 ? ImageOpenMode.Write : ImageOpenMode.TakeOver;
            first = false;
            var client = new ImageClient(shared, Options(options) with { IsShared = IsOnTwoCores }, prng.Fork());
            IsOpening = true;
            ImageOpenResult opened = await client.OpenAsync(ClusterScenario.PoolName, _image.Name, mode,
                Host.Name, 30 * Units.NanosPerSecond);
            IsOpening = false;
            if (!opened.IsOk)
            {
                _scenario.Note(Host, $"open {_image.Name}: {opened.Status} {opened.Text}");
                await seat.Reactor.Delay(prng.Between(10, 300) * Units.NanosPerMilli);
                continue;
            }
            await UseAsync(seat, client);
            await seat.Reactor.Delay(prng.Between(1, 2 * 1000) * Units.NanosPerMilli);
        }
        IsAtRest = true;
        if (!_mates.TrueForAll(mate => mate.IsAtRest)) { return; }
        mon.Stop();
        if (shared.Count > 0) { throw new SimFailure($"{Host.Name} keeps {shared.Count} links without an image"); }
    }

    /// <summary>Returns what the clients of the process share; made at the first call.</summary>
    private (MonClientOptions, MonClient, OsdLinks) Connect(SimSeat seat)
    {
        if (_shared is { } made) { return made; }
        MonClientOptions options = _scenario.ClientOptions();
        var mon = new MonClient(seat.Reactor, seat.Transport, options, _scenario.World.Prng.Fork());
        _scenario.MaybeNarrow(mon);
        var authority = new MonImageAuthority(seat.Reactor, mon, options.Instance);
        mon.Start();
        _shared = (options, mon, new OsdLinks(seat.Reactor, seat.Transport, authority,
            Options(options) with { MaxRequestsOfCore = MaxRequestsOfCore }));
        return _shared.Value;
    }

    private async ReactorTask UseAsync(SimSeat seat, ImageClient client)
    {
        Prng prng = _scenario.World.Prng;
        _life = _image.Life(client.ImageId.Value);
        _opening = _life.OnOpened(IsReader ? 0 : client.Generation);
        _scenario.Note(Host, $"opened {_image.Name}, id {_life.Id}, as {_opening}, generation {client.Generation}");
        _work = new ImageWorkload(_scenario, _life, seat, client, _opening);
        if (IsOnTwoCores) { JoinOnSecondCore(client.Share()); }
        long until = _scenario.Draw.TakeOverPerMillion == 0 ? long.MaxValue
            : seat.Reactor.NowNanos + (prng.Between(500, 5000) * Units.NanosPerMilli);
        while (!_stopped && !_work.IsFenced && (IsReader || _image.IsWanted)
            && (seat.Reactor.NowNanos < until || _scenario.HoldsStill))
        {
            if (!_scenario.IsQuiet) { _work.Fill(); }
            await seat.Reactor.Delay(prng.Between(1, _scenario.Draw.PauseMillis) * Units.NanosPerMilli);
        }
        _work.Stop();
        while (_work.UnderWay > 0 || _isSecondBusy) { await seat.Reactor.Delay(5 * Units.NanosPerMilli); }
        Count();
        await client.CloseAsync();
    }

    private ImageClientOptions Options(MonClientOptions mon) =>
        new() { Instance = mon.Instance, MaxRequests = 256, Place = _place, Keys = OneImageKey.ForSimulator };

    /// <summary>The same work on the same opening, until the first client stops or cannot go on.</summary>
    private void JoinOnSecondCore(SharedImage open)
    {
        SimSeat seat = Host.Process!.Seats[1];
        ImageWorkload first = _work!;
        _isSecondBusy = true;
        seat.Do(() => JoinAsync().Forget());

        async ReactorTask JoinAsync()
        {
            Prng prng = _scenario.World.Prng;
            MonClientOptions options = _scenario.ClientOptions();
            var mon = new MonClient(seat.Reactor, seat.Transport, options, prng.Fork());
            _scenario.MaybeNarrow(mon);
            var authority = new MonImageAuthority(seat.Reactor, mon, options.Instance);
            mon.Start();
            var client = new ImageClient(seat.Reactor, seat.Transport, authority, Options(options), prng.Fork());
            ImageOpenResult joined = await client.JoinAsync(open, 30 * Units.NanosPerSecond);
            if (joined.IsOk)
            {
                Reached.Mark("sim: a client joined on a second core");
                var work = new ImageWorkload(_scenario, _life!, seat, client, _opening);
                _secondWork = work;
                while (!first.IsStopped && !first.IsFenced && !work.IsFenced)
                {
                    if (!_scenario.IsQuiet) { work.Fill(); }
                    await seat.Reactor.Delay(prng.Between(1, _scenario.Draw.PauseMillis) * Units.NanosPerMilli);
                }
                work.Stop();
                while (work.UnderWay > 0) { await seat.Reactor.Delay(5 * Units.NanosPerMilli); }
                await client.CloseAsync();
            }
            mon.Stop();
            _isSecondBusy = false;
        }
    }

    private void Count()
    {
        _ended += (_work?.Completed ?? 0) + (_secondWork?.Completed ?? 0);
        (_work, _secondWork) = (null, null);
    }
}
