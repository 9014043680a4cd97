using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft;
using Fastblock.Roles.Osd.Pg.Snapshots;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Move;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Repair;

// A block that does not match its checksum, or that the device cannot read, is noted here. It may be found by a
// client's read, a merge, a state transfer, a move home, another replica's question or a scrub. One task goes through
// the list:
//
//   read it again, alone -> done if it is good now (overwritten, discarded)
//   checksum page lost   -> the checksums from another replica, a new page (TableRepair)
//   place page lost      -> fresh pages for its blocks, which are then damaged blocks at home
//   table still cached   -> a fold writes it to another page (TableRepair)
//   in the history       -> rows and blocks from another replica, in fresh pages (HistoryPull)
//   in the log           -> the object moves home as it is; the log is never written over
//   at home              -> the contents from another replica (BlockRepair.Fetch.cs), rewritten in place, read again
//
// A block that no replica has stays in the list and is retried from time to time: another replica may come back, or the
// block may be overwritten. So does a block that the device does not keep, although other replicas have it. No client
// waits for a repair: its answer comes directly from another replica.

/// <summary>The known damaged blocks of a shard, and their repair in the background.</summary>
internal sealed partial class BlockRepair : IObjectDamageSink
{
    /// <summary>Maximum number of noted blocks. A scrub finds the others again once the list is shorter. Checksum pages
    /// may take as many entries again, since other replicas wait only for those that are noted.</summary>
    private const int MaxKnown = 4096;

    /// <summary>Rounds of one repair before another one has its turn.</summary>
    private const int MaxRounds = 64;

    /// <summary>Maximum number of rewrites: a medium that does not keep what is written
    /// to it is beyond repair.</summary>
    private const int MaxRewrites = 3;

    private const long RetryNanos = Units.NanosPerSecond;
    private const long HopelessRetryNanos = 60 * Units.NanosPerSecond;

    /// <summary>Longest wait for the repair of a checksum page while the other replicas answer. Its fold comes within
    /// a minute, but may need space that only a waiting backfill can free.</summary>
    private const long ChecksumWaitNanos = 90 * Units.NanosPerSecond;

    /// <summary>Outcome of a repair: the device does not keep what is written to the block.</summary>
    public const Errno NotKept = Errno.NoDevice;

    private sealed class State
    {
        public long NotedNanos { get; init; }
        public long DueNanos { get; set; }

        /// <summary>Time since which no attempt has lacked the answer of another replica.</summary>
        public long AnsweredNanos { get; set; }

        /// <summary>Time at which the last attempt ended.</summary>
        public long TriedNanos { get; set; }

        /// <summary>Pause before the next attempt. It doubles with each move of tables that does not help.</summary>
        public long PauseNanos { get; set; } = RetryNanos;

        public bool IsHopeless { get; set; }

        /// <summary>True if the block is not reported yet, since an entry of the log may replace it.</summary>
        public bool IsSuspect { get; set; }

        /// <summary>True if the device did not keep what was written to the block.</summary>
        public bool IsNotKept { get; set; }

        /// <summary>For a history: the blocks of which some kept contents were bad.</summary>
        public BlockSet KeptBlocks;

        /// <summary>For a history: the replica that a scrub has found to be right; null = none.</summary>
        public OsdId? Model { get; set; }

        /// <summary>For a history without a good copy: the snapshot that the log has named.</summary>
        public ulong NewestDamaged { get; set; }
    }

    private readonly PgShard _shard;
    private readonly Log _log;
    private readonly SortedDictionary<DamagedBlock, State> _known = [];
    private readonly WakeTimer _timer;
    private bool _running;
    private int _suspects;

    public BlockRepair(PgShard shard, Log log)
    {
        (_shard, _log) = (shard, log);
        _timer = new WakeTimer(this);
        Tables = new TableRepair(shard, log);
    }

    public TableRepair Tables { get; }

    /// <summary>Number of blocks known to be damaged and not repaired yet.</summary>
    public int Known => _known.Count - _suspects;

    /// <summary>Number of those blocks of which no replica has a good copy.</summary>
    public int Hopeless { get; private set; }

    /// <summary>Number of times since the start that a loss was noted without blaming the device.</summary>
    public long StoredLosses { get; private set; }

    /// <summary>Number of blocks since the start that were found stored as lost, even if an entry has replaced them.
    /// </summary>
    public long LostBlocksMet { get; private set; }

