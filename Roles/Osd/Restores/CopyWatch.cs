using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Raft.Host.Wire;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Osd.Restores;

/// <summary>
/// Keeps a shard on an old copy of its device from voting (docs/design/failures.md, "Restored devices"). Each
/// connection to a peer begins with both sides' words: the position of the other that each remembers.
/// <code>
///   the peer's word    this OSD                                  result
///   passes             any                                       the link opens if the own word passes, too
///   is foreign         has not served without that peer          this device is a copy
///   is foreign         has, and the monitors confirm it          the peer's replicas have diverged
/// </code>
/// Replicas that were opened from the device wait for their witnesses: see <see cref="MayTakePart"/>.
/// </summary>
internal sealed class CopyWatch : ILinkGate
{
    /// <summary>Time for which a replica waits for the other voters once the monitors have confirmed it. Only then is
    /// the OSD sure to listen, and to have its address in the map.</summary>
    private const long PatienceNanos = 700 * Units.NanosPerMilli;

    /// <summary>Time between checks while replicas wait.</summary>
    private const long CheckNanos = 100 * Units.NanosPerMilli;

    /// <summary>Time after the start for which a replica waits for the monitors, which may have to elect a
    /// leader.</summary>
    private const long MonitorsNanos = 2 * Units.NanosPerSecond;

    /// <summary>Time after which waiting replicas are worth a line in the log.</summary>
    private const long ComplainNanos = 5 * Units.NanosPerSecond;

    private readonly PgShard _shard;
    private readonly Log _log;
    private readonly PeerPositions _remembered;
    private readonly OrderedTable<PeerShard, Peer> _peers = new();
    private readonly List<RaftGroup> _held = [];
    private readonly CallbackTimer _checkTimer;
    private long _confirmedAt = long.MinValue;
    private long? _patientUntil;
    private long _startedAt;
    private bool _hasComplained;
    private bool _hasServed;
    private bool _hasReleased;
    private bool _hasFoundCopy;

    public CopyWatch(PgShard shard, Log log, Action<Errno> onFailed)
    {
        (_shard, _log) = (shard, log);
        Aside = new AsideReplicas(shard, log);
        Own = new OwnPosition(shard, Aside, onFailed);
        _remembered = new PeerPositions(shard);
        _checkTimer = new CallbackTimer(_ => CheckWitnesses());
    }

    public AsideReplicas Aside { get; }
    public OwnPosition Own { get; }

    /// <summary>Tells all shards of the OSD that the device is a copy, and the line to begin; set by the OSD.</summary>
    public Action<uint>? OnCopyFound { get; set; }

    /// <summary>True while a peer's foreign word waits for the monitors.</summary>
    public bool HasDispute => _peers.Values.Exists(static peer => peer.Verdict is WordVerdict.Disputed);

    /// <summary>True if a PG with other voters, or a pair, has a leader.</summary>
    public bool HasWorkingPg => _shard.Pgs.Exists(static pg =>
        pg.Group is ({ Members.Voters.Length: > 1 } or { Pair: not null }) and { } group
        && (group.IsLeader || !group.LeaderHint.IsNone));

    /// <summary>True once the monitors have confirmed this run, or confirmed peers have confirmed all its replicas.
    /// Until then the shard's words may be as old as the peers' devices, and passing them proves nothing. Nor does it
    /// in a run that has found the device to be a copy.</summary>
    public bool IsConfirmed => !_hasFoundCopy && (_patientUntil is not null || (_hasReleased && _held.Count == 0));

    /// <summary>True if the operator has given this OSD up.</summary>
    public bool IsRemoved => !_shard.Map.TryGetOsd(_shard.Identity.Id, out _);

    private RaftHost Host => _shard.Host;

    /// <summary>Begins to wait for the witnesses. Call it when all replicas are open.</summary>
    public void Start()
    {
        _remembered.ForgetRemoved();
        foreach (PeerShard peer in _remembered.OtherShards()) { _ = Host.LinkIfKnown(peer); } // each word has a link
        _startedAt = _shard.Reactor.NowNanos;
        foreach (PgReplica pg in _shard.Pgs) { _held.Add(pg.Group!); }
        CheckWitnesses();
    }

    public void Stop() => _shard.Reactor.Disarm(_checkTimer);

    /// <summary>Called when the monitors have answered, and their word has passed.</summary>
    public void OnConfirmed()
    {
        _confirmedAt = _shard.Reactor.NowNanos;
        _patientUntil ??= (Sabotage.Is(SabotageKind.PatienceFromStart) ? _startedAt : _confirmedAt) + PatienceNanos;
        Release();
    }

