using System.Collections.Generic;
using System.Linq;

namespace Fastblock.Tests.Sim.Harness;

/// <summary>The places that runs of the simulator must get to, by name; see
/// <see cref="Native.Base.Reached"/>.</summary>
internal static class CoverageMarks
{
    /// <summary>Marks of the scenarios with snapshots.</summary>
    private static readonly string[] OfSnapshots =
    [
        "history: a block was kept twice",
        "history: a covered block leaves the log",
        "history: freed as a whole",
        "history: stored rows trimmed",
        "history: taken from another replica",
        "osd: a change waits for room",
    ];

    /// <summary>What must be reached at least once. Not what some single seed happens to reach, which the next change
    /// loses: that has a test that goes there straight, see <see cref="ReachesAttribute"/>.</summary>
    public static readonly IReadOnlyList<string> InFixedSeeds =
    [
        .. OfSnapshots,
        "osd: one of a pair goes on alone",
        "raft: answer of a predecessor ignored",
        "raft: campaign on transfer",
        "raft: doubtful votes are not enough",
        "raft: doubtful votes are outweighed",
        "replication: replicas doubt a tail that was cut off",
        "raft: configuration taken back",
        "raft: conflicting suffix dropped",
        "raft: follower needs a state transfer",
        "raft: follower without room",
        "raft: heartbeat set agreed again",
        "raft: in-flight entries given up",
        "raft: leader without a majority steps down",
        "raft: leadership handed to the preferred leader",
        "raft: lease of members that stand still together",
        "raft: member made again begins again",
        "raft: next follower's turn for a state transfer",
        "raft: removed leader steps down",
        "raft: reply of a removed member ignored",
        "raft: takes no part any more",
        "raft: vote request ignored under a lease",
        "replication: a replica made the only member of a new incarnation",
        "replication: ceiling of terms raised",
        "replication: clients' entries wait for a peer's log",
        "replication: clients' entries wait for the log's cleaner",
        "replication: a shunned node lets others lead",
        "replication: looks for a leader beyond the known members",
        "replication: read by a read-index round",
        "replication: read served by a follower",
        "replication: read under the lease",
        "replication: reads on a follower given up",
        "replication: slow peer without room gets a pause",
        "log: a known gap met again",
        "log: damaged batch restored from a later one",
        "log: entry copied by the cleaner",
        "log: everything is live",
        "log: full",
        "log: lost batches reported",
        "log: torn tail cut off",
        "log: wrapped",
        "log: a free segment is prewritten",
        "objects: free units are prewritten",
        "objects: a block gets a new place",
        "objects: a block overwrites its own page",
        "objects: a hot object is gathered",
        "objects: a large write stays where it was written",
        "objects: a new slot waits for borrowed pages",
        "objects: a page leaves a sparse unit",
        "objects: a read waits for a place page",
        "objects: a slot is gathered",
        "objects: a small write stays where it was written",
        "objects: a start gives up scattered pages",
        "objects: an installation finds no whole unit",
        "objects: blocks become patches",
        "objects: pages in use rebuilt",
        "objects: place page lost",
        "objects: place page written",
        "objects: scattered pages freed",
        "objects: a read waits for the leader's own log",
        "osd: a map from before a cut is not believed",
        "osd: a map from before a purge is not believed",
        "client: cut off from an OSD",
        "osd: read of a stalled PG given up",
        "osd: write of a stalled PG given up",
        "osd: a busy device passes its trial",
        "osd: an outlier is shunned",
        "osd: read given up on a slow device",
        "osd: request forwarded to the leader",
        "osd: a peer's word is overruled",
        "osd: device is an old copy",
        "osd: diverged replica given up",
        "osd: diverged replica kept",
        "osd: replica kept until its voters have heard the word",
        "osd: stale replica kept",
        "osd: the monitors name a foreign position",
        "osd: a stored state serves a further release",
        "osd: block repaired",
        "osd: blocks without a place get new ones",
        "osd: block taken from another replica",
        "osd: differing block overwritten before its repair",
        "osd: emptied device stays out",
        "osd: entry laid over the objects again",
        "osd: entry refused at apply",
        "osd: state transfer held back for clients",
        "osd: state transfer lets the log go",
        "osd: state transfer sends only what has changed",
        "osd: state transfer waits for others",
        "osd: no replica made before the map knows of the boot",
        "osd: object of no image emptied",
        "osd: partial block merged",
        "osd: repeated request recognised",
        "osd: replica deleted that its group has let go",
        "osd: replica made to join its group",
        "osd: replicas brought in line",
        "osd: replica of an OSD that was removed",
        "osd: replica of an incarnation that was given up",
        "osd: scrub complete",
        "osd: scrub found a difference",
        "osd: stale owner refused",
        "osd: state handed over",
        "osd: wrong copy is the leader's",
        "mon: an old store is noticed",
        "mon: ids passed by before an OSD is heard",
        "mon: newest map taken over from an OSD",
        "mon: removed one ends",
        "mon: silent OSD put out",
        "mon: without a leader, asks who the monitors are",
        "mon: a PG is found on OSDs that the map does not name",
        "mon: gateway fenced for a withdrawal",
        "osd: read without a commit",
        "osd: state transfer leaves out a removed image",
        "client: an OSD that lives was asked again",
        "client: objects without data left out",
        "sim: I/O beyond a cut refused by an OSD",
        "sim: I/O beyond the end refused by the client",
        "sim: OSD added",
        "sim: OSD in again",
        "sim: OSD out",
        "sim: a client joined on a second core",
        "sim: OSD removed",
        "sim: device swapped for an empty one",
        "sim: disk hung under a leader",
        "sim: image removed under its client",
        "sim: leading monitor removed",
        "sim: lost replica taken out of its group",
        "sim: monitor added",
        "sim: monitor made again",
        "sim: monitor removed",
        "sim: only monitor with an empty device",
        "sim: removed replica made again",
        "sim: replica deleted",
        "sim: replica made to join",
        "sim: restarted node goes by an old map",
        "sim: torn block at a power cut",
        "sim: place page repaired by a read",
        "sim: place page repaired by a scrub",
        "sim: scattered page repaired by a read",
        "sim: scattered page repaired by a scrub",
        "sim: whole logs compared",
        "sim: write answered with no space",
    ];

