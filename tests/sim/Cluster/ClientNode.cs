using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Client.Images.Ownership;
using Fastblock.Roles.Shared.Client.Monitors;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;
using Fastblock.Tests.Unit.Kit;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>A client machine with one image: opens it, works on it, loses it to another client,
/// opens it again, for ever.</summary>
internal sealed class ClientNode : ISimNode
{
    private readonly ClusterScenario _scenario;
    private readonly SimImage _image;
    private readonly ClientLocation? _place;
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
    }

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
        SimSeat seat = Host.Start(IsOnTwoCores ? 2 : 1).Seats[0];
        (_work, _secondWork, _isSecondBusy) = (null, null, false);
        (IsAtRest, IsOpening) = (false, false);
        seat.Do(() => RunAsync(seat).Forget());
    }

    /// <summary>The process dies: what it had under way may still happen until somebody else owns the image.</summary>
    public void Kill()
    {
        if (!Host.IsRunning) { return; }
        Count();
        _life?.History.ForgetReads(_opening);
        Host.Kill();
        (_work, _secondWork) = (null, null);
        IsAtRest = true;
    }

    /// <summary>Ends the work: everything under way is waited for, then the image is closed.</summary>
    public void Stop() => _stopped = true;

    private async ReactorTask RunAsync(SimSeat seat)
    {
        Prng prng = _scenario.World.Prng;
        MonClientOptions options = _scenario.ClientOptions();
        var mon = new MonClient(seat.Reactor, seat.Transport, options, prng.Fork());
        var authority = new MonImageAuthority(seat.Reactor, mon, options.Instance);
        mon.Start();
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
            var client = new ImageClient(seat.Reactor, seat.Transport, authority,
                Options(options) with { IsShared = IsOnTwoCores }, prng.Fork());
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
        mon.Stop();
        IsAtRest = true;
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
