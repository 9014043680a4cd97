using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Snapshots;

/// <summary>Gives one object the history of another replica, in a state transfer or a repair. Only blocks that this
/// replica lacks travel.
/// <para>The leader is asked first. Blocks from a state transfer may be newer than this replica's log, and the list
/// must have the rows for all of them.</para></summary>
internal sealed class HistoryPull(PgShard shard, PgReplica pg, ObjectId obj)
{
    /// <summary>Maximum number of pauses while the object is busy.</summary>
    private const int MostWaits = 1000;

    private readonly HistoryList _own = new(shard.Objects, pg.Id, obj);
    private long _leavesBytes;

    /// <inheritdoc cref="KeptBlockCopy.Outvoted"/>
    private BlockSet _outvoted;

    /// <summary>Set in a transfer for which no other replica can have more than the source. Otherwise a repair
    /// follows: rescued rows may differ from those of a sound replica.</summary>
    private HistoryRescue? _rescue;

    /// <summary>Id of the newest snapshot that a repair has found damaged here; 0 = none.</summary>
    public ulong NewestDamaged { get; private set; }

    private Histories Histories => shard.Objects.History;
    private LiveSnapshots Live => Histories.Catalog.LiveOf(obj.Image.Value);

    /// <summary>Takes the history for an object whose blocks have arrived. What no replica can supply is left to a
    /// repair, so that it does not hold up the PG.</summary>
    /// <param name="term">Term in which the leader has read the blocks.</param>
    /// <returns>None; NoSpace; Again.</returns>
    public async ReactorTask<Errno> TransferAsync(ObjectInstall install, Term term, bool isUrgent)
    {
        Errno status = await _own.ReadAsync();
        if (status == Errno.BadMessage && Histories.Of(_own.Key).Edition == _own.Edition)
        {
            Histories.GiveUp(install.Number);
            return await new HistoryPull(shard, pg, obj).TransferAsync(install, term, isUrgent);
        }
        HistoryPeers peers = new(shard, pg, obj);
        if (status == Errno.None && await ChooseAsync(peers, head => head.LeaderTerm == term.Value, null))
        {
            _rescue = new HistoryRescue(shard, pg, obj);
        }
        if (peers.Source is null) { return Errno.Again; }
        if (Live.OwnerOf(peers.Source.Head.LostUpTo) != 0 && peers.MustWait) { return Errno.Again; }
        _leavesBytes = install.LeavesBytes;
        (status, Errno missing) = await CopyAsync(peers, default, install.Number, isUrgent);
        if (status == Errno.None && missing != Errno.None) { shard.Repairs.AddLostHistory(pg.Id, obj); }
        return status is Errno.None or Errno.NoSpace ? status : Errno.Again;
    }

    /// <summary>Replaces what is damaged.</summary>
    /// <param name="suspects">Blocks whose kept contents are checked.</param>
    /// <param name="model">A replica whose history counts even if this one looks sound; null = none.</param>
    /// <returns>None; NotFound = nothing is damaged; BadMessage = no replica has a good copy of something; anything
    /// else = not now.</returns>
    public async ReactorTask<Errno> RepairAsync(BlockSet suspects, OsdId? model)
    {
        Errno found = await _own.ReadAsync();
        if (found == Errno.Io) { return Errno.Again; }
        ulong lost = Live.OwnerOf(found == Errno.None ? _own.LostUpTo : Histories.Of(_own.Key).Newest);
        NewestDamaged = lost;
        if (lost == 0 && model is null && (await VerifyAsync(Live, suspects)).Damaged == 0) { return Errno.NotFound; }
        HistoryPeers peers = new(shard, pg, obj);
        bool haveAllAnswered = await ChooseAsync(peers,
            head => head.LeaderTerm == pg.Group!.Term.Value && (head.Flags & HistoryHead.Serving) != 0, model);
        Errno hopeless = haveAllAnswered ? Errno.BadMessage : Errno.NotConnected;
        ulong theirs = peers.Source is null ? ulong.MaxValue : Live.OwnerOf(peers.Source.Head.LostUpTo);
        if (theirs > lost || (found != Errno.None && theirs == lost)) { return hopeless; }
        if (found != Errno.None)
        {
            _ = Histories.TryGiveUp(_own.Key, _own.Edition);
            return Errno.Busy;
        }
        // The copy could fill the shard while the blocks of the lost rows still take their room.
        if (lost != 0 && Histories.Leaks.IsRoomComing
            && 2L * peers.Source!.Rows.Count(static row => row.HasData) > shard.Objects.Budget.Lendable)
        {
            return Errno.NoSpace;
        }
        // Recent rows without their checksums would be given up, although they may be the last copies.
        Errno saved = await shard.Repairs.Tables.SaveChecksumsAsync(pg.Id, obj);
        if (saved != Errno.None) { return saved == Errno.NoSpace ? saved : Errno.Again; }
        if (_own.CrcsStatus != Errno.None
            && (Histories.CrcsOf(_own.Key) != _own.Crcs || shard.Repairs.IsChecksumDamageNew(pg.Id, obj)))
        {
            return Errno.Again; // the next list will know more
        }
        _outvoted = model is null ? default : suspects;
        (Errno status, Errno missing) = await CopyAsync(peers, suspects, null, isUrgent: false);
        return status != Errno.None ? Errno.Again : missing == Errno.BadMessage && theirs != 0 ? hopeless : missing;
    }

