using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft;
using Fastblock.Raft.Host.Wire;
using Fastblock.Roles.Osd.Pg.Snapshots;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Repair;

// How the right contents are found: another replica answers from a state at least as new as the asker's, and names the
// object's version. The asker waits until it has applied as much, and checks that its own block is still where it was.
// If so, nothing has changed the block between the two states, and the answer holds the contents that the damaged copy
// should have. An asker that cannot be sure asks again. The contents must also match the checksum that this replica has
// kept, if it has one.
internal sealed partial class BlockRepair : IChecksumSource
{
    /// <summary>Number of milliseconds to wait until the entries that another replica has
    /// applied are applied here.</summary>
    private const int AppliedTries = 200;

    /// <summary>Stands for a checksum that a replica no longer knows. The zeros in place of
    /// such a block do not match it.</summary>
    private const uint LostCrc = LostMarks.Crc;

    private readonly SortedDictionary<PeerShard, RepairLink> _links = [];

    /// <summary>True also without a map: a start without monitors must not cost the chance of a salvage. At worst the
    /// previous release then finds a block that does not match its checksum.</summary>
    public bool MayMarkUnproven => _shard.Map.Cluster is not { HasOwnLevel: false };

    /// <summary>Gets a block's contents from another replica.</summary>
    /// <param name="place">Place of the damaged copy.</param>
    /// <param name="crc">Checksum that the block should have, if that is known.</param>
    /// <param name="found">Result of the read that found the damage. BadMessage = <paramref name="into"/> holds what
    /// the device has there.</param>
    /// <returns>None and the checksum. It differs from the expected one if two sources agree on it, among the other
    /// replicas and the contents on the device: then the checksum kept here is what is damaged. Stale = the block has
    /// changed meanwhile: check again. BadMessage = every other replica's copy is damaged too, or differs; the checksum
    /// is what the block should have. NoData = the same, but some replicas are still being filled, and may turn out to
    /// have the block. NotConnected = at least one could not be asked, or cannot say yet. Canceled = this replica is
    /// gone. With None, PlainCrc is the block's CRC-32C; otherwise it equals Crc.</returns>
    public async ReactorTask<(Errno Status, uint Crc, uint PlainCrc)> FetchBlockAsync(
        PgReplica pg, ObjectId obj, int block, BlockSource place, uint? crc, Errno found, PooledBuffer into, int offset)
    {
        uint? own = found is Errno.BadMessage ? Crc32C.Compute(into.Span(offset, Units.BlockBytes)) : null;
        // devices may also return zeros for data that they have lost
        if (own == _shard.Objects.ZeroBlockCrc || LostBlock.Is(into.Span(offset, Units.BlockBytes))) { own = null; }
        uint? ownSum = own is { } ownCrc ? BlockSum.Of(into.Span(offset, Units.BlockBytes), ownCrc) : null;
        uint plain = 0;
        bool isComplete = pg.Info is not null; // after a restart it takes a moment to know the others
        bool isBeingFilled = false;
        uint? contradicted = null;
        OutdatedCopies outdated = new(_shard, pg, obj);
        foreach (OsdId peer in PeersOf(pg))
        {
            (Errno status, RepairCall call) = await AskAsync(pg, peer, RepairOp.Block, obj, block);
            if (status is Errno.None) { status = await CatchUpAsync(pg, call.Version); }
            if (IsGone(pg)) { status = Errno.Canceled; }
            else if (!Sabotage.Is(SabotageKind.RepairFromAnotherVersion))
            {
                if (_shard.Objects.Locator.Locate(pg.Id, obj, block) != place) { status = Errno.Stale; }
                else if (status is Errno.None && crc is { } wanted && !CrcPageFormat.IsUnknown(wanted)
                    && wanted != call.Crc && own != call.Crc && ownSum != call.Crc && contradicted != call.Crc)
                {
                    contradicted ??= call.Crc;
                    status = Errno.BadMessage;
                }
            }
            if (status is Errno.None)
            {
                Reached.Mark("osd: block taken from another replica");
                Span<byte> contents = into.Span(offset, Units.BlockBytes);
                call.Payload!.Span(0, Units.BlockBytes).CopyTo(contents);
                if (!BlockSum.Matches(contents, call.Crc, out plain)) { status = Errno.Again; }
            }
            call.Release();
            if (status is Errno.None or Errno.Canceled) { return (status, call.Crc, plain); }
            if (status is Errno.Stale && !IsGone(pg) && _shard.Objects.Locator.Locate(pg.Id, obj, block) != place)
            {
                return (status, 0, 0);
            }
            isComplete &= status is Errno.BadMessage or Errno.Io or Errno.NoData;
            isBeingFilled |= status is Errno.NoData;
            if (status is Errno.NoData) { outdated.Add(peer); }
        }
        uint due = crc ?? LostCrc;
        if (isComplete && contradicted is null) // an outdated copy must not confirm a checksum that is in doubt
        {
            (Errno status, RepairCall? call) = await outdated.FindAsync(snapshot: 0, block, due);
            call?.Payload!.Span(0, Units.BlockBytes).CopyTo(into.Span(offset, Units.BlockBytes));
            call?.Release();
            if (IsGone(pg)) { return (Errno.Canceled, 0, 0); }
            if (_shard.Objects.Locator.Locate(pg.Id, obj, block) != place) { return (Errno.Stale, 0, 0); }
            if (call is not null) { return (status, call.Crc, Crc32C.Compute(into.Span(offset, Units.BlockBytes))); }
            isComplete = status is Errno.BadMessage;
        }
        return (!isComplete ? Errno.NotConnected : isBeingFilled ? Errno.NoData : Errno.BadMessage, due, due);
    }

