using Fastblock.Native.Base;
using Fastblock.Raft.Host;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Places;

namespace Fastblock.Roles.Osd.Space;

/// <summary>The room of one replica's entries, from their append until they are applied or dropped.</summary>
internal sealed class EntryRoom(PgId pg, ObjectStore objects, ShardSpace space, RaftHost host)
{
    /// <summary>Longest refusal of an entry that comes as needed, and for how long that need then counts as proven.
    /// </summary>
    private const long DoubtNanos = Units.NanosPerSecond / 2, ProofNanos = 2 * Units.NanosPerSecond;

    private readonly EntryPromises _promises = new(objects.Budget);

    /// <summary>The newest entry that was accepted although there was no room for it.</summary>
    private ulong _lastBeyondRoom;

    /// <summary>The entry that would overbook the shard, and since when the leader has sent it as needed.</summary>
    private (ulong Index, long Nanos) _doubted;
    private long _provenUntilNanos;

    /// <summary>Pages that the pending entries are promised for snapshots.</summary>
    public long PromisedPages => _promises.Pages;

    /// <summary>Returns the rung of an entry that a leader proposes.</summary>
    public RoomPurpose PurposeOf(in PgOpHeader op) => op.Kind switch
    {
        PgOpKind.Write when (op.Flags & PgOpHeader.ForTrim) != 0 => RoomPurpose.Relief,
        PgOpKind.Write when !op.ObjectId.IsMask => RoomPurpose.Data,
        // The discard that follows the mask of a stored object may free much more.
        PgOpKind.Write => objects.VersionOf(pg, op.ObjectId.FromMask()) == 0 ? RoomPurpose.Relief : RoomPurpose.Needed,
        PgOpKind.Discard or PgOpKind.WriteZeroes => RoomPurpose.Relief,
        _ => RoomPurpose.Needed,
    };

    /// <summary>Returns what an entry would take here.</summary>
    public RoomCost CostOf(in PgOpHeader op) => CostOf(in op, out _);

    private RoomCost CostOf(in PgOpHeader op, out int credit)
    {
        credit = 0;
        if (op.Kind == PgOpKind.Write) { return CostOfWrite(in op, op.FirstBlock, op.Blocks); }
        (int first, int end) = (op.FirstBlock, op.FirstBlock + op.Blocks);
        RoomCost head = default, tail = default;
        if (op.PayloadBlocks > 0 && (op.Flags & PgOpHeader.FirstBlockInPayload) != 0)
        {
            head = CostOfWrite(in op, first++, 1);
        }
        if (op.PayloadBlocks > 0 && (op.Flags & PgOpHeader.LastBlockInPayload) != 0)
        {
            tail = CostOfWrite(in op, --end, 1);
        }
        int kept = op.Stamp == 0 || end <= first || Sabotage.Is(SabotageKind.TrimCostsNothing) ? 0
            : objects.History.Keeper.PagesOfDiscard(new(pg, op.ObjectId), op.Stamp, first, end - first, out credit);
        return new RoomCost(head.Slots + tail.Slots, head.NeedsTables || tail.NeedsTables,
            head.KeptPages + tail.KeptPages + kept);
    }

    /// <summary>Reserves the room of an entry with a range.</summary>
    /// <returns>None; Again = when borrowed pages are back; NoSpace.</returns>
    public Errno Reserve(ulong index, in PgOpHeader op, EntryStanding standing)
    {
        RoomCost cost = CostOf(in op, out int credit);
        int uncovered = op.PayloadBlocks > 0 ? _promises.UncoveredOf(op.ObjectId) : 0;
        RoomCost whole = cost with { KeptPages = cost.KeptPages + uncovered };
        // The entry is cheaper once the discards before it are applied.
        if (uncovered > 0 && standing is EntryStanding.Proposed
            && (!space.Fits(in whole, RoomPurpose.Data) || objects.Budget.Admit(in whole) != Errno.None))
        {
            return Errno.Again;
        }
        Errno status = standing is EntryStanding.Logged ? Errno.None : Admit(index, in op, in whole, standing);
        if (status != Errno.None) { return status; }
        if (uncovered > 0) { _promises.Cover(op.ObjectId); }
        _promises.AddCredit(index, op.ObjectId, credit);
        _promises.Add(index, cost.KeptPages);
        if (op.Kind == PgOpKind.Write)
        {
            objects.Reserve(pg, op.ObjectId, op.FirstBlock, op.Blocks);
            return Errno.None;
        }
        for (int i = 0; i < op.PayloadBlocks; i++)
        {
            bool isFirst = i == 0 && (op.Flags & PgOpHeader.FirstBlockInPayload) != 0;
            objects.Reserve(pg, op.ObjectId, isFirst ? op.FirstBlock : op.FirstBlock + op.Blocks - 1, 1);
        }
        return Errno.None;
    }

