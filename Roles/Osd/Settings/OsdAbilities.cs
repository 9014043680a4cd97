using Fastblock.Net.Codec;

namespace Fastblock.Roles.Osd.Settings;

/// <summary>Abilities of an OSD beyond the first version of the protocol, as bits of Hello.Features on every connection
/// between OSDs. In a rolling upgrade old and new OSDs share PGs. A leader uses no ability that some replica needs but
/// has not announced. The bits below these give the purpose of a connection.</summary>
internal static class OsdAbilities
{
    /// <summary>Entries that mark the index at which a scrub compares replicas.</summary>
    public const ulong ScrubMarks = 4;

    /// <summary>Groups whose members change: their configurations in the log, and at the
    /// beginning of a state transfer.</summary>
    public const ulong MemberChanges = 8;

    /// <summary>Entries that make the copies of a block equal.</summary>
    public const ulong Rewrites = 16;

    /// <summary>Blocks without a good copy in a state transfer.</summary>
    public const ulong LostBlocks = 32;

    /// <summary>State transfers that send only the changed parts of an object.</summary>
    public const ulong ObjectChanges = 128;

    /// <inheritdoc cref="DataAbilities.ReplicaReads"/>
    public const ulong ReplicaReads = DataAbilities.ReplicaReads;

    /// <inheritdoc cref="DataAbilities.CompareAndWrite"/>
    public const ulong CompareAndWrite = DataAbilities.CompareAndWrite;

    /// <inheritdoc cref="DataAbilities.ObjectLists"/>
    public const ulong ObjectLists = DataAbilities.ObjectLists;

    /// <summary>Connections that begin with the positions of both logs.</summary>
    public const ulong Positions = 1UL << 29;

    /// <inheritdoc cref="DataAbilities.HalfFailures"/>
    public const ulong HalfFailures = DataAbilities.HalfFailures;

    /// <summary>All abilities that this version announces.</summary>
    public const ulong All = ScrubMarks | MemberChanges | Rewrites | LostBlocks | ObjectChanges | ReplicaReads
        | CompareAndWrite | ObjectLists | Positions | HalfFailures;
}
