using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Osd.Pg.StateTransfer;
using Fastblock.Storage.Inspect;
using Fastblock.Storage.Objects;

namespace Fastblock.Roles.Osd.Shard;

/// <summary>Reads whole replicas, so that a client can compare them. Damage that it finds is logged and repaired.
/// <para>Invariant: a digest without damage belongs to one applied index and one depth. If either changes during the
/// reads, the client has to ask again.</para></summary>
internal sealed class ReplicaDigests(
    OsdId osd, OrderedTable<PgId, PgReplica> replicas, ObjectStore store, BlockRepair repairs, Log log)
{
    /// <summary>Computes the digest of a replica at its applied index. Intact replicas with equal indexes have equal
    /// digests.</summary>
    public async ReactorTask<ControlReply> ComputeAsync(PgId id)
    {
        if (!replicas.TryGetValue(id, out PgReplica? pg) || pg.Group is null)
        {
            return ControlCodec.Reply(ControlStatus.StatusNotFound, $"osd.{osd.Value} holds no replica of pg {id}");
        }
        if (pg.Group.IsRecovering) { return BeingSupplied(id); }
        if (pg.Splits.IsForking) { return Splitting(id); }
        int depth = pg.Splits.Depth;
        ObjectAudit audit = new(store);
        List<ObjectChecksum> objects = [];
        DigestDamage damage = new(pg, store, repairs);
        ulong applied = pg.Group.Applied.Value;
        _ = await audit.ChecksumAsync(id, objects, damage);
        if (pg.Group.IsRecovering) { return BeingSupplied(id); }
        if (pg.Splits.Depth != depth) { return Splitting(id); }
        OnDamageFound(id, damage);
        if (damage is { Blocks: 0, HasHalfMoved: true })
        {
            return ControlCodec.Reply(ControlStatus.StatusAgain, $"pg {id} has not replayed its log since its start");
        }
        // Damage is reported even if the PG was written meanwhile: writes elsewhere do not undo it.
        if (damage.Blocks == 0 && pg.Group.Applied.Value != applied)
        {
            return ControlCodec.Reply(ControlStatus.StatusAgain, $"pg {id} is being written");
        }
        return new ControlReply
        {
            PgDigestResult = new PgDigestResult
            {
                Applied = applied,
                Objects = (ulong)objects.Count,
                Digest = ObjectChecksum.Combine(objects, audit.EmptyDigest),
                DamagedBlocks = (ulong)damage.Blocks,
                Damage = damage.First,
            },
        };
    }

    /// <summary>Refuses a digest while the replica receives its state. Its objects may be newer than its records say,
    /// and will be replaced anyway.</summary>
    private static ControlReply BeingSupplied(PgId id) =>
        ControlCodec.Reply(ControlStatus.StatusAgain, $"pg {id} is still being backfilled");

    /// <summary>Refuses a digest during a fork. Objects then leave while the applied index stays.</summary>
    private static ControlReply Splitting(PgId id) =>
        ControlCodec.Reply(ControlStatus.StatusAgain, $"pg {id} is splitting");

    /// <summary>Logs all damage that a digest found in a single line.</summary>
    private void OnDamageFound(PgId id, DigestDamage damage)
    {
        if (damage.Blocks == 0) { return; }
        log.Error(
            $"pg {id}: {damage.Blocks} damaged blocks found while comparing replicas, the first: {damage.First}");
    }

    /// <summary>Counts damaged blocks and has them repaired.</summary>
    private sealed class DigestDamage(PgReplica pg, ObjectStore store, BlockRepair repairs) : IObjectDamageSink
    {
        public long Blocks { get; private set; }
        public string First { get; private set; } = "";

        /// <summary>True if it has passed over <see cref="HalfMovedBlocks"/>, which are no damage.</summary>
        public bool HasHalfMoved { get; private set; }

        public void OnDamage(PgId group, ObjectId obj, ObjectDamage damage, int block)
        {
            repairs.OnDamage(group, obj, damage, block);
            Count(group, obj, damage, block);
        }

        public void OnBadRead(ObjectRead read, ObjectDamage damage, int block)
        {
            repairs.OnBadRead(read, damage, block);
            bool isHalfMoved = damage is ObjectDamage.BadBlock && read.KnowsCrcs
                && (HalfMovedBlocks.AwaitingReplay(pg, read.Object).Has(block) || repairs.WasReplayedOver(read));
            if (isHalfMoved) { HasHalfMoved = true; } else { Count(read.Group, read.Object, damage, block); }
        }

        private void Count(PgId group, ObjectId obj, ObjectDamage damage, int block)
        {
            if (Blocks++ > 0) { return; }
            First = $"image {obj.Image.Value} object {obj.Index} block {block}: "
                + (damage is ObjectDamage.Unreadable ? "the device did not give it back"
                    : block >= 0 && store.IsLost(group, obj, block) ? "marked as lost until it is written or trimmed"
                    : "contents do not match their checksum");
        }
    }
}