    /// <summary>Makes the replica that has lost least the source.</summary>
    /// <param name="isLeader">Judges the answer of the replica that this one takes for the leader.</param>
    /// <returns>False if a replica that may have more has not answered.</returns>
    private async ReactorTask<bool> ChooseAsync(HistoryPeers peers, Func<HistoryHead, bool> isLeader, OsdId? model)
    {
        NodeId hint = pg.Group!.LeaderHint;
        if (!pg.IsServing && (hint.IsNone || hint == shard.Self)) { return false; }
        OsdId? leader = pg.IsServing ? null : new OsdId(hint.Value);
        bool haveAllAnswered = pg.Info is not null;
        foreach (OsdId osd in peers.StartingWith(leader))
        {
            HistoryPeers.Listing? listing = await peers.ListAsync(osd);
            if (osd == leader && (listing is null || !isLeader(listing.Head))) { return false; }
            haveAllAnswered &= listing is not null;
            if (listing is null || osd != (model ?? osd) || listing.Head.LostUpTo >= peers.Source?.Head.LostUpTo)
            {
                continue;
            }
            peers.Source = listing;
            if (Live.OwnerOf(listing.Head.LostUpTo) == 0) { return true; }
        }
        return haveAllAnswered;
    }

    /// <returns>The normalised rows as they were listed, and the number of damaged ones.</returns>
    private async ReactorTask<(List<HistoryRow> Rows, HistoryRow[] Listed, int Damaged)> VerifyAsync(
        LiveSnapshots live, BlockSet suspects)
    {
        List<HistoryRow> rows = [.. _own.Rows];
        HistoryList.Normalise(rows, live, _own.LostUpTo);
        HistoryRow[] listed = [.. rows];
        PooledBuffer buffer = await shard.Objects.RentAsync(1);
        int damaged = await _own.VerifyAsync(rows, buffer, row => suspects.Has(row.Block));
        buffer.Release();
        NewestDamaged = Math.Max(NewestDamaged, rows.FindLast(static row => row.IsDamaged).Stamp);
        return (rows, listed, damaged);
    }

    /// <param name="busy">Number of the onode if the caller has marked it as busy.</param>
    /// <returns>The outcome, and <see cref="KeptBlockCopy.Missing"/>.</returns>
    private async ReactorTask<(Errno Status, Errno Missing)> CopyAsync(
        HistoryPeers peers, BlockSet suspects, uint? busy, bool isUrgent)
    {
        (LiveSnapshots live, HistoryPeers.Listing source) = (Live, peers.Source!);
        ulong lostUpTo = live.OwnerOf(source.Head.LostUpTo);
        HistoryList.Normalise(source.Rows, live, lostUpTo);
        (List<HistoryRow> own, HistoryRow[] listed, _) = await VerifyAsync(live, suspects);
        if (live.OwnerOf(_own.LostUpTo) < lostUpTo && _rescue?.Has(lostUpTo) is true
            && !Sabotage.Is(SabotageKind.LastHistoryReplaced))
        {
            source.Rows.InsertRange(0, await _rescue.ListAsync(lostUpTo, own, source));
            lostUpTo = live.OwnerOf(_own.LostUpTo);
        }
        using HistoryInstall install = new(shard.Objects, _own) { LeavesBytes = _leavesBytes };
        KeptBlockCopy copy = new(shard, pg, obj, peers, source.Rows, own)
        {
            Install = install,
            Listed = listed,
            IsUrgent = isUrgent,
            Outvoted = _outvoted,
        };
        bool hasEpoch = Sabotage.Is(SabotageKind.TrimEpochNotHandedOver)
            || Histories.Catalog.TryRaiseEpoch(source.Head.Epoch) == Errno.None;
        Errno status = hasEpoch ? await copy.RunAsync() : Errno.Again;
        if (status == Errno.None)
        {
            status = await (busy is { } number ? install.CommitAsync(number, source.Rows, lostUpTo)
                : CommitAsync(install, source.Rows, lostUpTo));
        }
        return (status, lostUpTo != 0 && copy.Missing == Errno.None ? Errno.BadMessage : copy.Missing);
    }

    private async ReactorTask<Errno> CommitAsync(HistoryInstall install, List<HistoryRow> rows, ulong lostUpTo)
    {
        for (int waits = 0; waits < MostWaits; waits++)
        {
            bool isWanted = shard.TryGetPg(pg.Id, out PgReplica? now) && now == pg && !pg.Group!.IsRecovering
                && pg.Sessions.Find(obj.Image) is not null && !pg.Splits.HasGiven(obj);
            if (!isWanted) { break; }
            if (shard.Objects.TryBeginBusy(_own.Key, out uint number))
            {
                Errno status = await install.CommitAsync(number, rows, lostUpTo);
                if (!shard.Objects.IsDisposed) { shard.Objects.EndBusy(number); }
                return status;
            }
            await shard.Reactor.Delay(Units.NanosPerMilli);
        }
        return Errno.Busy;
    }
}
