using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>Continuation of the PG from this replica alone, as a new incarnation
/// (<see cref="PgShard"/>.LostMajority).</summary>
internal sealed partial class PgReplica
{
    /// <summary>The map's record that tells this replica to become a new incarnation; null if there is none.</summary>
    public PgInfo? Refounds { get; set; }

    /// <summary>True while a task makes this replica the new incarnation.</summary>
    public bool IsRefounding { get; set; }

    /// <summary>True if the PG could continue from this replica: all of the state up to the end of its log is here. A
    /// replica that was created to join the group, but has not heard from it yet, has no state.</summary>
    public bool IsWhole => IsDurable && Group is { IsRecovering: false, IsCorrupted: false }
        && Group.Members != RaftMembers.Unknown && !IsTakingOver;

    /// <summary>Stores the state and restarts the log. Everything must be applied, and no data may exist only in the
    /// log.</summary>
    /// <returns>None, or the log's error if it has no room now: call again.</returns>
    public Errno Refound()
    {
        PgInfo info = Refounds!;
        RaftGroup old = Group!;
        if (!_isSalvaged) { AdvanceOverOthers(old.Applied.Value + 1); }
        FenceOldOwners();
        Errno status = StoreAll(listener: null, cleaning: false, out _);
        if (status != Errno.None) { return status; }
        LogIndex behind = _isSalvaged ? new LogIndex(_sessions.Applied) : default;
        status = _shard.Host.Refound(old, info.Incarnation, new RefoundWaiter(this), out RaftGroup? group, behind);
        if (status != Errno.None) { return status; }
        _isSalvaged = _hasCountedSkipped = WasWhole = false;
        _lateFailures = null;
        IsDurable = false;
        (Aside, MayGo) = (default, false);
        Group = group;
        Info = info; // a leader must know of the recovery, which the record describes
        (_releaseWanted, _storeReleases, _storeApplied) = (0, 0, 0); // these belong to the previous log
        return Errno.None;
    }

    /// <summary>Keeps out owners older than the newest one that the monitors know. That owner may have opened the image
    /// at a majority without this replica. It was then promised that no more writes of earlier owners would
    /// land.</summary>
    private void FenceOldOwners()
    {
        foreach (ImageInfo image in _shard.Map.Images)
        {
            if (Images.Meets(image) && image.State == ImageState.Ready)
            {
                // Even the present owner has to open the image again if its applied writes are not known.
                ulong first = image.OwnerGeneration + (_isSalvaged ? 1UL : 0);
                _sessions.Fence(image.Id, first, (ulong)image.SizeBytes, image.SizeGeneration);
            }
        }
    }

    /// <summary>The map's record, even if this replica does not follow it yet. Null if the map has not arrived, or if
    /// the PG is deleted.</summary>
    public PgInfo? Known => Info ?? (_shard.Map.TryGetPg(Id, out PgInfo? info) ? info : null);

    /// <summary>True if the PG lost its majority and continued from one replica, which may have
    /// missed removals and cuts.</summary>
    public bool IsFromOneReplica => Known?.Recovery is { From: not null };

    /// <summary>Marks the new incarnation as durable.</summary>
    private sealed class RefoundWaiter(PgReplica pg) : IProposalWaiter
    {
        public void OnCommitted(LogIndex index) => pg.IsDurable = true;

        public void OnDropped(LogIndex index) { }
    }
}
