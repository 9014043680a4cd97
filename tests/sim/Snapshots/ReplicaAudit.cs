using System;
using System.Linq;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>Asks one shard itself for a snapshot, so that no other replica can answer in its place.</summary>
internal sealed class ReplicaAudit(SnapshotScenario scenario, OsdNode osd, OsdShard shard, TakenSnapshot snapshot)
{
    private int ObjectSectors => (int)(scenario.Draw.ObjectBytes / Units.SectorBytes);

    /// <summary>Requires the known contents, and each object that differs in the list of changed ones.</summary>
    /// <param name="since">Null = an image of zeros.</param>
    /// <returns>The number of sectors that were compared; null = a move has taken a replica away.</returns>
    public int? Run(TakenSnapshot? since)
    {
        int compared = 0;
        for (int first = 0; first < snapshot.Contents!.Length; first += VolumePort.MaxSectors)
        {
            ObjectId target = new(snapshot.Volume.Id, (uint)(first / ObjectSectors));
            PgId pg = shard.Map.PgOf(shard.Map.Pools.Single(), target);
            if (!shard.TryGetPg(pg, out _)) { continue; }
            int count = Math.Min(VolumePort.MaxSectors, snapshot.Contents.Length - first);
            if (Ask(pg, DataOp.Read, first, count, 0) is not { } data) { return null; }
            Array.Resize(ref data, count * Units.SectorBytes);
            snapshot.RequireSame(snapshot.Volume.ValuesOf(data, first), first, osd.Host.Name);
            compared += count;
            if (!Enumerable.Range(first / Volume.BlockSectors, VolumePort.MaxSectors / Volume.BlockSectors)
                .Any(block => snapshot.Differs(block, since)))
            {
                continue;
            }
            if (Ask(pg, DataOp.ListObjects, 0, Volume.BlockSectors, since?.Id ?? 0) is not { } answer) { return null; }
            ReadOnlySpan<uint> list = MemoryMarshal.Cast<byte, uint>(answer.AsSpan());
            if (list.Slice(2, (int)list[0]).Contains(target.Index)) { continue; }
            throw new SimFailure($"{osd.Host.Name} does not list object {target.Index} of {snapshot} since {since}");
        }
        return compared;
    }

    /// <summary>True if the replica is gone, and the map no longer wants it here.</summary>
    private bool HasMoved(PgId pg) => !shard.TryGetPg(pg, out _)
        && shard.Map.TryGetPg(pg, out PgInfo? info) && !info.Has(shard.Identity.Id);

    private byte[]? Ask(PgId pg, DataOp op, int first, int count, ulong since)
    {
        bool hasFailed = false; // a move excuses only a replica that has put the request off
        for (int attempt = 0; ; attempt++)
        {
            AnswerRecorder client = new();
            osd.Host.Process!.Seats[shard.Index].Do(() => shard.OnDataRequest(new ClientLink(shard, client), new()
            {
                Op = op,
                Flags = DataFlags.AnyReplica,
                Pg = pg,
                Epoch = shard.Map.Epoch,
                Image = snapshot.Volume.Id,
                ObjectIndex = (uint)(first / ObjectSectors),
                OffsetBytes = (uint)(first % ObjectSectors * Units.SectorBytes),
                LengthBytes = (uint)(count * Units.SectorBytes),
                Stamp = snapshot.Id,
                Since = since,
            }, null));
            bool isAnswered = scenario.World.RunUntil(() => client.Answers.Count > 0, 30 * Units.NanosPerSecond);
            if (isAnswered && client.Answers[0] == DataStatus.Ok) { return client.LastData; }
            hasFailed |= isAnswered
                && client.Answers[0] is not (DataStatus.NoSuchPg or DataStatus.NotLeader or DataStatus.Again);
            if (isAnswered && !hasFailed && HasMoved(pg)) { return null; }
            if (!isAnswered || attempt == 600) // a shunned OSD serves nothing for minutes
            {
                throw new SimFailure($"{osd.Host.Name} {pg}: no {op} of {snapshot}: {string.Concat(client.Answers)}");
            }
            scenario.World.RunFor(Units.NanosPerSecond);
        }
    }
}
