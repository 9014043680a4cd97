using System;
using System.CommandLine;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Client.Sessions;

/// <summary>Connects one command with the cluster: a reactor on the calling thread, a transport, a client of
/// the monitors and a deadline. Refusals of the cluster become an <see cref="OperatorException"/>, so that
/// commands read as plain sequences.</summary>
internal sealed class ClusterSession
{
    private readonly Log _log;
    private readonly CutOffOsds _cutOffs = new();
    private long _deadlineNanos;

    private ClusterSession(FastblockConfig config, bool json, TimeSpan timeout, Reactor reactor, TcpTransport transport,
        ClientKeys keys)
    {
        MetricsKeys Follow(MetricsKeys readers) => readers with { AreKeysRequired = () => keys.AreRequired };
        Config = config with
        {
            Nbd = config.Nbd with { MetricsKeys = Follow(config.Nbd.MetricsKeys) },
            Vhost = config.Vhost with { MetricsKeys = Follow(config.Vhost.MetricsKeys) },
            Map = config.Map with { MetricsKeys = Follow(config.Map.MetricsKeys) },
            Nvmf = config.Nvmf with { MetricsKeys = Follow(config.Nvmf.MetricsKeys) },
        };
        Keys = keys;
        _log = new Log("client", reactor.Clock, new StderrLogOutput(), config.Log.Level);
        keys.Changed = news => _log.Info($"{news}");
        ImageKeys = new ImageKeyring(new SecretPlace(config.Client.ImageKeys), config.Client.IsImageKeyGiven,
            reactor.Clock, _log);
        Prepare(transport);
        Json = json;
        Reactor = reactor;
        Transport = transport;
        TimeoutNanos = (long)(timeout.TotalSeconds * Units.NanosPerSecond);
        RenewTimeout();
        MonNames = new MonNames(config);
        Mon = new MonClient(reactor, transport, new MonClientOptions
        {
            Mons = MonNames.Addresses,
            Names = MonNames,
            Instance = Instance,
            Keys = keys,
        }, reactor.Prng);
        Mon.Narrow();
        if (ImageOptions.Place is { } place) { Mon.Place = (place.Host, place.Rack); }
    }

    public FastblockConfig Config { get; }
    public bool Json { get; }
    public Reactor Reactor { get; }
    public ITransport Transport { get; }

    /// <summary>Key of this process.</summary>
    public ClientKeys Keys { get; }

    /// <summary>Keys of encrypted images.</summary>
    public ImageKeyring ImageKeys { get; }

    public MonNames MonNames { get; }
    public MonClient Mon { get; }

    /// <summary>Sends with the time that is left now, so a command does not keep it. The same holds for
    /// <see cref="Images"/> and <see cref="Snapshots"/>.</summary>
    public MonCalls Calls => new(Mon, LeftNanos);

    public ImageAdmin Images => new(Calls);
    public SnapshotAdmin Snapshots => new(Calls);

    /// <summary>Identity towards the cluster: one run of one command.</summary>
    public Guid Instance { get; } = Guid.NewGuid();

    /// <summary>True in a process that serves subsystems. Set before any image is opened.</summary>
    public bool IsGateway { get; set; }

    /// <summary>Options for images that this command opens.</summary>
    public ImageClientOptions ImageOptions => new()
    {
        Instance = Instance,
        IsNoGateway = !IsGateway,
        AsksCloneFirst = IsGateway,
        Place = Config.Client.ReadPolicy == ReadPolicy.Nearest
            ? new ClientLocation(Config.Client.Host.Length > 0 ? Config.Client.Host : HostName.Full, Config.Client.Rack)
            : null,
        Keys = ImageKeys,
        Log = _log,
        CutOffs = _cutOffs,
        WaitsWhenFull = () => WhenFull is FullPolicy.Wait,
    };

    /// <summary>Front ends set it, from any thread. Other commands never wait for room.</summary>
    public FullPolicy WhenFull { get; set; }

    /// <summary>The whole of --timeout.</summary>
    public long TimeoutNanos { get; }

    /// <summary>Time left of --timeout, at least 0.</summary>
    public long LeftNanos => Math.Max(0, _deadlineNanos - Reactor.Clock.NowNanos);

    /// <summary>Lets --timeout count from now.</summary>
    public void RenewTimeout() => _deadlineNanos = Reactor.NowNanos + TimeoutNanos;

    /// <summary>Runs one command to its end on this thread.</summary>
    public static ExitCode Run(ParseResult parsed, Func<ClusterSession, ReactorTask<ExitCode>> body) =>
        Run(CommonOptions.ConfigOf(parsed), parsed.GetValue(CommonOptions.Json), CommonOptions.TimeoutOf(parsed), body);

    /// <summary>Runs a command that asks only the monitors, and reads no PG of the map.</summary>
    public static ExitCode RunWithoutPgs(ParseResult parsed, Func<ClusterSession, ReactorTask<ExitCode>> body) =>
        Run(parsed, session =>
        {
            session.Mon.SkipPgs();
            return body(session);
        });