    /// <summary>Counts the known damage of one PG's replica.</summary>
    public (ulong Damaged, ulong Hopeless) CountOf(PgId pg)
    {
        (ulong damaged, ulong hopeless) = (0UL, 0UL);
        if (_known.Count == 0) { return (0, 0); }
        foreach ((DamagedBlock block, State state) in _known)
        {
            if (block.Pg != pg || state.IsSuspect) { continue; }
            damaged++;
            hopeless += state.IsHopeless ? 1UL : 0;
        }
        return (damaged, hopeless);
    }

    /// <summary>Notes a damaged block; repeated calls count once.</summary>
    public void Add(PgId pg, ObjectId obj, int block) => Add(new DamagedBlock(pg, obj, block), isSuspect: false);

    /// <summary>Notes a block that is stored as lost. It is repaired if no entry replaces it.</summary>
    public void AddLostBlock(PgId pg, ObjectId obj, int block)
    {
        int before = _suspects;
        Add(new DamagedBlock(pg, obj, block), isSuspect: true);
        LostBlocksMet += _suspects - before;
    }

    /// <summary>Notes what the read of one block has found bad.</summary>
    public void OnReadFailed(ObjectRead read)
    {
        if (read.KnowsHistory && !read.HasKeptBlocks) { OnBadRead(read, ObjectDamage.BadBlock, read.FirstBlock); }
        else if (read.HasStoredLoss) { AddLostHistory(read.Group, read.Object, read.FirstBlock); }
        else if (!read.HasLostBlocks) { AddHistory(read.Group, read.Object, read.FirstBlock); }
        if (read.KnowsHistory && !read.KnowsCrcs) { Add(read.Group, read.Object, DamagedBlock.Checksums); }
    }

    /// <summary>Notes what a read of one block for another replica has found bad.</summary>
    /// <returns>The status to answer. Busy = the block may be good, so the asker must not give it up yet.</returns>
    public Errno OnPeerReadFailed(ObjectRead read, Errno status)
    {
        OnReadFailed(read);
        bool mayBeGood = !read.KnowsCrcs && ExpectsChecksums(read.Group, read.Object);
        return mayBeGood && !Sabotage.Is(SabotageKind.ChecksumsNotAwaited) ? Errno.Busy : status;
    }

    /// <summary>True if an object's checksum page is damaged, and its repair is worth waiting for. A repair that
    /// has had no turn at which it could fold always is.</summary>
    public bool ExpectsChecksums(PgId pg, ObjectId obj) =>
        _known.TryGetValue(new DamagedBlock(pg, obj, DamagedBlock.Checksums), out State? state)
        && (_shard.Reactor.NowNanos - state.AnsweredNanos < ChecksumWaitNanos
            || state.TriedNanos - state.AnsweredNanos < TableRepair.LastingNanos);

    /// <summary>True if an object's checksum page was found damaged so recently that the cause may still pass.
    /// </summary>
    public bool IsChecksumDamageNew(PgId pg, ObjectId obj) =>
        _known.TryGetValue(new DamagedBlock(pg, obj, DamagedBlock.Checksums), out State? state)
        && _shard.Reactor.NowNanos - state.NotedNanos < TableRepair.LastingNanos;

    /// <summary>Notes a history that could not map the blocks of a snapshot.</summary>
    public void OnMapFailed(PgId pg, ObjectId obj, ulong snapshot)
    {
        if (snapshot <= _shard.Objects.History.Of(new ObjectKey(pg, obj)).LostUpTo) { AddLostHistory(pg, obj); }
        else { AddHistory(pg, obj); }
    }

    /// <summary>Notes a damaged history.</summary>
    /// <param name="block">A block of which kept contents are bad; -1 = none is known.</param>
    /// <param name="model">The replica to copy, if this one differs from the majority.</param>
    public void AddHistory(PgId pg, ObjectId obj, int block = -1, OsdId? model = null)
    {
        DamagedBlock history = new(pg, obj, DamagedBlock.History);
        Add(history, isSuspect: false, isReported: model is not null);
        if (!_known.TryGetValue(history, out State? state)) { return; }
        if (block >= 0) { state.KeptBlocks.Add(block); }
        state.Model = model ?? state.Model;
    }

