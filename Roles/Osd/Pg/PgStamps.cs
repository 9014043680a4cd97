using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Raft.Host;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>The stamps of one PG: which snapshots a change belongs to, and when a snapshot can no longer change. The
/// stamps of an image never fall along the log. docs/internals/wire-protocol.md, "Snapshots".</summary>
internal sealed class PgStamps(PgReplica pg, PgShard shard)
{
    /// <summary>Leader: stamps that are in the log and above the applied ones, by image. Never iterated.</summary>
    private readonly Dictionary<ulong, ulong> _proposed = [];

    /// <summary>Decides whether this replica may serve a snapshot now. A leader that may not logs the stamp that it
    /// lacks.</summary>
    /// <param name="asked">Epoch of the map that the client used.</param>
    /// <returns>Ok, or the status to answer.</returns>
    public DataStatus Admit(ImageId id, ulong snapshot, Epoch asked)
    {
        DataStatus status = FindSnapshot(id, snapshot, asked);
        if (status != DataStatus.Ok) { return status; }
        if (pg.Group is not { IsRecovering: false, IsCorrupted: false } group) { return DataStatus.NotLeader; }
        if (pg.Sessions.Find(id)?.HasApplied(snapshot, group.Applied.Value) is true
            || Sabotage.Is(SabotageKind.SnapshotReadWithoutStamp))
        {
            return DataStatus.Ok;
        }
        if (!group.IsLeader) { return DataStatus.NotLeader; }
        bool hasRoom = pg.Admission.HasRoomFor(id);
        if (hasRoom && LastLogged(id) < snapshot) { _ = TryLog(id, snapshot, waiter: null); }
        return HaveWritersEnded(id, group.Applied.Value) ? DataStatus.Ok
            : hasRoom ? DataStatus.Again : DataStatus.NoSpace;
    }

    /// <summary>True if this PG refuses every writer that the map has ever named. Later writers begin after the map's
    /// snapshots, so those cannot change, and their reads need not wait for a commit.</summary>
    private bool HaveWritersEnded(ImageId id, ulong applied)
    {
        ImageSession? session = pg.Sessions.Find(id);
        if (session is not null && (session.IsOpen || session.FellowCount > 0 || session.AsOf > applied))
        {
            return false;
        }
        return shard.Map.TryGetImage(id, out ImageInfo? image)
            && ((session?.OwnerGeneration ?? 0) >= image.OwnerGeneration
                || Sabotage.Is(SabotageKind.UnopenedWriterIgnored));
    }

    private DataStatus FindSnapshot(ImageId id, ulong snapshot, Epoch asked)
    {
        bool isMapOld = asked > shard.Map.Epoch;
        if (!shard.Map.TryGetImage(id, out ImageInfo? image))
        {
            return isMapOld ? DataStatus.Again : DataStatus.NoSuchImage;
        }
        if (image.Pool != pg.Id.Pool) { return DataStatus.Invalid; }
        if (image.State == ImageState.Purging) { return DataStatus.NoSuchImage; }
        ImageSnapshots known = image.Snapshots;
        if (known.IsKept(snapshot)) { return DataStatus.Ok; }
        if (known.IsRaising && snapshot == known.Stamp)
        {
            return Sabotage.Is(SabotageKind.SnapshotReadBeforeTaken) ? DataStatus.Ok : DataStatus.Again;
        }
        return isMapOld && snapshot > known.Stamp ? DataStatus.Again : DataStatus.NoSuchSnapshot;
    }

    /// <summary>Leader: lets a new request in, and puts its stamp into the header.</summary>
    /// <returns>False if the client has to ask again.</returns>
    public bool TryAccept(in DataRequest request, ref PgOpHeader header)
    {
        if (request.Op == DataOp.Fill && Sabotage.Is(SabotageKind.FillStamped)) { header.Stamp = request.Stamp; }
        if (!request.IsMutation || request.Op == DataOp.Cancel) { return true; }
        if (shard.Gates.Holds(pg, request.Image)) { return false; }
        if (request.Stamp != 0 && request.Stamp > LastLogged(request.Image) && !TryBelieve(in request, ref header))
        {
            return false;
        }
        if (Sabotage.Is(SabotageKind.StampChosenOnArrival)) { header.Stamp = StampFor(in header); }
        return true;
    }

    /// <summary>Checks a new stamp against the map. One that is too high would keep all changes out of later
    /// snapshots. Without monitors the client is believed, since its I/O must go on.</summary>
    private bool TryBelieve(in DataRequest request, ref PgOpHeader header)
    {
        if (request.Stamp <= shard.Map.Epoch.Value && shard.Map.TryGetImage(request.Image, out ImageInfo? image))
        {
            header.Stamp = Math.Min(request.Stamp, Math.Max(image.Snapshots.Stamp, image.Snapshots.Hold));
            return true;
        }
        header.Stamp = request.Stamp;
        return !shard.HasMonitors(shard.Reactor.NowNanos) && request.Stamp <= request.Epoch.Value;
    }

    /// <summary>Leader: sets the stamp of an entry, right before it is proposed.</summary>
    public void Choose(ref PgOpHeader header)
    {
        if (header.Kind is PgOpKind.Rewrite or PgOpKind.PurgeImage or PgOpKind.CloseSession or PgOpKind.Cancel
            or PgOpKind.Withdrawal)
        {
            return;
        }
        if (Sabotage.Is(SabotageKind.StampChosenOnArrival) && header.Sequence != 0) { return; }
        header.Stamp = StampFor(in header);
    }

    private ulong StampFor(in PgOpHeader header)
    {
        ulong stamp = Math.Max(header.Stamp, LastLogged(header.ImageId));
        return shard.Map.TryGetImage(header.ImageId, out ImageInfo? image) && !Sabotage.Is(SabotageKind.TakenIgnored)
            ? Math.Max(stamp, image.Snapshots.Taken) : stamp;
    }

    /// <summary>Returns the highest stamp in a serving leader's log. All entries of earlier terms are
    /// applied.</summary>
    private ulong LastLogged(ImageId image) =>
        _proposed.TryGetValue(image.Value, out ulong stamp) ? stamp : pg.Sessions.Find(image)?.Stamp ?? 0;

    /// <summary>Leader: logs an entry that only raises the stamp.</summary>
    /// <returns>False if that is not possible now.</returns>
    public bool TryLog(ImageId image, ulong stamp, IProposalWaiter? waiter)
    {
        PgOpHeader header = new() { Kind = PgOpKind.Stamp, Image = image.Value, Stamp = stamp };
        if (!pg.IsServing
            || pg.Images.FindImage(image, default, out header.ImageBytes, out header.SizeGeneration) != DataStatus.Ok)
        {
            return false;
        }
        Choose(ref header);
        if (pg.Group!.TryPropose(header.Bytes, null, 0, default, waiter, out _) != Errno.None) { return false; }
        OnProposed(in header);
        return true;
    }

    public void OnProposed(in PgOpHeader header)
    {
        if (header.Stamp != 0 && header.Stamp > LastLogged(header.ImageId)) { _proposed[header.Image] = header.Stamp; }
    }

    public void OnApplied(in PgOpHeader op)
    {
        if (_proposed.Count > 0 && _proposed.TryGetValue(op.Image, out ulong stamp) && stamp <= op.Stamp)
        {
            _ = _proposed.Remove(op.Image);
        }
    }

    /// <summary>Forgets the proposals of earlier terms: each is applied or gone.</summary>
    public void OnLeaderReady() => _proposed.Clear();
}
