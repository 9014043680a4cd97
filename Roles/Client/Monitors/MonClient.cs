using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Monitors;

/// <summary>Connects a node to the monitors. Keeps a connection to any of them and a mirror of the cluster map, and
/// finds the leader for commands. While no monitor answers, only map changes are missing: the client keeps trying to
/// connect forever.
/// <para>Has at most two connections. The *home* one leads to any monitor, and serves the watch, and
/// commands while that monitor leads. The *leader* one is opened when home answers "not the leader".
/// One reactor's thread only.</para></summary>
internal sealed partial class MonClient : IControlChannelOwner
{
    /// <summary>Redirects in a row, to a leader that the client does not reach, before other monitors are
    /// asked to pass the command on.</summary>
    private const int RedirectsBeforeRelay = 4;

    private const long KeyCheckNanos = 2 * Units.NanosPerSecond;

    /// <summary>Acquisitions of images under way. A thousand hosts that start together then fit the leader's queue.
    /// Refused ones would come again so fast that the leader did nothing else.</summary>
    private const int MaxAcquiring = 4;

    private readonly List<ControlRequest> _acquiring = [];
    private readonly Reactor _reactor;
    private readonly ITransport _transport;
    private readonly MonClientOptions _options;
    private readonly Prng _prng;
    private readonly MonOutcomes _mons;
    private readonly CommandTickets _tickets = new();
    private readonly List<IMapListener> _listeners = [];
    private readonly List<Waiter> _waiters = [];
    private readonly RetryTimer _retry;
    private readonly CallbackTimer _keyTimer;
    private ControlChannel? _home;
    private ControlChannel? _leader;
    private int _nextMon;
    private int _failures;
    private ulong _sequence;
    private bool _started;
    private ulong _knownEpoch;
    private ulong _knownEra;

    /// <summary>Acquisitions that may be under way now. A slow leader gets fewer: if its queue takes longer than an
    /// attempt, all clients connect anew, which slows it further.</summary>
    private int _turns = MaxAcquiring;

    /// <summary>Questions for the leader's revision: so far, and under way.</summary>
    private long _questions, _asking;
    private (long Number, ControlReply Reply) _answer;

    public MonClient(Reactor reactor, ITransport transport, MonClientOptions options, Prng prng)
    {
        Invariant.Require(options.Mons.Count > 0 || options.Names is not null);
        _reactor = reactor;
        _transport = transport;
        _options = options;
        _prng = prng;
        _mons = new MonOutcomes(options.Mons);
        if (options.Remembered.Count > 0) { _mons.Follow(options.Remembered); }
        _retry = new RetryTimer(this);
        _keyTimer = new CallbackTimer(OnKeyTimer);
        _nextMon = prng.Below(Math.Max(1, _mons.Count));
        // Starts at random, so that a client that restarts under the same instance does not repeat numbers.
        _sequence = prng.Next() >> 1;
    }

    /// <summary>The mirror; empty until <see cref="IsMapReady"/>. Keeps its state while no monitor answers.</summary>
    public ClusterMap Map { get; } = new();

    /// <summary>Notes the epoch of the map that this node had in an earlier run. Monitors that do not know that epoch
    /// are behind.</summary>
    /// <param name="era">0 = unknown, which keeps a known era of the same epoch.</param>
    public void OnMapKnown(Epoch epoch, ulong era)
    {
        bool isNews = epoch.Value > _knownEpoch || (epoch.Value == _knownEpoch && era != 0);
        if (isNews) { (_knownEpoch, _knownEra) = (epoch.Value, era); }
    }

    /// <summary>Adds the newest known epoch and era, by which monitors find out that their store is behind.</summary>
    private ControlRequest WithKnown(ControlRequest request)
    {
        OnMapKnown(Map.Epoch, Map.Era);
        (request.KnownEpoch, request.KnownEra) = (_knownEpoch, _knownEra);
        return request;
    }