    /// <summary>Notes a history that is stored with a loss, which it may have from another replica. No read has failed,
    /// so the device is not blamed.</summary>
    /// <inheritdoc cref="AddHistory"/>
    public void AddLostHistory(PgId pg, ObjectId obj, int block = -1)
    {
        StoredLosses++;
        Add(new DamagedBlock(pg, obj, DamagedBlock.History), isSuspect: false, isReported: true);
        AddHistory(pg, obj, block);
    }

    public void OnDamage(PgId group, ObjectId obj, ObjectDamage damage, int block)
    {
        if (damage is ObjectDamage.BadHistory) { AddHistory(group, obj, block); }
        else { Add(group, obj, damage is ObjectDamage.BadCrcPage ? DamagedBlock.Checksums : Math.Max(0, block)); }
    }

    public void OnBadRead(ObjectRead read, ObjectDamage damage, int block)
    {
        (PgId pg, ObjectId obj) = (read.Group, read.Object);
        if (!read.KnowsCrcs) { Add(pg, obj, DamagedBlock.Checksums); }
        else if (read.HasStoredLoss) { AddLostBlock(pg, obj, block); }
        else { Add(new DamagedBlock(pg, obj, block), isSuspect: MayBeHalfMoved(pg, obj) || WasReplayedOver(read)); }
    }

    void IObjectDamageSink.OnStoredLoss(PgId group, ObjectId obj, ObjectDamage damage, int block)
    {
        if (damage is ObjectDamage.BadHistory) { AddLostHistory(group, obj, block); }
        else { AddLostBlock(group, obj, block); }
    }

    /// <summary>Tries a PG's blocks without a good copy again at once. They may have been written since.</summary>
    public void RetryHopeless(PgId pg)
    {
        if (Hopeless == 0) { return; }
        foreach ((DamagedBlock block, State state) in _known)
        {
            if (block.Pg == pg && state.IsHopeless) { state.DueNanos = _shard.Reactor.NowNanos; }
        }
        Wake(_shard.Reactor.NowNanos);
    }

    public void Stop() => _shard.Reactor.Disarm(_timer);

    private void Add(DamagedBlock damaged, bool isSuspect, bool isReported = false)
    {
        // known, and no replica has it
        bool isBlock = damaged.Block >= 0;
        if (isBlock && _shard.Objects.IsLost(damaged.Pg, damaged.Object, damaged.Block)) { return; }
        int limit = damaged.Block == DamagedBlock.Checksums ? 2 * MaxKnown : MaxKnown;
        if (_known.Count >= limit || _known.ContainsKey(damaged)) { return; }
        if (isSuspect) { _suspects++; } else if (!isReported) { Report(damaged); }
        // Repaired later: the caller has more to do, and often meets the same damage repeatedly.
        long now = _shard.Reactor.NowNanos;
        _known.Add(damaged, new State { NotedNanos = now, DueNanos = now, AnsweredNanos = now, IsSuspect = isSuspect });
        if (_known.Count == MaxKnown)
        {
            _log.Error($"{MaxKnown} damaged blocks are known: others are noted when some of these are repaired");
        }
        Wake(now);
    }

    private void Report(DamagedBlock damaged)
    {
        _shard.Counters.ReadErrors++;
        if (damaged.Block == DamagedBlock.Tables)
        {
            _log.Error($"{damaged}: the device does not keep them; they move from memory to another page");
            return;
        }
        if (_shard.Map.TryGetPool(damaged.Pg.Pool, out PoolInfo? pool) && pool.Replicas == 1)
        {
            _log.Error($"{damaged}: the device does not give back what was written there; the pool has one replica");
            return;
        }
        _log.Error(
            $"{damaged}: the device does not give back what was written there; it is taken from another replica");
    }

    /// <summary>True if a move home may have been overwriting blocks of the object at a crash. Their entries hide them
    /// only when they have been applied again.</summary>
    private bool MayBeHalfMoved(PgId id, ObjectId obj) =>
        _shard.TryGetPg(id, out PgReplica? pg) && pg.Group is { IsRecovering: false } group
        && group.Applied < pg.LastIndexAtStart && _shard.Objects.HasPendingWrites(id, obj);

    /// <summary>True if such entries may have been applied while the read was under way.</summary>
    public bool WasReplayedOver(ObjectRead read) => _shard.TryGetPg(read.Group, out PgReplica? pg)
        && read.Version < pg.LastIndexAtStart.Value && read.Version != _shard.Objects.VersionOf(pg.Id, read.Object);