    /// <summary>Called before an entry is applied, which then takes what it really needs.</summary>
    public void OnApplying(ulong index) => _promises.EndUpTo(index);

    /// <summary>Gives back the room of the newest entry, which has left the log.</summary>
    public void OnDropped(ulong index, in PgOpHeader op)
    {
        if (index == _lastBeyondRoom)
        {
            // The log did not take the entry, which will be sent again.
            space.GiveBackBeyondRoom(op.PayloadBlocks * Units.BlockBytes);
            _lastBeyondRoom = 0;
        }
        _promises.EndFrom(index);
        ReleaseSlots(in op);
    }

    /// <summary>Gives back the slots of an entry that changes no data after all.</summary>
    public void ReleaseSlots(in PgOpHeader op)
    {
        int reservations = op.Kind == PgOpKind.Write ? 1 : op.PayloadBlocks;
        for (int i = 0; i < reservations; i++) { objects.Release(pg, op.ObjectId); }
    }

    /// <summary>Gives back the room of all pending entries: a state transfer replaces them.</summary>
    public void ReleaseAll()
    {
        _promises.EndFrom(0);
        objects.ReleaseAll(pg);
    }

    private RoomCost CostOfWrite(in PgOpHeader op, int firstBlock, int blocks) =>
        objects.CostOfWrite(pg, op.ObjectId, firstBlock, blocks, op.Stamp);

    private Errno Admit(ulong index, in PgOpHeader op, in RoomCost cost, EntryStanding standing)
    {
        if (Sabotage.Is(SabotageKind.SpareOverbooks) && standing is EntryStanding.Spare)
        {
            standing = EntryStanding.Needed;
        }
        // Overwrites would fill a log that cannot be cleaned.
        if (standing is EntryStanding.Spare && op.PayloadBlocks > 0 && space.IsOverbooked) { return Errno.NoSpace; }
        if (cost.IsNothing || Sabotage.Is(SabotageKind.NoStoreReserve)) { return Errno.None; }
        RoomPurpose purpose = standing is EntryStanding.Needed ? RoomPurpose.Needed : PurposeOf(in op);
        if (standing is EntryStanding.Spare && purpose is RoomPurpose.Data) { purpose = RoomPurpose.CatchUp; }
        // A discard keeps its blocks where they are, so it waits for no borrowed pages.
        Errno status = !space.Fits(in cost, purpose) ? Errno.NoSpace
            : op.PayloadBlocks > 0 ? objects.Admit(in cost) : Errno.None;
        if (status != Errno.NoSpace) { return status; }
        space.OnWanted(in cost, purpose);
        if (standing is EntryStanding.Spare) { (_doubted, _provenUntilNanos) = (default, 0); }
        // A follower cannot refuse the entry, which is in its leader's log. The entry that makes room again comes after
        // it, and may need this replica's acknowledgement. A shrink cannot be refused either: the map has the new size.
        bool isNeeded = (standing is EntryStanding.Needed && (space.Fits(in cost, purpose) || IsNeedProven(index)))
            || (standing is EntryStanding.Proposed && op.Kind == PgOpKind.CutImage);
        if (!isNeeded || !space.TakesBeyondRoom(op.PayloadBlocks * Units.BlockBytes)) { return status; }
        Reached.Mark("osd: follower takes an entry beyond its room");
        _lastBeyondRoom = index;
        return Errno.None;
    }

    /// <summary>A leader that has counted on a grant calls this replica spare only after it has refused. So an entry
    /// overbooks the shard only if it still comes as needed a little later.</summary>
    private bool IsNeedProven(ulong index)
    {
        long now = host.Reactor.NowNanos;
        if (space.IsOverbooked || now < _provenUntilNanos) { return true; }
        if (_doubted.Index != index) { _doubted = (index, now); }
        if (now - _doubted.Nanos < long.Min(DoubtNanos, host.ElectionTimeoutNanos)) { return false; }
        _provenUntilNanos = now + ProofNanos;
        return true;
    }
}