    /// <summary>True if the map is complete. It may be old, also when it has just arrived: call
    /// <see cref="CatchUpAsync"/> before saying that something does not exist.</summary>
    public bool IsMapReady { get; private set; }

    /// <summary>True if any monitor is connected.</summary>
    public bool IsConnected => _home is { IsUp: true };

    /// <summary>True if every known monitor has refused this client: they belong to another cluster,
    /// or speak another version.</summary>
    public bool IsRefused => _mons.AllRefuse(olderOnesRefuse: !_options.WaitsForOlderMons);

    /// <summary>Text of the last refusal by a monitor since one accepted this client; empty = none.</summary>
    public string Refusal => _mons.Refusal;

    /// <summary>Time of the first such refusal; null = none, or a monitor is connected.</summary>
    public long? RefusedSinceNanos { get; private set; }

    /// <summary>Protocol version of older monitors; null = none are known.</summary>
    public ushort? OlderVersion => _mons.OlderVersion;

    public void Start()
    {
        Invariant.Require(!_started);
        _started = true;
        if (_transport.Keys is not null) { _reactor.Arm(_keyTimer, _reactor.NowNanos + KeyCheckNanos); }
        ConnectHome();
    }

    /// <summary>Closes everything; requests in flight end with NoConnection.</summary>
    public void Stop()
    {
        _started = false;
        _reactor.Disarm(_retry);
        _reactor.Disarm(_keyTimer);
        _home?.Close(Errno.ShutDown);
        _leader?.Close(Errno.ShutDown);
        WakeWaiters();
    }

    public void AddListener(IMapListener listener) => _listeners.Add(listener);

    public void RemoveListener(IMapListener listener) => _listeners.Remove(listener);

    /// <summary>Asks the monitors: finds the leader, and repeats the command after lost connections and elections. The
    /// identity stays the same, so that the command is executed once. Never throws.</summary>
    /// <param name="timeoutNanos">Afterwards the status is Timeout (a monitor was reached, the outcome may be unknown)
    /// or NoConnection. When all monitors refuse this client, it is Permission, at once.</param>
    /// <returns>A refusal only if the command will never take effect. Otherwise the status is Timeout.</returns>
    public ReactorTask<ControlReply> RequestAsync(ControlRequest request, long timeoutNanos) =>
        request.ImageAcquire is null ? RepeatAsync(request, _reactor.NowNanos + timeoutNanos)
        : AcquireInTurnAsync(request, _reactor.NowNanos + timeoutNanos);

    private async ReactorTask<ControlReply> AcquireInTurnAsync(ControlRequest request, long deadline)
    {
        if (!await WaitAsync(static client => client._acquiring.Count < client._turns, deadline) && IsConnected)
        {
            return ControlCodec.Reply(ControlStatus.StatusTimeout, TimeoutText());
        }
        _acquiring.Add(request);
        ControlReply reply = await RepeatAsync(request, deadline);
        EndTurn(request);
        return reply;
    }

    private void AdjustTurns(ControlReply reply, long tookNanos)
    {
        if (tookNanos > _options.AttemptNanos / 3) { _turns = 1; }
        else if (reply.Status is ControlStatus.StatusOk && _turns < MaxAcquiring)
        {
            _turns++;
            WakeAsync().Forget();
        }
    }

    /// <summary>Lets the next acquisition go.</summary>
    private void EndTurn(ControlRequest request)
    {
        bool wasFull = _acquiring.Count >= _turns;
        if (_acquiring.RemoveAll(one => ReferenceEquals(one, request)) > 0 && wasFull) { WakeAsync().Forget(); }
    }

    /// <summary>Resumes waiters from the reactor's loop: thousands may end at once.</summary>
    private async ReactorTask WakeAsync()
    {
        await _reactor.Delay(1);
        WakeWaiters();
    }

