using System;
using static Fastblock.Net.Transport.HelloFeatures;

namespace Fastblock.Net.Transport;

/// <summary>The features that each role of this version announces. There is no default: a new bit does not compile
/// before it has its line.</summary>
internal static class AnnouncedFeatures
{
    /// <summary>Announced to OSDs and clients.</summary>
    public static HelloFeatures OfOsd { get; } = Of(PeerRole.Osd);

    /// <summary>Announced to all peers.</summary>
    public static HelloFeatures OfMon { get; } = Of(PeerRole.Mon);

    /// <summary>Announced to monitors.</summary>
    public static HelloFeatures OfClient { get; } = Of(PeerRole.Client);

#pragma warning disable CS8524 // sets of several bits
    /// <returns>The roles that always announce one bit. Empty if it depends on the connection or a setting.</returns>
    public static PeerRole[] RolesOf(HelloFeatures bit) => bit switch
    {
        None or StateTransferLink or RepairLink or OpenMetrics => [],
        ScrubMarks or MemberChanges or Rewrites or LostBlocks or ReplicaReads or ObjectChanges or CompareAndWrite
            or ObjectLists or Positions or HalfFailures => [PeerRole.Osd],
        RaisedRevisions or FabricsRecords or KeyRecords or DeviceClasses or Reports => [PeerRole.Mon],
        EncryptedImages => [PeerRole.Mon, PeerRole.Client],
    };
#pragma warning restore CS8524

    private static HelloFeatures Of(PeerRole role)
    {
        HelloFeatures all = None;
        foreach (HelloFeatures bit in Enum.GetValues<HelloFeatures>())
        {
            if (Array.IndexOf(RolesOf(bit), role) >= 0) { all |= bit; }
        }
        return all;
    }
}
