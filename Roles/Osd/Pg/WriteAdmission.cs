using System;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Roles.Osd.Space;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Objects;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>Leader: decides whether the replicas of a PG have room for a client's change. A change without room is
/// refused for good only while health says why. Until then the client repeats it, so a short spell costs only time.
/// See docs/design/devices.md, "Full shards".</summary>
internal sealed class WriteAdmission(PgReplica pg, PgShard shard)
{
    /// <summary>What a change asks of the replicas.</summary>
    internal enum Need : byte
    {
        /// <summary>It has no blocks and frees room, or it may take the last of the reserve.</summary>
        Nothing,

        /// <summary>It replaces stored blocks that no snapshot needs.</summary>
        Overwrite,

        /// <inheritdoc cref="RoomPurpose.Relief"/>
        Relief,

        /// <inheritdoc cref="RoomPurpose.Data"/>
        Data,
    }

    /// <summary>What the leader knows of the room of its PG.</summary>
    [Flags]
    internal enum Facts : byte
    {
        None = 0,

        /// <summary>A voter that is up says that it takes no new data.</summary>
        Full = 1,

        /// <summary>The map marks such a voter as full.</summary>
        Marked = 2,

        /// <summary>The map marks the pool as full.</summary>
        OverQuota = 4,

        /// <summary>A voter that the PG cannot spare has no room for relief.</summary>
        NoRelief = 8,

        /// <summary>The leader is overbooked, or a voter that the PG cannot spare.</summary>
        Overbooked = 16,

        /// <summary>The voters that are not overbooked are a majority. They will lead and commit in a moment.</summary>
        MajorityHasRoom = 32,

        /// <summary>Such changes have waited for <see cref="RoomSpell.PatienceNanos"/>.</summary>
        WaitedLong = 64,

        /// <summary>The map says that the pool has used up the margin beyond its quota.</summary>
        Overdrawn = 128,
    }

    /// <summary>The wait for room or for a mark in the map, and that of overwrites for a majority with room.</summary>
    private readonly RoomSpell _unmarked = new(), _overwrites = new();

    private RaftGroup Group => pg.Group!;

    /// <summary>True if one of the replicas has no room for new data. The marks of a map that has not been
    /// renewed for long do not count: the room may be back.</summary>
    private bool IsFull => shard.Space.IsFull || Group.Voters.HasFullVoter
        || (IsMarked(shard.Map, Group.Members) && shard.HasMonitors(shard.Reactor.NowNanos - RoomSpell.PatienceNanos));

    /// <summary>The table of request, state and answer.</summary>
    /// <returns>Ok; Again; NoSpace.</returns>
    internal static DataStatus Decide(Need need, Facts facts) => need switch
    {
        Need.Data when (facts & (Facts.Marked | Facts.OverQuota)) != 0 => DataStatus.NoSpace,
        Need.Data when facts.HasFlag(Facts.Full) => Lack(facts),
        Need.Relief when facts.HasFlag(Facts.Overdrawn) => DataStatus.NoSpace,
        Need.Relief when facts.HasFlag(Facts.NoRelief) => Lack(facts),
        Need.Overwrite when facts.HasFlag(Facts.Overbooked | Facts.MajorityHasRoom) => Lack(facts & ~Facts.Marked),
        Need.Overwrite when facts.HasFlag(Facts.Overbooked) => Lack(facts),
        _ => DataStatus.Ok,
    };

    /// <summary>True if the map lists a living voter as full. Only voters count: no write waits for a replica that is
    /// still being filled.</summary>
    internal static bool IsMarked(ClusterMap map, RaftMembers members)
    {
        foreach (NodeId id in members.All)
        {
            if (members.IsVoter(id) && map.TryGetOsd(new OsdId(id.Value), out OsdInfo? osd) && osd.Up && osd.Full)
            {
                return true;
            }
        }
        return false;
    }

    /// <summary>True if another image may be opened here, or if this one was opened before.</summary>
    public bool HasRoomFor(ImageId image) => shard.Space.HasRoomForImages || pg.Sessions.Find(image) is not null;