    private async ReactorTask<ControlReply> RepeatAsync(ControlRequest request, long deadline)
    {
        request.ClientInstance = UuidBytes.ToBytes(_options.Instance);
        request.ClientSequence = ++_sequence;
        bool needsTickets = Attempts.NeedTickets(request);
        bool hasOpenAttempt = false, hasExpired = false;
        string why = "";
        bool reached = false, wasPutOff = false;
        int redirects = 0;
        while (_started && _reactor.NowNanos < deadline)
        {
            ControlChannel? channel = _leader is { IsUp: true } ? _leader : _home;
            if (channel is not { IsUp: true })
            {
                if (IsRefused)
                {
                    ControlReply refusal = ControlCodec.Reply(ControlStatus.StatusPermission, NoConnectionText());
                    return hasOpenAttempt ? AsUnknown(refusal) : refusal;
                }
                _ = await WaitAsync(static client => client.IsConnected || client._leader is { IsUp: true }
                    || client.IsRefused, deadline);
                continue;
            }
            long attemptEnd = Math.Min(deadline, _reactor.NowNanos + _options.AttemptNanos);
            long sentNanos = _reactor.NowNanos;
            if (needsTickets) { request.Ticket = _tickets.Next(Map.Era); }
            ControlReply reply = await channel.RequestAsync(WithKnown(request), attemptEnd);
            if (reply.Ticket is { } ticket) { _tickets.Note(ticket); }
            if (request.ImageAcquire is not null) { AdjustTurns(reply, _reactor.NowNanos - sentNanos); }
            hasOpenAttempt |= needsTickets && LeavesOpen(request, reply);
            switch (reply.Status)
            {
                case ControlStatus.StatusTimeout:
                    reached = true;
                    // The deadline has cut this attempt short. The answer before it says what the monitor waits for,
                    // and other requests still need the channel.
                    if (wasPutOff && attemptEnd == deadline) { return ControlCodec.Reply(reply.Status, why); }
                    channel.Close(Errno.TimedOut);
                    break;
                case ControlStatus.StatusNoConnection:
                    break;
                case ControlStatus.StatusNotLeader:
                    reached = true;
                    FollowRedirect(channel, reply);
                    // A leader that can be reached has been reached by now.
                    request.Relay = reply.LeaderAddress.Length > 0 && ++redirects > RedirectsBeforeRelay;
                    // Only the first redirect is followed at once: monitors may name each other during an election.
                    if (redirects == 1 && reply.LeaderAddress.Length > 0)
                    {
                        _ = await WaitAsync(static client => client._leader is { IsUp: true }, PauseEnd(deadline));
                    }
                    else { await PauseAsync(deadline); }
                    break;
                case ControlStatus.StatusAgain:
                    reached = true;
                    if (reply.Revision != 0) { EndTurn(request); } // it was decided, so only this image has to wait
                    await PauseAsync(deadline);
                    break;
                case ControlStatus.StatusExpired:
                    reached = true;
                    // A client without a ticket gets its first one so. Further ones expire only under overload.
                    // A ticket ages during the pause, so every second attempt goes at once, with a new one.
                    if (hasExpired) { await PauseAsync(deadline); }
                    hasExpired = !hasExpired;
                    break;
                case ControlStatus.StatusOk:
                    return reply;
                default:
                    if (reply.Status is ControlStatus.StatusPermission) { reply.Text += _options.Keys?.Blame; }
                    return hasOpenAttempt && reply.Ticket is null ? AsUnknown(reply) : reply;
            }
            wasPutOff = reply is { Status: ControlStatus.StatusAgain, Text.Length: > 0 };
            bool isLeaderless = reply is { Status: ControlStatus.StatusNotLeader, LeaderAddress.Length: 0 };
            why = isLeaderless ? $"{reply.Text}: {MonOutcomes.NoLeaderAdvice}" : reply.Text;
        }
        return reached
            ? ControlCodec.Reply(ControlStatus.StatusTimeout, IsConnected && why.Length > 0 ? why : TimeoutText())
            : ControlCodec.Reply(ControlStatus.StatusNoConnection, NoConnectionText());
    }

