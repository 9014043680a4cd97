using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.State;

/// <summary>What the sender of a request may do. Only <see cref="KeyRights"/> limit what a decision shows or changes.
/// Nodes are limited before that, to the few requests that they may send.</summary>
internal closed record Rights
{
    public bool IsAdmin => Has(AuthRight.Admin);

    /// <summary>The part of the cluster that an answer may show.</summary>
    public MapView View => this switch
    {
        KeyRights(var key) => MapView.Of(key),
        NoKeyNeeded or NodeRights => MapView.All,
    };

    /// <inheritdoc cref="ClientInfo.Has"/>
    public bool Has(AuthRight right) => this switch
    {
        KeyRights(var key) => key.Has(right),
        NoKeyNeeded or NodeRights => true,
    };

    /// <inheritdoc cref="ClientInfo.Allows(AuthLevel, PoolId, ImageId)"/>
    public bool Allows(AuthLevel level, PoolId pool, ImageId image) => this switch
    {
        KeyRights(var key) => key.Allows(level, pool, image),
        NoKeyNeeded or NodeRights => true,
    };

    /// <inheritdoc cref="ClientInfo.Allows(AuthLevel, PoolId)"/>
    public bool Allows(AuthLevel level, PoolId pool) => this switch
    {
        KeyRights(var key) => key.Allows(level, pool),
        NoKeyNeeded or NodeRights => true,
    };

    /// <inheritdoc cref="ClientInfo.MayWrite"/>
    public bool MayWrite(ImageInfo image) => this switch
    {
        KeyRights(var key) => key.MayWrite(image),
        NoKeyNeeded or NodeRights => true,
    };
}

/// <summary>The cluster asks this peer for no key, so it may do everything.</summary>
internal sealed record NoKeyNeeded : Rights
{
    public static NoKeyNeeded Instance { get; } = new();
}

/// <summary>An OSD or a monitor with its key.</summary>
internal sealed record NodeRights(Caller Node) : Rights;

/// <summary>A client with a key that the cluster knows.</summary>
internal sealed record KeyRights(ClientInfo Key) : Rights;
