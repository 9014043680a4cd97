using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Raft.Host.Records;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Log;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>The PG's own state on disk. It is stored before the log drops the entries that made it, in as many batches
/// as needed. <see cref="PgSessions"/> explains why a crash between two batches does no harm.</summary>
internal sealed partial class PgReplica : ILogListener
{
    private Dictionary<ObjectId, (int Count, long MostRoom)>? _lateFailures;

    /// <summary>Maximum number of releases that one stored state serves. A restart applies again what came after the
    /// state, so it must not fall far behind.</summary>
    private const int ReleasesPerStore = 8;

    private readonly KvBatch _batch = new();

    /// <summary>Index up to which the log wants to drop entries.</summary>
    private ulong _releaseWanted;

    /// <summary>True if the replica was removed. A state written now would be mistaken for that of a later replica with
    /// the same number.</summary>
    private bool _isRemoved;

    /// <summary>The last store: the log sequence that makes it durable (0 = it is), and the index up to which the log
    /// may then drop entries.</summary>
    private ulong _storeSequence;
    private ulong _storeReleases;

    /// <summary>The last store: the index that it has applied, and the releases that it has served.</summary>
    private ulong _storeApplied;
    private int _storeUses;

    /// <summary>Reads the state back; call before the group is opened.</summary>
    /// <returns>False if a record is damaged beyond the checksums: a bug or a newer version.</returns>
    public bool TryLoadState(KvStore kv)
    {
        Span<byte> key = stackalloc byte[PgKeys.StateBytes];
        PgKeys.State(Id, key);
        // Without a record no entry was ever released. Sessions may be there already.
        if (kv.TryGet(key, out ReadOnlySpan<byte> stored) && !_sessions.TryLoad(stored)) { return false; }
        if (!ForkRecord.TryLoad(kv, Id, out ForkRecord fork)) { return false; }
        Splits.Load(fork);
        Scrub.Load(kv);
        key[PgKeys.PrefixBytes] = (byte)'r';
        KvScan scan = kv.Scan(key);
        while (scan.Next())
        {
            if (!_sessions.Refused.TryLoad(scan.Value)) { return false; }
        }
        key[PgKeys.PrefixBytes] = (byte)'i';
        scan = kv.Scan(key);
        while (scan.Next())
        {
            if (!ImageSession.TryLoad(scan.Value, out ImageSession session)) { return false; }
            _sessions.LoadImage(session);
        }
        return true;
    }

    public void OnReleaseWanted(LogIndex upTo)
    {
        _releaseWanted = Math.Max(_releaseWanted, Math.Min(upTo.Value, Splits.Storable));
        StoreState();
    }

    /// <summary>Starts to store the state if that is wanted and no store is running. If the log has no room, the next
    /// iteration continues.</summary>
    private void StoreState()
    {
        if (_isRemoved || _storeSequence != 0 || Group is null || _releaseWanted <= _storeReleases) { return; }
        AdvanceOverOthers(Math.Min(Group.Applied.Value, Splits.Storable) + 1);
        Invariant.Require(_releaseWanted <= _sessions.Applied);
        ForgetWhatTheLogDropped();
        bool isCovered = _releaseWanted <= _storeApplied || Sabotage.Is(SabotageKind.ReleasedBeyondStoredState);
        if (isCovered && _storeUses < ReleasesPerStore)
        {
            Reached.Mark("osd: a stored state serves a further release");
            (_storeReleases, _storeUses) = (_releaseWanted, _storeUses + 1);
            Group.ReleaseLog(new LogIndex(_storeReleases));
            return;
        }
        if (StoreAll(this, cleaning: true, out ulong sequence) != Errno.None)
        {
            _shard.PumpLater(this);
            return;
        }
        _storeSequence = sequence;
        (_storeReleases, _storeApplied, _storeUses) = (_releaseWanted, _sessions.Applied, 1);
    }