    /// <inheritdoc cref="Run(ParseResult, Func{ClusterSession, ReactorTask{ExitCode}})"/>
    public static ExitCode Run(FastblockConfig config, bool json, TimeSpan timeout,
        Func<ClusterSession, ReactorTask<ExitCode>> body, (int Bytes, int Count)[]? bufferClasses = null)
    {
        KeyPlaces places = config.Cluster.KeyPlaces
            ?? new KeyPlaces { Named = config.Cluster.Key is { Length: > 0 } named ? named : KeyPlaces.None };
        using ClientKeys keys = new(places);
        if (places.IsOfOtherCluster)
        {
            config = config with { Cluster = config.Cluster with { Mons = places.EffectiveMons, MonsFile = "" } };
        }
        if (places.Mons is null && config.Cluster.KeyPlaces is not null)
        {
            config = config with { Cluster = config.Cluster with { Mons = places.EffectiveMons } };
        }
        if (places.Open.Length > 0)
        {
            Console.Error.WriteLine($"fastblock: every user of this machine can read the key in {places.Open}: "
                + $"chmod 600 {ShellText.Quote(places.Open)}");
        }
        if (places is { Keys.Count: 0, Foreign.Length: > 0 })
        {
            Console.Error.WriteLine($"fastblock: {places.Foreign} belongs to another user, and is not used: "
                + $"--key {ShellText.Quote(places.Foreign)} uses it");
        }
        using ClientReactor thread = ClientReactor.Create(classes: bufferClasses);
        ClusterSession session = new(config, json, timeout, thread.Reactor, thread.Transport, keys);
        session.Mon.Start();
        try
        {
            return thread.RunToEnd(() => body(session));
        }
        finally
        {
            session.Mon.Stop();
        }
    }

    /// <summary>Gives a transport of this process its keys and its settings.</summary>
    public void Prepare(TcpTransport transport)
    {
        transport.Keys = Keys;
        transport.UseRdma(Config.Net.ToRdmaOptions(), _log);
    }

    /// <summary>Asks the monitors; a refusal becomes an exception that begins with <paramref name="doing"/>.</summary>
    public ReactorTask<ControlReply> AskAsync(ControlRequest request, string doing) => Calls.AskAsync(request, doing);

    /// <summary>The cluster map, complete and as new as the cluster is now.</summary>
    public ReactorTask<ClusterMap> MapAsync() => MapAsync(LeftNanos);

    /// <inheritdoc cref="MapAsync()"/>
    public ReactorTask<ClusterMap> MapAsync(long timeoutNanos)
    {
        Mon.Widen();
        return CatchUpAsync(timeoutNanos);
    }

    /// <summary>The same, but the map may lack all other images, and the records of NVMe over Fabrics.</summary>
    /// <param name="image">Null = none is needed.</param>
    public async ReactorTask<ClusterMap> MapOfAsync(ImageSpec? image, long? timeoutNanos = null)
    {
        long deadline = Reactor.NowNanos + (timeoutNanos ?? LeftNanos);
        ClusterMap map = await CatchUpAsync(deadline - Reactor.NowNanos);
        return image is null || await Mon.WatchImageAsync(image.Pool, image.Image, deadline) ? map : throw NoMap();
    }

    /// <summary>The same, for a command that needs only monitors, OSDs, pools and PGs.</summary>
    public ReactorTask<ClusterMap> LayoutAsync() => CatchUpAsync(LeftNanos);

    /// <summary>The same, for a command that looks up no image. It also works while a monitor and all OSDs are down.
    /// </summary>
    public ReactorTask<ClusterMap> ServersAsync() => CatchUpAsync(LeftNanos, onlyServers: true);

    /// <summary>The same with the records of NVMe over Fabrics, for a command that only checks gateways.</summary>
    public ReactorTask<ClusterMap> GatewaysAsync()
    {
        Mon.Widen();
        return ServersAsync();
    }

    /// <summary>Adds an image to a narrow map, if it exists.</summary>
    public async ReactorTask WatchAsync(ImageId image, long? timeoutNanos = null)
    {
        if (!await Mon.WatchImageAsync(image, Reactor.NowNanos + timeoutNanos ?? _deadlineNanos)) { throw NoMap(); }
    }

    /// <inheritdoc cref="WatchAsync(ImageId, long?)"/>
    public async ReactorTask WatchAsync(ImageSpec image)
    {
        if (!await Mon.WatchImageAsync(image.Pool, image.Image, _deadlineNanos)) { throw NoMap(); }
    }

    private OperatorException NoMap(string why = "") => Mon.IsConnected
        ? new(ExitCode.Timeout, $"the monitors did not send the cluster map in time{why}")
        : new(ExitCode.NoConnection, Mon.NoConnectionText());

    private async ReactorTask<ClusterMap> CatchUpAsync(long timeoutNanos, bool onlyServers = false)
    {
        ControlStatus status = await Mon.CatchUpAsync(timeoutNanos, onlyServers);
        if (status is ControlStatus.StatusOk) { return Mon.Map; }
        if (status is ControlStatus.StatusPermission)
        {
            throw new OperatorException(ExitCode.Permission, Mon.NoConnectionText());
        }
        if (status is ControlStatus.StatusWrongState)
        {
            throw new OperatorException(ExitCode.WrongState, Mon.WhyNoMap);
        }
        throw NoMap(Mon.WhyNoMap.Length > 0 ? $": {Mon.WhyNoMap}" : "");
    }

    /// <summary>Converts a status to the exit code, which has the same number.</summary>
    public static ExitCode CodeOf(ControlStatus status) => ErrorCodes.ExitOf(status);

    /// <summary>Turns a refusal into an exception.</summary>
    public static void Require(ControlReply reply, string doing) => MonCalls.Accepted(reply, doing);
}
