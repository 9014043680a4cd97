using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>Judges the reads of a client without a session. Its map may be old, and so may that of the
/// OSD.</summary>
internal static class OutdatedReaders
{
    /// <returns>Ok, or the status to answer.</returns>
    public static DataStatus Judge(ClusterMap map, PgSessions sessions, ReadOp op)
    {
        if (op.OwnerGeneration != 0 || op.IsForHeir) { return DataStatus.Ok; }
        // Neither map tells what has happened to the image, or whether it concerns this reader.
        ulong logged = sessions.Find(op.Target.Image)?.WithdrawnAt ?? 0;
        if (op.Epoch.Value < logged && map.Epoch.Value < logged && !Sabotage.Is(SabotageKind.LoggedWithdrawalIgnored))
        {
            return DataStatus.Again;
        }
        if (!map.TryGetImage(op.Target.Image, out ImageInfo? image)) { return DataStatus.Ok; }
        if ((image.IsEmptied || image.IsStandby) && op.Stamp == 0)
        {
            return op.Epoch > map.Epoch ? DataStatus.Again : DataStatus.NoSuchImage; // a newer map may restore it
        }
        // A gateway with an older map may read for a host that has lost the image: docs/design/front-ends.md,
        // "Withdrawals".
        return op.Epoch.Value < image.WithdrawnAt && op.Link!.MayBeGateway ? DataStatus.Again : DataStatus.Ok;
    }

    /// <summary>Leader: decides whether the epoch of a withdrawal may be logged.</summary>
    /// <returns>Ok, or the status to answer.</returns>
    public static DataStatus JudgeWithdrawal(PgShard shard, in DataRequest request)
    {
        if (shard.Map.Cluster is not { HasOwnLevel: true }) // an older replica could not read the entry
        {
            return request.Epoch > shard.Map.Epoch ? DataStatus.Again : DataStatus.NotSupported;
        }
        // An invented epoch would stop the image's readers for good. Only a leader that gets no map believes it.
        bool awaitsMap = request.Since > shard.Map.Epoch.Value && shard.HasMonitors(shard.Reactor.NowNanos);
        return awaitsMap ? DataStatus.Again : DataStatus.Ok;
    }
}