    /// <summary>True if the attempt may take effect after this reply.</summary>
    private static bool LeavesOpen(ControlRequest request, ControlReply reply) => reply.Status switch
    {
        ControlStatus.StatusTimeout or ControlStatus.StatusNoConnection => true,
        // A monitor that passes a command on names the leader if it gets no answer itself.
        ControlStatus.StatusNotLeader => request.Relay || reply.MayCommit,
        // The leader goes on taking a snapshot between two attempts.
        ControlStatus.StatusAgain => request.SnapshotCreate is not null || request.SeriesSnapshot is not null,
        _ => false,
    };

    /// <summary>Replaces a refusal that an earlier attempt could still belie.</summary>
    private static ControlReply AsUnknown(ControlReply refusal) => Sabotage.Is(SabotageKind.OpenAttemptForgotten)
        ? refusal
        : ControlCodec.Reply(ControlStatus.StatusTimeout,
            $"an earlier attempt may take effect, so repeat the command; the last one was refused: {refusal.Text}");

    /// <summary>Waits until a monitor has accepted this client, all have refused it, or
    /// none could be reached.</summary>
    /// <returns>False if none of this is known by the deadline.</returns>
    public ReactorTask<bool> WaitForGreetingAsync(long timeoutNanos) =>
        WaitAsync(static client => client.IsConnected || client.IsRefused || client._failures >= client._mons.Count,
            _reactor.NowNanos + timeoutNanos);

    /// <summary>Waits for a map as new as that of the monitor which serves it. The first one that a monitor sends may
    /// be older: it was encoded for an earlier watcher.</summary>
    /// <returns>False if there is none at the deadline.</returns>
    public ReactorTask<bool> WaitForMapAsync(long timeoutNanos) =>
        WaitAsync(static client => client.IsMapComplete && client.Map.Epoch.Value >= client._watchedRevision,
            _reactor.NowNanos + timeoutNanos);

    /// <summary>Waits until the mirror has reached <paramref name="epoch"/>, for
    /// example the revision of a reply.</summary>
    public ReactorTask<bool> WaitForEpochAsync(Epoch epoch, long timeoutNanos)
    {
        AskForEpoch(epoch);
        return WaitAsync(client => client.IsMapComplete && client.Map.Epoch >= epoch, _reactor.NowNanos + timeoutNanos);
    }

    /// <summary>Waits for a map as new as the cluster is now. The watched monitor may lag behind the leader, which has
    /// just answered a command of this client or another.</summary>
    /// <param name="onlyServers">True if the caller looks up no image in the map.</param>
    /// <returns>The leader's status, or Timeout if the map did not arrive.</returns>
    public async ReactorTask<ControlStatus> CatchUpAsync(long timeoutNanos, bool onlyServers = false)
    {
        long deadline = _reactor.NowNanos + timeoutNanos;
        while (true)
        {
            ControlReply reply = onlyServers
                ? await RepeatAsync(new ControlRequest { ClusterFlags = new() { OnlyServers = true } }, deadline)
                : await AskRevisionAsync(deadline);
            if (reply.Status is not ControlStatus.StatusOk)
            {
                WhyNoMap = reply.Text;
                return reply.Status;
            }
            WhyNoMap = "";
            // Monitors that have since found out that they are behind send no map. They say so
            // when they are asked again.
            long patience = Math.Min(_options.AttemptNanos, deadline - _reactor.NowNanos);
            if (await WaitForEpochAsync(new Epoch(reply.Revision), patience)) { return ControlStatus.StatusOk; }
            if (_reactor.NowNanos >= deadline) { return ControlStatus.StatusTimeout; }
        }
    }

