namespace Fastblock.Roles.Shared.Cluster;

/// <summary>Stage in the life of a PG. Values are in map records.</summary>
internal enum PgState : byte
{
    /// <summary>The named OSDs create their replicas; nothing was ever acknowledged.</summary>
    Creating = 0,

    /// <summary>A majority has reported its replica durable. From now on an OSD without a replica has lost
    /// it and must not create it.</summary>
    Active = 1,

    /// <summary>The replicas of its parent make it, by a split. It may serve before the map says so.</summary>
    Forking = 25,
}