    /// <summary>Writes everything that is not stored yet to the log, or as much of it as fits.</summary>
    /// <param name="cleaning">True if the cleaner waits for the store, which may then use the room reserved for
    /// cleaning.</param>
    private Errno StoreAll(ILogListener? listener, bool cleaning, out ulong sequence)
    {
        sequence = 0;
        bool isLast = false;
        while (!isLast)
        {
            _batch.Clear();
            isLast = _sessions.AddTo(_batch, Id);
            Errno status = _shard.Kv.Commit(_batch, isLast ? listener : null, out sequence, cleaning);
            if (status != Errno.None) { return status; }
            _sessions.OnStored();
        }
        return Errno.None;
    }

    /// <summary>Forgets facts about entries that the log has dropped. Released entries may come back after a crash,
    /// until the log has recorded the group's new base. That record is in the log before the state that is stored next.
    /// A forgotten entry is therefore never met again.</summary>
    private void ForgetWhatTheLogDropped()
    {
        if (!_shard.SharedLog.TryGetGroup(Id, out LogGroupInfo info)) { return; }
        _sessions.Refused.ForgetUpTo(info.BaseIndex);
        // The lost ranges that a state transfer brings would cover a forgotten object again.
        if (!Group!.IsRecovering) { _shard.Objects.ForgetBelow(Id, info.BaseIndex + 1); }
    }

    public void OnLogDurable(ulong sequence)
    {
        if (_isRemoved || _storeSequence == 0 || sequence < _storeSequence) { return; }
        _storeSequence = 0;
        Group?.ReleaseLog(new LogIndex(_storeReleases));
        if (_releaseWanted > _storeReleases) { StoreState(); }
    }

    /// <summary>Does nothing: the shard is notified of the failure, too, and stops.</summary>
    public void OnLogFailed(Errno status) { }

    /// <summary>Follower: true while a state transfer is running on some connection.</summary>
    public bool IsTakingOver { get; set; }

    /// <summary>Follower in a state transfer: true if its state was complete before the first attempt. A
    /// restart forgets that.</summary>
    public bool WasWhole { get; set; }

    /// <summary>The first and the latest time in a row at which an outdated replica did not answer for a bad block.
    /// </summary>
    public (long FirstNanos, long LastNanos)? OutdatedSilence { get; set; }

    /// <summary>Follower in a state transfer: how often an object's history ran out of room after the leader had
    /// stopped waiting, and the most bytes that these copies began with. Each attempt adds at most four objects.
    /// </summary>
    public Dictionary<ObjectId, (int Count, long MostRoom)> LateFailures => _lateFailures ??= [];

    /// <summary>Follower: the sessions received so far, at the state transfer's index.</summary>
    public PgSessions Received { get; } = new();

    /// <summary>Follower: ends a state transfer when all objects are here and durable. Makes the received sessions
    /// durable, and restarts the log after <paramref name="from"/>.</summary>
    /// <returns>None, or the log's error if it has no room now.</returns>
    public Errno FinishStateTransfer(RaftSnapshotMetadata from)
    {
        if (Received.Images.Exists(static session => session.WithdrawnAt != 0) && !_shard.Format.TryKeepWithdrawals())
        {
            return Errno.Again;
        }
        _sessions.TakeOver(Received, from.Index.Value);
        Splits.OnSessionsReplaced();
        Errno status = StoreAll(listener: null, cleaning: false, out _);
        if (status != Errno.None) { return status; }
        // The state and the new base go into the same log, the state first. Either both are durable, or only the state
        // is and the state transfer is still marked as open.
        status = Group!.InstallBase(from);
        if (status != Errno.None) { return status; } // the caller tries again
        Received.Clear();
        (WasWhole, _lateFailures) = (false, null);
        (_releaseWanted, _storeReleases, _storeApplied) = (0, 0, 0); // these belong to the previous log
        return Errno.None;
    }
}
