using System;

namespace Fastblock.Roles.Shared.Settings;

/// <summary>Settings about the readers of a role's metrics.</summary>
/// <param name="Section">Section of these settings.</param>
/// <param name="TokenFile">File with the token that readers must show; empty = none.</param>
/// <param name="TlsFolder">Folder with the certificate for TLS; empty = no TLS.</param>
internal sealed record MetricsKeys(string Section, string TokenFile = "", string TlsFolder = "")
{
    /// <summary>Tells on any thread whether the cluster requires keys; null = it never does. Not a setting: the role
    /// adds it.</summary>
    public Func<bool>? AreKeysRequired { get; init; }
}
