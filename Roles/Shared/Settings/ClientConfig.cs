namespace Fastblock.Roles.Shared.Settings;

/// <summary>Section [client]: every role that opens images.</summary>
internal sealed record ClientConfig
{
    public ReadPolicy ReadPolicy { get; init; }

    public FullPolicy WhenFull { get; init; }

    /// <summary>Name of this machine as its OSDs report it; empty = the system's host name.</summary>
    public string Host { get; init; } = "";

    /// <summary>Rack of this machine as its OSDs report it.</summary>
    public string Rack { get; init; } = "";

    /// <summary>Keys of encrypted images: a folder, a file or a program.</summary>
    public string ImageKeys { get; init; } = "";

    /// <summary>True if <see cref="ImageKeys"/> comes from --image-key.</summary>
    public bool IsImageKeyGiven { get; init; }
}
