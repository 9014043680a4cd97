namespace Fastblock.Net.Transport;

/// <summary>Each release has a level, which its hello announces. Processes work together if their levels are at most
/// one apart. A new entry, request or stored field is used only once the cluster has its level, which the leading
/// monitor raises when all servers have it. See docs/design/monitors.md, "Levels".</summary>
internal static class Levels
{
    /// <summary>Level of <see cref="PreviousRelease"/>. Still older releases announce it, too.</summary>
    public const uint Previous = 0;

    /// <summary>Level of <see cref="OwnRelease"/>.</summary>
    public const uint Own = 1;

    public const string PreviousRelease = "0.4.0";
    public const string OwnRelease = "0.5.0";

    /// <returns>Null if this release works with the sender of a hello, otherwise the reason.</returns>
    public static string? WhyNot(in Hello peer)
    {
        // The previous release announces no features on these connections, so only their level can be judged.
        bool tellsNoFeatures = peer.Features is HelloFeatures.StateTransferLink or HelloFeatures.RepairLink
            || (peer.IsControl && peer.Features is HelloFeatures.None);
        string name = peer.Role switch
        {
            PeerRole.Mon => $"mon.{peer.NodeId}",
            PeerRole.Osd => $"osd.{peer.NodeId}",
            _ => "the client",
        };
        return WhyNot(peer.Level, tellsNoFeatures ? ulong.MaxValue : (ulong)peer.Features, name);
    }

    /// <returns>Null if this release works with a process that has announced these, otherwise the reason.</returns>
    public static string? WhyNot(uint level, ulong features, string name)
    {
        if (level > Own + 1)
        {
            return $"{name} runs a release of level {level}, which is too new for {OwnRelease} with level {Own}: "
                + "upgrade one release at a time";
        }
        if (level == Previous && Net.Previous.IsOlder(features))
        {
            return $"{name} runs a release before {PreviousRelease}, which is too old for {OwnRelease}: upgrade it to "
                + $"{PreviousRelease} first";
        }
        return null;
    }
}