    /// <summary>Returns an answer of the leader to a question that was sent after this call began. Only its revision
    /// counts. Every open asks that, so callers beyond <see cref="MaxAcquiring"/> share the next question.</summary>
    public async ReactorTask<ControlReply> AskRevisionAsync(long deadline)
    {
        long number = _questions + 1;
        if (!await WaitAsync(it => it._asking < MaxAcquiring || it._answer.Number >= number, deadline) && IsConnected)
        {
            return ControlCodec.Reply(ControlStatus.StatusTimeout, TimeoutText());
        }
        if (_answer.Number >= number) { return _answer.Reply; }
        (number, _asking) = (++_questions, _asking + 1);
        ControlReply reply = await RepeatAsync(new ControlRequest { ClusterFlags = new() }, deadline);
        if (reply.Status is ControlStatus.StatusOk && number > _answer.Number) { _answer = (number, reply); }
        if (_asking-- >= MaxAcquiring) { WakeAsync().Forget(); }
        return reply;
    }

    /// <summary>Reason of the monitors for not serving the map; empty = they did not refuse.</summary>
    public string WhyNoMap { get; private set; } = "";

    private string TimeoutText() =>
        IsConnected || !_mons.HasReasons ? "the monitors did not answer in time" : NoConnectionText();

    /// <summary>Returns the explanation for a user who could not reach the cluster.</summary>
    public string NoConnectionText() => _mons.Describe()
        + (_options.Names is { Unknown: { Length: > 0 } unknown } ? $"; {unknown}" : "")
        + (IsMapReady || Refusal.Length > 0 ? "" : _options.Keys?.NoMonitorAdvice);

    void IControlChannelOwner.OnChannelUp(ControlChannel channel)
    {
        if (channel.PeerHello.Identity is { Role: not PeerRole.Mon })
        {
            channel.Close(Errno.Protocol); // the key of an OSD does not make a monitor
            return;
        }
        _mons.OnUp(channel.Address);
        RefusedSinceNanos = null;
        if (channel == _home)
        {
            _failures = 0;
            if (_options.Watch) { WatchAsync(channel).Forget(); }
        }
        WakeWaiters();
    }

    void IControlChannelOwner.OnChannelClosed(ControlChannel channel, Errno reason, string detail)
    {
        if (_started) { NoteClosed(channel, reason, detail.Length > 0 ? detail : ErrnoText.Of(reason)); }
        if (channel == _leader) { _leader = null; }
        if (channel != _home) { return; }
        _home = null;
        if (!_started) { return; }
        long delay = BackOff.After(_failures, _options.RetryFirstNanos, _options.RetryLastNanos);
        _failures++;
        _options.Names?.LookUpAgain();
        WakeWaiters();
        if (!_started) { return; } // a waiter has stopped this client
        _reactor.Arm(_retry, _reactor.NowNanos + (delay / 2) + _prng.Between(0, delay / 2));
    }

    private void NoteClosed(ControlChannel channel, Errno reason, string why)
    {
        switch (reason)
        {
            // this client closed the connection, and knows the better reason
            case Errno.ShutDown or Errno.Stale or Errno.Again:
                break;
            case Errno.NotPermitted:
                if (why == KeyRules.NoKeyHere) { _options.Keys?.OnNoKeyThere(); } else { _options.Keys?.OnRefused(); }
                // With another key than before, the monitor may be of another mind.
                bool isNew = why == KeyRules.NoKeyHere && _options.Role is PeerRole.Osd;
                bool isOver = isNew || why == ClientKeys.NotSigned || channel.IsOutdated;
                if (isOver) { _mons.OnUnreachable(channel.Address, why); }
                else { _mons.OnRefused(channel.Address, why + AdviceForStranger(why) + _options.Keys?.Blame); }
                if (!isOver && !IsConnected) { RefusedSinceNanos ??= _reactor.NowNanos; }
                break;
            case Errno.Protocol when channel.PeerHello is { Role: PeerRole.Mon, Version: < Hello.CurrentVersion } older:
                _mons.OnOlder(channel.Address, older.Version, Hello.CurrentVersion);
                break;
            default:
                _mons.OnUnreachable(channel.Address, why);
                break;
        }
    }

