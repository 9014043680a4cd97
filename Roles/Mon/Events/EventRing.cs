namespace Fastblock.Roles.Mon.Events;

/// <summary>Part of the log that keeps an event. Each has its own room and its own rate, so a flood of one kind hides
/// no other. The numbers are part of the store's keys.</summary>
internal enum EventRing
{
    /// <summary>Things that happen to servers and to the cluster's health.</summary>
    Servers = 0,

    /// <summary>Changes of the cluster, its pools and its OSDs by operators.</summary>
    Cluster = 1,

    /// <summary>Changes of images and their owners. A client sees those of its own images.</summary>
    Images = 2,

    /// <summary>Changes of keys, and all other commands. Only administrators see them.</summary>
    Admin = 3,

    /// <summary>Changes of the keys of administrators. They have no rate, since only administrators cause them, and
    /// only these see them.</summary>
    Administrators = 4,
}
