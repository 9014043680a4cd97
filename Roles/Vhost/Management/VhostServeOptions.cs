using Fastblock.Roles.Client.FrontEnd;

namespace Fastblock.Roles.Vhost.Management;

/// <summary>Options of `fastblock vhost`.</summary>
internal sealed record VhostServeOptions() : FrontEndOptions("vhost")
{
    /// <summary>Folder of the sockets and of the list of disks.</summary>
    public required string Folder { get; init; }

    /// <summary>Path of the management socket.</summary>
    public required string RpcSocket { get; init; }

    /// <summary>Id of the group that may use the disks' sockets; null = none.</summary>
    public uint? SocketGroup { get; init; }
}
