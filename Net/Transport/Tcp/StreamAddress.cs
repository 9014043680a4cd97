namespace Fastblock.Net.Transport.Tcp;

/// <summary>Address of a stream socket: an internet address or the path of a unix socket. Exactly one is set.</summary>
internal readonly record struct StreamAddress(NetAddress? Internet, string? UnixPath)
{
    /// <summary>Length of the longest path of a unix socket in bytes: sun_path without its final zero.</summary>
    public const int UnixPathBytesMax = 107;

    /// <summary>True if only the owner of a listening unix socket, root and <see cref="Group"/> may connect. Otherwise
    /// the umask decides.</summary>
    public bool IsPrivate { get; init; }

    /// <summary>Id of the group that may use a private socket; null = none.</summary>
    public uint? Group { get; init; }

    public static StreamAddress OfInternet(NetAddress address) => new(address, null);

    public static StreamAddress OfUnix(string path) => new(null, path);

    public override string ToString() => Internet is not null ? Internet.ToString() : $"unix:{UnixPath}";
}