    /// <summary>Reached by one of some hundred long seeds of `mixed`.</summary>
    public static readonly IReadOnlyList<string> OnlyInLongRuns =
    [
        "objects: checksum page taken from another replica",
        "osd: checksum page repaired",
        "osd: damaged block brought home for repair",
        "sim: I/O goes on without monitors",
    ];

    /// <summary>Seeds after which no mark is missing by chance.</summary>
    private const long SeedsForMarks = 1_000;

    /// <summary>The same, for <see cref="OnlyInLongRuns"/>.</summary>
    private const long SeedsForRareMarks = 10_000;

    /// <summary>Scenarios of their own get there, and `mixed` seldom or never.</summary>
    private static readonly HashSet<string> NotInMixed =
    [
        .. OfSnapshots,
        "objects: a block gets a new place",
        "objects: a block overwrites its own page",
        "objects: a hot object is gathered",
        "objects: a new slot waits for borrowed pages",
        "objects: a page leaves a sparse unit",
        "objects: a read waits for a place page",
        "objects: a slot is gathered",
        "objects: a start gives up scattered pages",
        "objects: an installation finds no whole unit",
        "objects: pages in use rebuilt",
        "objects: place page lost",
        "objects: place page written",
        "objects: scattered pages freed",
        "osd: blocks without a place get new ones",
        "sim: place page repaired by a read",
        "sim: place page repaired by a scrub",
        "sim: scattered page repaired by a read",
        "sim: scattered page repaired by a scrub",
        "osd: a peer's word is overruled",
        "osd: device is an old copy",
        "osd: diverged replica given up",
        "osd: diverged replica kept",
        "osd: replica kept until its voters have heard the word",
        "osd: stale replica kept",
        "osd: the monitors name a foreign position",
        "client: cut off from an OSD",
        "osd: read of a stalled PG given up",
        "osd: write of a stalled PG given up",
        "osd: a busy device passes its trial",
        "osd: read given up on a slow device",
        "raft: heartbeat set agreed again",
        "raft: answer of a predecessor ignored",
        "raft: configuration taken back",
        "raft: lease of members that stand still together",
        "raft: member made again begins again",
        "raft: next follower's turn for a state transfer",
        "raft: takes no part any more",
        "replication: a replica made the only member of a new incarnation",
        "replication: clients' entries wait for a peer's log",
        "replication: clients' entries wait for the log's cleaner",
        "replication: leaderships left to others by a device that hangs",
        "log: everything is live",
        "log: torn tail cut off",
        "osd: emptied device stays out",
        "osd: state transfer lets the log go",
        "osd: object of no image emptied",
        "osd: replicas brought in line",
        "osd: replica of an OSD that was removed",
        "osd: replica of an incarnation that was given up",
        "mon: a PG is found on OSDs that the map does not name",
        "mon: gateway fenced for a withdrawal",
        "osd: read without a commit",
        "osd: state transfer leaves out a removed image",
        "osd: wrong copy is the leader's",
        "client: an OSD that lives was asked again",
        "sim: disk hung under a leader",
        "sim: lost replica taken out of its group",
        "sim: monitor made again",
        "sim: only monitor with an empty device",
        "sim: removed replica made again",
        "sim: replica deleted",
        "sim: replica made to join",
        "sim: restarted node goes by an old map",
        "sim: write answered with no space",
        "osd: differing block overwritten before its repair",
        "osd: scrub found a difference",
    ];

    /// <summary>All that are looked for and not among these.</summary>
    public static IEnumerable<string> NotIn(IReadOnlyDictionary<string, long> reached)
    {
        foreach (string mark in (IEnumerable<string>)[.. InFixedSeeds, .. OnlyInLongRuns])
        {
            if (!reached.ContainsKey(mark)) { yield return mark; }
        }
    }

    /// <summary>Marks that so many long seeds of `mixed` should have reached and have not.</summary>
    public static List<string> MissingInMixed(IReadOnlyDictionary<string, long> reached, long seeds)
    {
        var missing = new List<string>();
        foreach (string mark in NotIn(reached))
        {
            long least = OnlyInLongRuns.Contains(mark) ? SeedsForRareMarks : SeedsForMarks;
            if (seeds >= least && !NotInMixed.Contains(mark)) { missing.Add(mark); }
        }
        return missing;
    }
}