    /// <summary>Reads a suspect again after the replay or the transfer, and reports it if it is still bad.</summary>
    /// <returns>None = it is good; anything else = its turn comes again.</returns>
    private async ReactorTask<Errno> ExamineAsync(DamagedBlock suspect, State state)
    {
        if (!_shard.TryGetPg(suspect.Pg, out PgReplica? pg) || pg.Group is not { } group) { return Errno.Canceled; }
        bool hasOlderTerms = group.TryGetTerm(group.Applied, out Term term) && term == group.Term;
        if (group.IsRecovering || MayBeHalfMoved(suspect.Pg, suspect.Object)) { return Errno.Again; }
        PooledBuffer? buffer = _shard.Reactor.Buffers.TryRent(Units.BlockBytes, BufferUse.ReadBack);
        if (buffer is null) { return Errno.NoBuffers; }
        AwaitedRead read = new(_shard.Objects);
        Errno found = await read.RunAsync(suspect.Pg, suspect.Object, suspect.Block, 1, buffer);
        buffer.Release();
        if (found is Errno.None) { return found; }
        // A new leader sends its half-moved blocks as lost. Their entries follow.
        if (read.HasStoredLoss && !hasOlderTerms) { return Errno.Again; }
        state.IsSuspect = false;
        _suspects--;
        if (read.HasStoredLoss) { StoredLosses++; } else { Report(suspect); }
        return Errno.Again;
    }

    private void Wake(long atNanos)
    {
        if (_running || (_timer.IsArmed && _timer.DueNanos <= atNanos)) { return; }
        _shard.Reactor.Arm(_timer, atNanos);
    }

    private async ReactorTask RunAsync()
    {
        _running = true;
        List<DamagedBlock> due = [];
        long nextNanos;
        while (TryListDue(due, out nextNanos))
        {
            foreach (DamagedBlock block in due)
            {
                State state = _known[block];
                Errno status = PassOn(block, state)
                    ?? (state.IsSuspect ? await ExamineAsync(block, state) : await RepairAsync(block));
                status = PassOn(block, state) ?? status; // a fork may have come meanwhile
                if (status is Errno.None or Errno.Canceled) { Forget(block, state); }
                else { Postpone(block, state, status); }
            }
        }
        _running = false;
        if (_known.Count > 0) { Wake(nextNanos); }
    }

    /// <summary>Lists the blocks of the next round. Each has one turn in it, so those that cannot be repaired do not
    /// keep the others waiting.</summary>
    /// <param name="nextNanos">Time at which the first of the other blocks is due.</param>
    /// <returns>False if no block is due.</returns>
    private bool TryListDue(List<DamagedBlock> due, out long nextNanos)
    {
        due.Clear();
        nextNanos = long.MaxValue;
        foreach ((DamagedBlock block, State state) in _known)
        {
            if (state.DueNanos <= _shard.Reactor.NowNanos) { due.Add(block); }
            else { nextNanos = Math.Min(nextNanos, state.DueNanos); }
        }
        return due.Count > 0;
    }

    /// <summary>Notes a block for the replica to which a split has given it.</summary>
    /// <returns>Null if the block has stayed; otherwise the outcome for its old name.</returns>
    private Errno? PassOn(DamagedBlock block, State state)
    {
        if (!_shard.TryGetPg(block.Pg, out PgReplica? pg) || !pg.Splits.HasGiven(block.Object)) { return null; }
        if (pg.Splits.IsForking) { return Errno.Again; }
        if (_shard.Pgs.Find(one => one.Id.Pool == pg.Id.Pool && one.Range.Covers(block.Object)) is { } heir)
        {
            DamagedBlock moved = block with { Pg = heir.Id };
            Add(moved, state.IsSuspect, isReported: true);
            if (_known.TryGetValue(moved, out State? its) && its.KeptBlocks.IsEmpty)
            {
                its.KeptBlocks = state.KeptBlocks;
            }
        }
        return Errno.Canceled;
    }

    private void Forget(DamagedBlock block, State state)
    {
        _ = _known.Remove(block);
        if (state.IsHopeless) { Hopeless--; }
        if (state.IsSuspect) { _suspects--; }
    }