    /// <summary>Judges the record that a request may add for its image.</summary>
    /// <returns>Ok; NoSpace.</returns>
    public DataStatus JudgeSession(DataOp op, ImageId image)
    {
        // A host must be removable while no further image can be opened.
        if (op is DataOp.Withdraw && shard.Space.HasRoomForRelief) { return DataStatus.Ok; }
        bool addsRecord = op is DataOp.OpenSession or DataOp.Fill or DataOp.Withdraw;
        return addsRecord && !HasRoomFor(image) ? DataStatus.NoSpace : DataStatus.Ok;
    }

    /// <summary>Judges the rewrite of a block with this checksum. A full PG rewrites only zeros.</summary>
    /// <returns>Ok; NoSpace.</returns>
    public DataStatus JudgeRewrite(uint crc) =>
        IsFull && crc != shard.Objects.ZeroBlockCrc ? DataStatus.NoSpace : DataStatus.Ok;

    /// <summary>Judges a client's change.</summary>
    /// <returns>Ok; Again; NoSpace.</returns>
    public DataStatus Judge(in PgOpHeader header)
    {
        if (header.Blocks == 0) { return DataStatus.Ok; }
        if (!IsFull && !IsOverQuota)
        {
            // Without monitors, small changes that fit must not keep a large one waiting for ever.
            if (_unmarked.IsOn && shard.HasMonitors(shard.Reactor.NowNanos)) { _unmarked.End(); }
            // Otherwise short shortages would add up, and an overwrite would fail without any wait.
            _overwrites.End();
            return DataStatus.Ok;
        }
        DataStatus status = Answer(NeedOf(header), Facts.None);
        // Blocks that cannot be committed would use up the log's share for such entries, and stop the removals of all
        // PGs of the shard.
        return status == DataStatus.Ok && header.Kind != PgOpKind.Discard && Group.Voters.NeedsRefusingVoter
            ? DataStatus.Again : status;
    }

    /// <summary>Judges a change again before it is proposed. Grants limit how much may be on its way.</summary>
    /// <returns>Null if it has to wait for a grant; else as <see cref="Judge"/>.</returns>
    public DataStatus? JudgeGrants(in PgOpHeader header)
    {
        if (!shard.Host.Grants.AreSpent(Group, isRelief: false)) { return DataStatus.Ok; }
        DataStatus status = Judge(in header);
        bool waits = status == DataStatus.Ok && NeedOf(header) switch
        {
            Need.Data => true,
            Need.Relief => shard.Host.Grants.AreSpent(Group, isRelief: true),
            _ => false,
        };
        return waits ? null : status;
    }

    /// <summary>Charges the grants of the followers with the room that an entry has taken here.</summary>
    /// <param name="freeBytes">Free space of the store just before the proposal.</param>
    public void OnProposed(long freeBytes) => shard.Host.Grants.Charge(Group, freeBytes - shard.Objects.FreeBytes);

    /// <summary>Returns the answer to a change that the leader's own store has refused.</summary>
    public DataStatus OnStoreRefused(bool hasClient)
    {
        if (!hasClient) { return DataStatus.NoSpace; }
        shard.Space.OnRefused();
        return Answer(Need.Relief, Facts.NoRelief);
    }

    /// <summary>Notes for health that a client has got NoSpace, whichever rule has decided it. A quota has its own
    /// warning, which begins long before the limit.</summary>
    public void OnClientRefused()
    {
        if (!IsOverQuota) { shard.RefusedForRoomAtNanos = shard.Reactor.NowNanos; }
    }

    private DataStatus Answer(Need need, Facts known)
    {
        (Facts facts, long now) = (known | Gather(), shard.Reactor.NowNanos);
        RoomSpell spell = need is Need.Overwrite ? _overwrites : _unmarked;
        DataStatus status = Decide(need, facts);
        if (status == DataStatus.Again)
        {
            Reached.Mark("osd: a change waits for room");
            spell.Meet(now);
            return Decide(need, spell.IsLong(now) ? facts | Facts.WaitedLong : facts);
        }
        // A refusal by a quota says nothing about the room that other changes wait for.
        if ((status == DataStatus.NoSpace && facts.HasFlag(Facts.Marked)) || need is Need.Overwrite) { spell.End(); }
        return status;
    }