    /// <summary>Reads the copy of a block at one replica, which may be this one. That replica has applied at least as
    /// much as this one.</summary>
    /// <returns>None and the block's checksum; anything else = the replica cannot say.</returns>
    public async ReactorTask<(Errno Status, uint Crc, bool IsStored)> ReadFromAsync(PgReplica pg, OsdId osd,
        ObjectId obj, int block, PooledBuffer into)
    {
        if (osd == _shard.Identity.Id)
        {
            AwaitedRead read = new(_shard.Objects);
            Errno own = await read.RunAsync(pg.Id, obj, block, 1, into);
            return (own, read.Crcs[0], read.IsStored(0));
        }
        (Errno status, RepairCall call) = await AskAsync(pg, osd, RepairOp.Block, obj, block);
        uint crc = call.Crc;
        if (status is Errno.None)
        {
            call.Payload!.Span(0, Units.BlockBytes).CopyTo(into.Span(0, Units.BlockBytes));
            if (!BlockSum.Matches(into.Span(0, Units.BlockBytes), crc)) { status = Errno.Again; }
        }
        else if (status is Errno.Stale)
        {
            into.Span(0, Units.BlockBytes).Clear(); // the replica has no such object
            (status, crc) = (Errno.None, _shard.Objects.ZeroBlockCrc);
        }
        call.Release();
        return (status, crc, call.IsStored);
    }

    /// <inheritdoc/>
    public async ReactorTask<ulong> FetchChecksumsAsync(PgId group, ObjectId obj, uint[] page) =>
        (await FetchPageAsync(group, obj, page)).Version;

    /// <summary>Gets the checksums of an object from another replica.</summary>
    /// <param name="known">An entry that the page must have, for an asker whose own page is sound. That page then
    /// fills the gaps. Without it, a page with unknown entries is refused, but those that only rows need may be
    /// unknown in the result.</param>
    /// <param name="isPatient">See <see cref="KeptChecksums.TryCorrectAsync"/>.</param>
    /// <returns>None and the object's version; BadMessage = the page of every other replica is damaged or
    /// refused; NoData = the same, but some are being filled, or only the leader may ask them; NotConnected = at least
    /// one has not answered, or has another entry.</returns>
    public async ReactorTask<(Errno Status, ulong Version)> FetchPageAsync(PgId group, ObjectId obj,
        uint[] page, (int Block, uint Crc)? known = null, bool isPatient = false)
    {
        if (!_shard.TryGetPg(group, out PgReplica? pg) || pg.Group is null) { return (Errno.NotConnected, 0); }
        bool areAllDamaged = pg.Info is not null && pg.Group.IsLeader;
        bool? isInVain = null;
        foreach (OsdId peer in PeersOf(pg))
        {
            // A leader's state is consistent at any time. A follower that has just received its state may have blocks
            // that are newer than it says. Its leader has applied all of them, so only the leader may ask it.
            if (!pg.Group.IsLeader && pg.Group.LeaderHint != new NodeId(peer.Value)) { continue; }
            (Errno status, RepairCall call) = await AskAsync(pg, peer, RepairOp.Checksums, obj, 0);
            if (status is Errno.None) { status = await CatchUpAsync(pg, call.Version); }
            if (status is Errno.None)
            {
                MemoryMarshal.Cast<byte, uint>(call.Payload!.Span(0, Units.BlockBytes)).CopyTo(page);
                if (known is { } entry) { status = page[entry.Block] == entry.Crc ? Errno.None : Errno.Again; }
                // The damaged page here may have the missing entries, or become readable again.
                else if (CrcPageFormat.HasUnknown(page.AsSpan(0, pg.BlocksPerObject))) { status = Errno.BadMessage; }
            }
            call.Release();
            if (status is Errno.None)
            {
                KeptChecksums kept = new(_shard, pg, obj);
                if (known is { } entry) { kept.Clear(page, except: entry.Block); }
                else if (!await kept.TryCorrectAsync(page, peer, isPatient)) { return (Errno.NotConnected, 0); }
            }
            areAllDamaged &= status is Errno.BadMessage or Errno.Io;
            isInVain = isInVain != false && status is Errno.BadMessage or Errno.Io or Errno.NoData;
            if (IsGone(pg)) { return (Errno.NotConnected, 0); }
            if (status is Errno.None) { return (call.Version == 0 ? Errno.NotConnected : status, call.Version); }
        }
        return (areAllDamaged ? Errno.BadMessage : isInVain is true ? Errno.NoData : Errno.NotConnected, 0);
    }