    private void Postpone(DamagedBlock block, State state, Errno status)
    {
        bool hopeless = status is Errno.BadMessage;
        if (hopeless && !state.IsHopeless)
        {
            Reached.Mark("osd: block without a good copy");
            Hopeless++;
            _log.Error($"{block}: no replica has a good copy of it");
        }
        else if (!hopeless && state.IsHopeless) { Hopeless--; }
        state.IsHopeless = hopeless;
        if (hopeless && block.Object.IsMask && _shard.TryGetPg(block.Pg, out PgReplica? pg))
        {
            pg.Clones.DropLostMask(block.Object);
        }
        if (status is NotKept && !state.IsNotKept)
        {
            Reached.Mark("osd: device does not keep a block");
            state.IsNotKept = true;
            _log.Error($"{block}: the device does not keep what is written there; it is read from other replicas");
        }
        state.TriedNanos = _shard.Reactor.NowNanos;
        if (status is Errno.NotConnected) { state.AnsweredNanos = state.TriedNanos; }
        bool isSoon = !hopeless && status is not NotKept;
        state.DueNanos = _shard.Reactor.NowNanos + (isSoon ? state.PauseNanos : HopelessRetryNanos);
        if (block.Block == DamagedBlock.Tables && status is Errno.Io)
        {
            state.PauseNanos = Math.Min(2 * state.PauseNanos, HopelessRetryNanos);
        }
    }

    /// <returns>None = the block is all right now; Canceled = there is no such replica any more; BadMessage = no
    /// replica has a good copy; <see cref="NotKept"/>; anything else = not now.</returns>
    private async ReactorTask<Errno> RepairAsync(DamagedBlock damaged)
    {
        if (damaged.Block == DamagedBlock.Tables) { return await Tables.MoveAsync(damaged); }
        if (damaged.Block == DamagedBlock.History) { return await RepairHistoryAsync(damaged, _known[damaged]); }
        PooledBuffer? buffer = _shard.Reactor.Buffers.TryRent(Units.BlockBytes, BufferUse.ReadBack);
        if (buffer is null) { return Errno.NoBuffers; }
        AwaitedRead read = new(_shard.Objects);
        int rewrites = 0;
        Errno status = Errno.Again;
        for (int round = 0; round < MaxRounds && status is Errno.Again or Errno.Busy or Errno.Stale; round++)
        {
            if (status is Errno.Busy) { await _shard.Reactor.Delay(Units.NanosPerMilli); }
            if (!_shard.TryGetPg(damaged.Pg, out PgReplica? pg) || pg.Group is null) { status = Errno.Canceled; }
            // later: the replica is receiving its state
            else if (pg.Group.IsRecovering) { status = Errno.NotConnected; }
            else if (damaged.Block == DamagedBlock.Checksums)
            {
                status = await Tables.RepairChecksumsAsync(pg, damaged.Object, buffer);
            }
            else
            {
                BlockSource place = _shard.Objects.Locator.Locate(damaged.Pg, damaged.Object, damaged.Block);
                Errno found = await read.RunAsync(damaged.Pg, damaged.Object, damaged.Block, 1, buffer);
                if (found is Errno.None) { status = Errno.None; }
                else if (!read.KnowsCrcs) { status = await RepairPageAsync(pg, damaged.Object); }
                else if (!read.KnowsPlaces)
                {
                    status = await RepairPlacesAsync(pg, damaged, place, read.Crcs[0], buffer);
                }
                else if (place.Source is ObjectRead.Source.Log) { status = await MoveHomeAsync(place); }
                else if (rewrites == MaxRewrites) { status = NotKept; }
                else
                {
                    (status, bool isWritten) =
                        await RewriteAsync(pg, damaged, place, read.Crcs[0], found, buffer);
                    rewrites += isWritten ? 1 : 0;
                }
            }
        }
        buffer.Release();
        if (status is Errno.None && rewrites > 0)
        {
            Reached.Mark("osd: block repaired");
            _shard.OnRepaired(damaged.Pg, blocks: 1);
            _log.Info($"{damaged}: repaired");
        }
        return status;
    }