    /// <summary>Called when a PG of any shard has had a leader in this run. Notes the peers that have not confirmed the
    /// run: their word comes late, also after a restart.</summary>
    public void OnServed()
    {
        if (_hasServed || Sabotage.Is(SabotageKind.ServiceForgotten)) { return; }
        _hasServed = true;
        foreach (PeerLink link in Host.Links)
        {
            if (_peers.GetValueOrDefault(link.End) is not { HasConfirmed: true } && !_remembered.Of(link.End).IsNone)
            {
                _remembered.SetLeftBehind(link.End, true);
            }
        }
    }

    /// <summary>True if each other voter of a group has passed this shard's word, or is down and out. Until then the
    /// group may have gone on from old copies, and this replica may be the newest.</summary>
    public bool IsVouchedFor(RaftGroup group)
    {
        if (IsRemoved) { return true; } // its peers refuse it
        foreach (NodeId id in group.Members.All)
        {
            if (group.Members.IsVoter(id) && group.FindLink(id) is { IsUp: false } link && MustHear(link)
                && _shard.Map.TryGetOsd(new OsdId(id.Value), out OsdInfo? osd) && (osd.Up || osd.In))
            {
                return Sabotage.Is(SabotageKind.DeletedBeforeAsking);
            }
        }
        return true;
    }

    /// <summary>True if another voter of a group is down, restored or emptied, so that its PG may have lost more than
    /// this replica lacks.</summary>
    public bool IsInDoubt(RaftGroup group)
    {
        if (IsRemoved || Sabotage.Is(SabotageKind.StaleReplicaDeleted)) { return false; }
        foreach (NodeId id in group.Members.All)
        {
            if (!IsSound(group, id) && id != _shard.Self && group.Members.IsVoter(id)) { return true; }
        }
        return false;
    }

    /// <summary>True if another voter of a group has passed this shard's word, and has lost nothing.</summary>
    public bool HasSoundVoter(RaftGroup group) =>
        Array.Exists(group.Members.Voters, id => group.FindLink(id) is { IsUp: true } && IsSound(group, id));

    private bool IsSound(RaftGroup group, NodeId id) =>
        _shard.Map.TryGetOsd(new OsdId(id.Value), out OsdInfo? osd) && osd.Up && !osd.IsRestored
        && _peers.GetValueOrDefault(group.ShardOf(id)) is not { HasNewLine: true };

    /// <summary>Called when any shard has found that the device is a copy.</summary>
    /// <param name="line">The line to begin.</param>
    public void OnCopy(uint line)
    {
        if (!Own.Leave(line)) { return; }
        _hasFoundCopy = true;
        Reached.Mark("osd: device is an old copy");
        _log.Error(
            $"shard {_shard.Layout.Shard}: the device is an old copy, the cluster remembers more of it; its replicas "
                + $"take no part until they are backfilled, or 'fastblock pg recover' continues from them");
    }

    /// <summary>Tells the peers the position, and goes on with open disputes. Called with each report.</summary>
    public void Tend()
    {
        _ = Aside.TrySave();
        _remembered.Save();
        foreach (Peer peer in _peers.Values) { Answer(peer); }
        CheckWitnesses();
        if (_held.Count == 0 || _hasComplained || _shard.Reactor.NowNanos < _startedAt + ComplainNanos) { return; }
        _hasComplained = true;
        _log.Warn(
            $"{_held.Count} replicas wait for the monitors, or for all other OSDs of their PGs: only these can tell "
                + $"that the device is no old copy, and OSDs that have restarted wait for the monitors, too");
    }

    public void OnConnected(PeerShard peer)
    {
        PeerLink link = Host.Link(peer);
        if (!_peers.TryGetValue(peer, out Peer? state)) { _peers.Add(peer, state = new Peer(link)); }
        (state.Word, state.Verdict, state.Judged) = (null, WordVerdict.None, WordVerdict.None);
        state.IsConfirmed = false;
        Send(state);
    }

    public bool OnPosition(PeerShard peer, ReadOnlySpan<byte> body)
    {
        if (!PositionFrame.TryRead(body, out PositionFrame frame)) { return false; }
        Peer state = _peers.GetValueOrDefault(peer)!;
        if (frame.Verdict is WordVerdict.Passed)
        {
            state.HasNewLine |= _remembered.Of(peer) is { IsNone: false } before && frame.Own.Line > before.Line;
            _remembered.Remember(peer, frame.Own);
        }
        state.IsConfirmed = frame.IsConfirmed;
        if (state.Link.IsUp)
        {
            state.HasVouched |= frame.IsConfirmed;
            return true;
        }
        if (state.Word != frame.Word) { state.HeardAt = _shard.Reactor.NowNanos; }
        (state.Word, state.Judged) = (frame.Word, frame.Verdict);
        Answer(state);
        return true;
    }

