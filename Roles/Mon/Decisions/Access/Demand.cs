using System;
using System.Collections.Generic;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;

namespace Fastblock.Roles.Mon.Decisions.Access;

/// <summary>What a request demands of its sender. <see cref="Demands"/> has that of each request.</summary>
internal closed record Demand
{
    /// <summary>Keys that may send the request although they do not meet the demand. It counts only for the whole
    /// demand, not for a part of <see cref="BothDemands"/>.</summary>
    public Also Exempt { get; private init; }

    public Demand Or(Also keys) => this with { Exempt = Exempt | keys };
}

/// <summary>No right, but the key of a client.</summary>
/// <param name="AdmitsNodes">True if the key of an OSD or a monitor will do, too.</param>
internal sealed record KeyDemand(bool AdmitsNodes) : Demand;

/// <summary>The key of a node. No client has one, not even an administrator.</summary>
/// <param name="Role">Null = an OSD or a monitor.</param>
/// <param name="Id">Null = any of them.</param>
internal sealed record NodeDemand(PeerRole? Role, uint? Id) : Demand;

internal sealed record AdminDemand : Demand;

/// <summary>Another right that concerns the whole cluster.</summary>
/// <param name="Doing">Verb for refusals, as in "add OSDs".</param>
internal sealed record ClusterDemand(AuthRight Right, string Doing) : Demand;

/// <summary>The right to read, write or manage each of the targets.</summary>
internal sealed record ImagesDemand(AuthLevel Level, List<CommandTarget> Targets) : Demand;

/// <summary>The right to take snapshots of each of the targets, which the right to manage includes.</summary>
internal sealed record BackupDemand(List<CommandTarget> Targets) : Demand;

/// <summary>A right to each volume of a subsystem.</summary>
/// <param name="Name">The subsystem, as the caller has named it.</param>
/// <param name="Volumes">Empty if the subsystem does not exist, or is free to take.</param>
/// <param name="Otherwise">The target in that case, and if the caller may read none of the volumes.</param>
internal sealed record SubsystemDemand(AuthLevel Level, string Name, List<CommandTarget> Volumes,
    CommandTarget Otherwise) : Demand;

/// <summary>The right to manage the targets that stand for the subsystem with this NQN.</summary>
internal sealed record NqnDemand(string Nqn, List<CommandTarget> Targets) : Demand;

internal sealed record BothDemands(Demand First, Demand Second) : Demand;

/// <summary>Kinds of keys that can be exempt from a demand.</summary>
[Flags]
internal enum Also
{
    None = 0,

    /// <summary>A token for 'fastblock join'. It may send no request that does not name it.</summary>
    Token = 1,

    /// <summary>The key of any host.</summary>
    AnyHost = 2,

    /// <summary>The key of a host, if the request concerns only that host, as <see cref="HostAccess"/> says.</summary>
    OwnHost = 4,

    /// <summary>A key with the right to work.</summary>
    Worker = 8,

    /// <summary>A key that manages all pools.</summary>
    ManagerOfAll = 16,
}