    private async ReactorTask<Errno> RepairHistoryAsync(DamagedBlock history, State state)
    {
        if (!_shard.TryGetPg(history.Pg, out PgReplica? pg) || pg.Group is null) { return Errno.Canceled; }
        if (pg.Group.IsRecovering) { return Errno.NotConnected; }
        if (pg.Sessions.Find(history.Object.Image) is null && pg.Group.Applied >= pg.LastIndexAtStart)
        {
            return Errno.Canceled;
        }
        if (state.Model is { } named && !PeersOf(pg).Contains(named)) { state.Model = null; }
        (BlockSet blocks, OsdId? model) = (state.KeptBlocks, state.Model);
        // Only stored rows can be taken back.
        if (model is not null) { _ = await _shard.Mover.TidyAsync(pg.Id, history.Object, MoveKind.Fold); }
        HistoryPull pull = new(_shard, pg, history.Object);
        Errno status = await pull.RepairAsync(blocks, model);
        if (status is Errno.BadMessage && pull.NewestDamaged != state.NewestDamaged)
        {
            state.NewestDamaged = pull.NewestDamaged;
            _log.Error($"{history}: the newest one that needs lost data has the id {pull.NewestDamaged}");
        }
        if (status is Errno.None)
        {
            Reached.Mark("osd: history repaired");
            if (model is null) { _shard.OnRepaired(pg.Id, blocks: 1); }
            else { _shard.OnRepaired(pg.Id, differences: 1); }
            state.Model = null;
            _log.Info($"{history}: repaired");
        }
        if (status is not (Errno.None or Errno.NotFound)) { return status; }
        return state.Model is null && ((Span<ulong>)blocks).SequenceEqual(state.KeptBlocks) ? Errno.None : Errno.Again;
    }

    private async ReactorTask<Errno> MoveHomeAsync(BlockSource place)
    {
        Reached.Mark("osd: damaged block brought home for repair");
        Errno status = await _shard.Mover.MoveHomeAsync([new LogRange(new LogLocation(place.Address), 1)]);
        return status is Errno.None ? Errno.Again : status is Errno.Busy ? status : Errno.NoSpace;
    }

    /// <returns>Again = check the block again, which may have been written.</returns>
    private async ReactorTask<(Errno Status, bool IsWritten)> RewriteAsync(
        PgReplica pg, DamagedBlock damaged, BlockSource place, uint crc, Errno found, PooledBuffer buffer)
    {
        (Errno fetched, uint got, _) = await FetchBlockAsync(pg, damaged.Object, damaged.Block, place, crc,
            found, buffer, 0);
        if (fetched is not Errno.None) { return (fetched, false); }
        if (got != crc) { return (await RepairPageAsync(pg, damaged.Object, (damaged.Block, got)), false); }
        Errno status = await _shard.Objects.Repair.RewriteHomeAsync(damaged.Pg, damaged.Object, damaged.Block,
            place, got, buffer, 0);
        return status switch
        {
            Errno.None => (Errno.Again, true),
            Errno.Io => (NotKept, false),
            _ => (status, false),
        };
    }

    /// <summary>Gives up the object's place page, unless that would lose the last chance to read the block.</summary>
    /// <returns>Again = check the block again.</returns>
    private async ReactorTask<Errno> RepairPlacesAsync(
        PgReplica pg, DamagedBlock damaged, BlockSource place, uint crc, PooledBuffer buffer)
    {
        (Errno status, _, _) =
            await FetchBlockAsync(pg, damaged.Object, damaged.Block, place, crc, Errno.Io, buffer, 0);
        if (status is Errno.None) { status = await _shard.Mover.TidyAsync(pg.Id, damaged.Object, MoveKind.Replace); }
        if (status is not Errno.None) { return status; }
        Reached.Mark("osd: blocks without a place get new ones");
        _log.Info($"pg {pg.Id} image {damaged.Object.Image.Value} object {damaged.Object.Index}: the places of its "
            + "blocks were lost; the blocks are taken from other replicas");
        _ = await pg.Scrub.ReadAsync(damaged.Object);
        return Errno.Again;
    }

    /// <returns>Again = check the block again.</returns>
    private async ReactorTask<Errno> RepairPageAsync(PgReplica pg, ObjectId obj, (int, uint)? known = null) =>
        await Tables.ReplaceChecksumsAsync(pg, obj, known) is var status and not Errno.None ? status : Errno.Again;

    private sealed class WakeTimer(BlockRepair repair) : TimerEntry
    {
        public override void OnTimer(long nowNanos)
        {
            if (!repair._running) { repair.RunAsync().Start(); }
        }
    }
}