    public void OnPromised(ulong batch, bool hasVote)
    {
        Own.Batch = Sabotage.Is(SabotageKind.PositionToldEarly) ? _shard.SharedLog.LastSequence + 1 : batch;
        if (!hasVote) { return; }
        // At once: a forgotten vote gives a term two leaders, whose entries cannot be told apart.
        foreach (Peer peer in _peers.Values) { Tell(peer); }
    }

    /// <summary>True if this shard has a word on the peer.</summary>
    private bool MustHear(PeerLink link) => !_remembered.Of(link.End).IsNone;

    private void CheckWitnesses()
    {
        foreach (PeerLink link in Host.Links)
        {
            // The peer's groups may have removed this OSD. It must hear the word all the same.
            if (link is { Users: > 0, IsConnected: false } && (_held.Count > 0 || MustHear(link))) { link.Knock(); }
        }
        Release();
        if (_held.Count > 0) { _shard.Reactor.Arm(_checkTimer, _shard.Reactor.NowNanos + CheckNanos); }
    }

    /// <summary>Takes the next step with a peer.</summary>
    private void Answer(Peer peer)
    {
        if (peer.Link.IsUp)
        {
            Tell(peer);
            return;
        }
        if (!peer.Link.IsConnected) { (peer.Word, peer.Verdict, peer.Judged) = (null, default, default); }
        if (peer.Word is not { } word) { return; }
        bool hasGivenWay = peer.Judged is WordVerdict.Overruled && TryGiveWay(peer);
        WordVerdict before = peer.Verdict;
        peer.Verdict = Judge(peer, word);
        if (hasGivenWay || peer.Verdict != before) { Send(peer); }
        if (peer is { Verdict: WordVerdict.Passed, Judged: WordVerdict.Passed, Link.IsConnected: true }) { Open(peer); }
    }

    private WordVerdict Judge(Peer peer, LogPosition word)
    {
        if (!OwnPosition.IsForeign(Own.Runs, word, peer.Told.Batch)) { return WordVerdict.Passed; }
        if (peer.Verdict is WordVerdict.Overruled) { return WordVerdict.Overruled; }
        if (Own.IsLeaving) { return WordVerdict.Disputed; }
        if (!HasWorkingPg && !_remembered.IsLeftBehind(peer.Link.End))
        {
            OnCopyFound?.Invoke(word.Line + 1);
            return WordVerdict.Disputed;
        }
        // A machine that was reverted with its memory believes in its leaders for one more election time.
        if (_confirmedAt < peer.HeardAt + (2 * Host.ElectionTimeoutNanos)) { return WordVerdict.Disputed; }
        Reached.Mark("osd: a peer's word is overruled");
        _log.Error(
            $"osd.{peer.Link.Id.Value} remembers more of this device, which is an old copy; the monitors do not, and "
                + $"the PGs have gone on: that OSD keeps its replicas of them aside");
        return WordVerdict.Overruled;
    }

    /// <summary>Sets the replicas aside that this shard shares with a peer that has overruled its word. Then forgets
    /// the word: after a crash before that, the dispute begins again.</summary>
    /// <returns>False if the log has no room now.</returns>
    private bool TryGiveWay(Peer peer)
    {
        SortedSet<PeerShard> unshared = [], ofOthers = [];
        foreach (PgReplica pg in _shard.Pgs)
        {
            bool isShared = pg.Group!.Members.IsMember(peer.Link.Id) && pg.Group.FindLink(peer.Link.Id) == peer.Link;
            if (isShared && !Sabotage.Is(SabotageKind.OverruledReplicaVotes)) { Aside.SetDiverged(pg); }
            foreach (NodeId id in pg.Group.Members.All)
            {
                _ = (isShared ? unshared : ofOthers).Add(pg.Group.ShardOf(id));
            }
        }
        if (!Aside.TrySave()) { return false; }
        _remembered.Remember(peer.Link.End, default);
        peer.Judged = WordVerdict.Disputed;
        // Words that guard no replica any more. Overruled later, they would hit those that the operator has chosen.
        // Some are on former peers, whose PGs have moved away and may come back.
        foreach (PeerLink link in Host.Links)
        {
            if (!_remembered.Of(link.End).IsNone) { _ = unshared.Add(link.End); }
        }
        unshared.ExceptWith(ofOthers);
        foreach (PeerShard other in unshared)
        {
            if (other == peer.Link.End || Host.FindLink(other) is { IsUp: true }) { continue; }
            _remembered.Remember(other, default);
            if (_peers.TryGetValue(other, out Peer? state)) { Send(state); }
        }
        return true;
    }

