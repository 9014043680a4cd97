namespace Fastblock.Net.Transport;

/// <summary>Each release has a level, which its hello announces. Processes work together if their levels are at most
/// one apart. A new entry, request or stored field is used only once the cluster has its level, which the leading
/// monitor raises when all servers have it. See docs/internals/HACKING.md.</summary>
internal static class Levels
{
    /// <summary>Level of release 0.4.0.</summary>
    public const uint Previous = 0;

    /// <summary>Level of this release.</summary>
    public const uint Own = 1;
}