    private bool IsOverQuota => shard.Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool) && pool.IsFull;

    private static DataStatus Lack(Facts facts) =>
        (facts & (Facts.Marked | Facts.WaitedLong)) != 0 || Sabotage.Is(SabotageKind.RefusalUnexplained)
            ? DataStatus.NoSpace : DataStatus.Again;

    private Facts Gather()
    {
        (ShardSpace space, VoterRoom voters) = (shard.Space, Group.Voters);
        return When(space.IsFull || voters.HasFullVoter, Facts.Full)
            | When(IsMarked(shard.Map, Group.Members), Facts.Marked)
            | When(IsOverQuota, Facts.OverQuota)
            | When(shard.Map.TryGetPool(pg.Id.Pool, out PoolInfo? pool) && pool.IsOverdrawn, Facts.Overdrawn)
            | When(!space.HasRoomForRelief || !voters.TakesRelief, Facts.NoRelief)
            | When(space.IsOverbooked || voters.NeedsOverbookedVoter, Facts.Overbooked)
            | When(voters.HasMajorityWithRoom, Facts.MajorityHasRoom);

        static Facts When(bool holds, Facts fact) => holds ? fact : Facts.None;
    }

    private Need NeedOf(PgOpHeader header)
    {
        pg.Stamps.Choose(ref header);
        RoomPurpose purpose = pg.Room.PurposeOf(in header);
        if (purpose is RoomPurpose.Needed) { return Need.Nothing; }
        if (header.Kind != PgOpKind.Write)
        {
            return !pg.Room.CostOf(in header).IsNothing || AddsLostMarks(in header) ? Need.Relief
                : OnlyRewrites(in header) ? Need.Overwrite : Need.Nothing;
        }
        if (pg.Room.CostOf(in header).IsNothing && IsStored(in header)
            && (!AddsLostMarks(in header) || (shard.Space.HasRoomForRelief && Group.Voters.TakesRelief)))
        {
            return Need.Overwrite;
        }
        return purpose is RoomPurpose.Data ? Need.Data : Need.Relief;
    }

    /// <summary>True if no block of a change is a hole. A hole may need room even inside an allocated unit, if the
    /// device is a sparse file.</summary>
    private bool IsStored(in PgOpHeader header) =>
        CountStored(in header, header.FirstBlock, header.Blocks) == header.Blocks;

    /// <summary>True if zeros change parts of stored blocks, and empty no unit between them. The entry has these blocks
    /// as its payload, so such requests could fill the log of an overbooked shard.</summary>
    private bool OnlyRewrites(in PgOpHeader header)
    {
        if (header.Kind != PgOpKind.WriteZeroes) { return false; }
        int unit = shard.Objects.Options.AuBytes / Units.BlockBytes;
        (int inner, int last) = ((header.FirstBlock + unit) / unit * unit, header.FirstBlock + header.Blocks - 1);
        return CountStored(in header, header.FirstBlock, 1) + CountStored(in header, last, 1) > 0
            && CountStored(in header, inner, (last / unit * unit) - inner) == 0;
    }

    private int CountStored(in PgOpHeader header, int first, int blocks)
    {
        int stored = 0;
        for (int block = first; block < first + blocks; block++)
        {
            if (shard.Objects.Locator.Locate(pg.Id, header.ObjectId, block).Source != ObjectRead.Source.Hole)
            {
                stored++;
            }
        }
        return stored;
    }

    /// <summary>True if a change in a lost range adds records to the log. The discard of a whole stored object adds
    /// none.</summary>
    private bool AddsLostMarks(in PgOpHeader header) => shard.Objects.LostRanges.BlocksOf(pg.Id, header.ObjectId) > 0
        && (header.Blocks < pg.BlocksPerObject || shard.Objects.VersionOf(pg.Id, header.ObjectId) == 0);
}