    private void Tell(Peer peer)
    {
        bool awaitsConfirmation = IsConfirmed && !peer.WasToldConfirmed && !peer.IsConfirmed;
        if (peer.Verdict is WordVerdict.Passed && (peer.Told != Own.Now || awaitsConfirmation)) { Send(peer); }
    }

    private void Send(Peer peer)
    {
        if (!peer.Link.IsConnected) { return; }
        bool tells = peer.Verdict is WordVerdict.Passed;
        if (tells) { peer.Told = Own.Now; }
        Span<byte> body = stackalloc byte[PositionFrame.SizeBytes];
        peer.WasToldConfirmed = IsConfirmed;
        LogPosition word = _remembered.Of(peer.Link.End);
        new PositionFrame(peer.Verdict, word, tells ? peer.Told : default, IsConfirmed).Write(body);
        peer.Link.SendPosition(body);
    }

    private void Open(Peer peer)
    {
        peer.HasConfirmed = true;
        peer.HasVouched |= peer.IsConfirmed;
        _remembered.SetLeftBehind(peer.Link.End, false);
        peer.Link.Open();
        Release();
    }

    private void Release()
    {
        if (_held.Count == 0) { return; }
        _ = _held.RemoveAll(group =>
        {
            if (group.IsSuspended || Host.FindGroup(group.Id) != group) { return true; }
            if (!MayTakePart(group)) { return false; }
            group.BecomeDurable();
            _hasReleased = true;
            return true;
        });
    }

    /// <summary>True if the monitors and all other voters have confirmed this shard. After a short time either is
    /// enough, unless a voter that is connected has not agreed. Without the monitors, each of those voters must be
    /// confirmed itself, and there must be one: copies from one moment agree with each other.</summary>
    private bool MayTakePart(RaftGroup group)
    {
        if (Sabotage.Is(SabotageKind.VotesBeforeAsking)) { return true; }
        bool byVoters = group.Members != RaftMembers.Unknown;
        int witnesses = 0;
        int vouchers = 0;
        // The learner of a single voter may have become a voter since this copy was made.
        bool needsLearners = group.Members.Voters.Length == 1;
        foreach (NodeId id in group.Members.All)
        {
            if (id == _shard.Self || !(needsLearners || group.Members.IsVoter(id))) { continue; }
            Peer? peer = _peers.GetValueOrDefault(group.ShardOf(id));
            witnesses++;
            // A peer that was restored or emptied has forgotten its words.
            if (peer is { HasVouched: true, HasNewLine: false }) { vouchers++; }
            if (peer is { HasConfirmed: true }) { continue; }
            if (peer is { Word: not null, Link.IsConnected: true }) { return false; }
            byVoters = false;
        }
        long now = _shard.Reactor.NowNanos;
        if (_patientUntil is { } until) { return byVoters || now >= until; }
        bool isVouchedFor = (witnesses > 0 && vouchers == witnesses) || Sabotage.Is(SabotageKind.CopiesConfirmCopies);
        return byVoters && isVouchedFor && now >= _startedAt + MonitorsNanos;
    }

    /// <summary>The exchange with one peer.</summary>
    private sealed class Peer(PeerLink link)
    {
        public PeerLink Link { get; } = link;

        /// <summary>The peer's word on this connection; null = it has not arrived.</summary>
        public LogPosition? Word { get; set; }

        /// <summary>Time at which the word arrived.</summary>
        public long HeardAt { get; set; }

        /// <summary>This shard's judgement of the peer's word.</summary>
        public WordVerdict Verdict { get; set; }

        /// <summary>The peer's judgement of this shard's word.</summary>
        public WordVerdict Judged { get; set; }

        /// <summary>Newest position that the peer was told by this process. A reverted memory lacks later ones,
        /// however far its log has come since.</summary>
        public LogPosition Told { get; set; }

        /// <summary>True if the link has been open since the start.</summary>
        public bool HasConfirmed { get; set; }

        /// <summary>The peer's <see cref="CopyWatch.IsConfirmed"/>, by its last frame on this connection.</summary>
        public bool IsConfirmed { get; set; }

        /// <summary>True if the link has been open since the start while the peer was confirmed itself.</summary>
        public bool HasVouched { get; set; }

        /// <summary>This shard's <see cref="CopyWatch.IsConfirmed"/> in the last frame to the peer.</summary>
        public bool WasToldConfirmed { get; set; }

        /// <summary>True if this process has found that the peer's device was restored or emptied.</summary>
        public bool HasNewLine { get; set; }
    }
}