    /// <summary>Tells a client how to get a key, if the refusal is about its key. Servers get theirs
    /// otherwise.</summary>
    private string AdviceForStranger(string why) =>
        _options.Keys is not null && why.Contains(" key ", StringComparison.Ordinal) && why != KeyRules.NoKeyHere
            ? $"; {RightsAdvice.NewKey}" : "";

    private Hello MakeHello() => new()
    {
        Role = _options.Role,
        NodeId = _options.NodeId,
        Cluster = _options.Cluster != Guid.Empty ? _options.Cluster : Map.Cluster?.Uuid ?? Guid.Empty,
        Instance = _options.Instance,
    };

    private void ConnectHome()
    {
        if (!_started || _home is not null) { return; }
        if (_options.Names is { } names) { _mons.Configure(names.Addresses); }
        if (_mons.Count == 0)
        {
            _options.Names?.LookUpAgain();
            _reactor.Arm(_retry, _reactor.NowNanos + _options.RetryFirstNanos);
            return;
        }
        NetAddress address = _mons.Pick(_nextMon, _failures);
        _nextMon = (_nextMon + 1) & int.MaxValue;
        _home = new ControlChannel(_reactor, _transport, address, MakeHello(), this);
        long patience = BackOff.After(_failures / _mons.Count, _options.ConnectNanos, _options.ConnectLastNanos);
        _reactor.Arm(_retry, _reactor.NowNanos + patience);
    }

    /// <summary>Connects, or gives up the connection that is being made.</summary>
    private void OnRetryTimer()
    {
        if (_home is { IsUp: false }) { _home.Close(Errno.TimedOut); } // its end arms the timer for the next one
        else { ConnectHome(); }
    }

    /// <summary>Connects again if this process has got another key since: its first one, or a new one.</summary>
    private void OnKeyTimer(long nowNanos)
    {
        _reactor.Arm(_keyTimer, nowNanos + KeyCheckNanos);
        if (_leader is { IsOutdated: true }) { _leader.Close(Errno.Stale); }
        if (_home is { IsUp: true, IsOutdated: true }) { _home.Close(Errno.Stale); }
    }

    private void FollowRedirect(ControlChannel from, ControlReply reply)
    {
        if (from == _leader)
        {
            from.Close(Errno.Stale); // this monitor led once
            _leader = null;
        }
        if (!NetAddress.TryParse(reply.LeaderAddress, 0, out NetAddress? address) || address == from.Address)
        {
            return;
        }
        if (_home is { IsUp: true } && _home.Address == address) { return; }
        if (_leader is { IsUp: false } && _leader.Address != address)
        {
            ControlChannel dead = _leader; // the connection may take long to notice that
            _leader = null;
            dead.Close(Errno.Stale);
        }
        _leader ??= new ControlChannel(_reactor, _transport, address, MakeHello(), this);
    }

    private ReactorDelay PauseAsync(long deadline) =>
        _reactor.Delay(Math.Max(0, PauseEnd(deadline) - _reactor.NowNanos));

    private long PauseEnd(long deadline) => Math.Min(deadline,
        _reactor.NowNanos + (20 * Units.NanosPerMilli) + _prng.Between(0, 30 * Units.NanosPerMilli));

    /// <summary>Takes the current monitors from the map.</summary>
    private void LearnMons()
    {
        if (Map.Cluster is not { Mons.Count: > 0 } cluster) { return; }
        _mons.Follow(cluster.Mons);
        _options.Names?.Note(cluster);
    }

    private sealed class RetryTimer(MonClient client) : TimerEntry
    {
        public override void OnTimer(long nowNanos) => client.OnRetryTimer();
    }
}