    /// <summary>Copies the checksums of all blocks of an object here.</summary>
    /// <returns>None and the version of the object, 0 = no such object; anything else = its
    /// checksum page cannot be read.</returns>
    /// <param name="marksZeros">True if stored zeros get <see cref="StoredZeros.Mark"/>.</param>
    public async ReactorTask<(Errno Status, ulong Version)> CopyChecksumsAsync(PgId group, ObjectId obj,
        PooledBuffer into, bool marksZeros = false)
    {
        AwaitedRead? read = null;
        while (true)
        {
            Span<uint> crcs = MemoryMarshal.Cast<byte, uint>(into.Span(0, Units.BlockBytes));
            if (_shard.Objects.Locator.TryCopyCrcs(group, obj, crcs, out ulong version, out int wanted))
            {
                if (marksZeros) { StoredZeros.MarkIn(crcs, _shard.Objects, group, obj); }
                return (Errno.None, version);
            }
            // Reading any block loads the page. If that block is damaged, it is noted, but the page may still be good.
            read ??= new AwaitedRead(_shard.Objects);
            Errno status = await read.RunAsync(group, obj, wanted, 1, into);
            if (status is not Errno.None) { OnReadFailed(read); }
            if (!read.KnowsCrcs) { return (status, 0); }
        }
    }

    /// <summary>Returns the other replicas: the leader first, then those that are up. Members whose device has left
    /// the cluster do not count, although the PG names them until a backfill has replaced them.</summary>
    public List<OsdId> PeersOf(PgReplica pg)
    {
        List<OsdId> peers = [];
        if (pg.Info is null || pg.Group is null) { return peers; }
        NodeId leader = pg.Group.LeaderHint;
        for (int pass = 0; pass < 3; pass++)
        {
            foreach (PgMember member in pg.Info.Holders)
            {
                if (member.Osd == _shard.Identity.Id) { continue; }
                if (!_shard.Map.TryGetOsd(member.Osd, out OsdInfo? osd) || osd.Device != member.Device) { continue; }
                bool leads = new NodeId(member.Osd.Value) == leader;
                if (pass == (leads ? 0 : osd.Up ? 1 : 2)) { peers.Add(member.Osd); }
            }
        }
        return peers;
    }

    /// <summary>Asks a replica.</summary>
    /// <param name="applied">Index that the replica must have applied: by default what is
    /// applied here, or a scrub's mark.</param>
    public ReactorTask<(Errno Status, RepairCall Call)> AskAsync(
        PgReplica pg, OsdId peer, RepairOp op, ObjectId obj, int block, ulong applied = 0) => AskAsync(pg, peer,
        new RepairMessage
        {
            Op = op,
            Object = obj,
            Block = block,
            Applied = applied > 0 ? applied : pg.Group!.Applied.Value,
        });

    /// <summary>Like the other overload, for a question that lacks only the PG.</summary>
    public ReactorTask<(Errno Status, RepairCall Call)> AskAsync(PgReplica pg, OsdId peer, RepairMessage question)
    {
        PeerShard end = pg.Group!.ShardOf(new NodeId(peer.Value));
        if (!_links.TryGetValue(end, out RepairLink? link))
        {
            link = new RepairLink(_shard, peer, end.Shard);
            _links.Add(end, link);
        }
        return link.AskAsync(question with { Pg = pg.Id, Incarnation = pg.Group.Config.Incarnation });
    }

    private async ReactorTask<Errno> CatchUpAsync(PgReplica pg, ulong version)
    {
        for (int i = 0; i < AppliedTries && !IsGone(pg); i++)
        {
            if (pg.Group!.Applied.Value >= version) { return Errno.None; }
            await _shard.Reactor.Delay(Units.NanosPerMilli);
        }
        return Errno.Again;
    }

    private bool IsGone(PgReplica pg) => !_shard.TryGetPg(pg.Id, out PgReplica? now) || now != pg;
}
