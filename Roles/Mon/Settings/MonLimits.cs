using Fastblock.Native.Base;

namespace Fastblock.Roles.Mon.Settings;

/// <summary>Limits on what a monitor keeps, and on what it does at a time.</summary>
internal static class MonLimits
{
    /// <summary>Outcomes of commands kept for repetitions: far more than clients repeat
    /// within their time-outs.</summary>
    public const int RememberedRequests = 4096;

    /// <summary>The same where the stores have <see cref="RoomyStoreBytes"/>. Shared commits make thousands
    /// of outcomes in a second.</summary>
    public const int ManyRememberedRequests = 65_536;

    /// <summary>Answers that the leader keeps in memory, and so the life of a ticket. It outlasts the wait in a full
    /// queue.</summary>
    public const int RecentAnswers = 2 * QueuedCommands;

    public const long RoomyStoreBytes = 128 * Units.MiB;

    /// <summary>Outcomes that even the smallest tenant keeps.</summary>
    public const int LeastTenantOutcomes = 128;

    /// <summary>Revisions whose changed keys are kept for watchers that lag; one that lags further gets the whole
    /// map.</summary>
    public const int HistoryRevisions = 1024;

    /// <summary>Changed keys kept over all those revisions: a pool of many PGs is one
    /// revision with many keys.</summary>
    public const int HistoryKeys = 65_536;

    /// <summary>Maximum number of waiting commands; further ones are answered Again.</summary>
    public const int QueuedCommands = 4096;

    /// <summary>Commands that share one commit. More would displace the outcomes of a tenant before their answers.
    /// </summary>
    public const int SharedCommands = LeastTenantOutcomes;

    /// <summary>Bytes of changes after which no further command shares a commit.</summary>
    public const int SharedBytes = (int)(256 * Units.KiB);

    /// <summary>Maximum number of permanent monitors: five, and room to replace one or two at a time. With as many
    /// outgoing ones they are still within what one configuration can name.</summary>
    public const int Monitors = 7;

    /// <summary>Connections of clients to one monitor.</summary>
    public const int Watchers = 16_384;

    /// <summary>Prefixes of a watcher, which each key is compared with; one that names
    /// more gets the whole map.</summary>
    public const int WatchPrefixes = 16;

    /// <summary>Maximum length of a prefix. A longer one is left out: prefixes name kinds of records, or the PGs of a
    /// pool.</summary>
    public const int WatchPrefixChars = 64;

    /// <summary>Bytes of keys and values in one push; larger changes come in parts. A watcher with more than this in
    /// its queue gets nothing for now.</summary>
    public const int PushBytes = (int)(256 * Units.KiB);

    /// <summary>Bytes that are pushed to all watchers in one turn of the reactor: less than a millisecond.</summary>
    public const int PushTurnBytes = (int)Units.MiB;

    /// <summary>Minimum time between two checks of watchers that lag: while some accept data, and otherwise.</summary>
    public const long PushSpacingNanos = Units.NanosPerMilli;
    public const long PushIdleNanos = 20 * Units.NanosPerMilli;

    /// <summary>Clients that are sent the whole map at the same time; the others wait for their turn.</summary>
    public const int WholeMapsAtOnce = 16;

    /// <summary>Time without progress after which a client that is being sent the whole map no longer counts among
    /// them.</summary>
    public const long SlowNewcomerNanos = 250 * Units.NanosPerMilli;

    /// <summary>Time for which a map stays encoded when no watcher takes it.</summary>
    public const long MapsKeptNanos = 10 * Units.NanosPerSecond;

    /// <summary>Largest transaction: a pool with the most PGs has about 2 MiB of records.</summary>
    public const int TransactionBytes = (int)(4 * Units.MiB);

    /// <summary>PGs per transaction when their state changes: keeps each one short.</summary>
    public const int PgsPerTransaction = 1024;

    /// <summary>OSDs whose disks the status page names. In a larger cluster, these are OSDs that are down.</summary>
    public const int DisksShown = 256;

    /// <summary>Clients whose records one transaction changes by the way: each may have 4 KiB of rights.</summary>
    public const int ClientsPerTransaction = 256;

    /// <summary>Minimum time between two of the leader's checks. A check covers all PGs, and its result is a new epoch
    /// for all clients and OSDs. So one check covers everything that OSDs have reported meanwhile.</summary>
    public const long TickSpacingNanos = 50 * Units.NanosPerMilli;

    /// <summary>Hysteresis: a full or nearly full OSD stays so until usage drops by
    /// this many percentage points.</summary>
    public const int FullMarginPercent = 3;

    /// <summary>Minimum time for which an OSD counts as full after it has said that it has no room.</summary>
    public const long NoRoomNanos = 5 * Units.NanosPerSecond;

    /// <summary>Time in which an OSD that returns can catch up with removals. Writes that it has no room for wait
    /// meanwhile. With the mark of a full OSD they would fail.</summary>
    public const long CatchUpNanos = 10 * Units.NanosPerSecond;

    /// <summary>Maximum number of readers of images that are remembered.</summary>
    public const int Readers = 65_536;

    /// <summary>Owners and readers after which a page of their list takes no further image.</summary>
    public const int SessionsListed = 4096;

    /// <summary>Maximum number of front ends and other clients whose versions are remembered.</summary>
    public const int ClientsListed = 4096;

    /// <summary>Largest report of a server about its version and settings.</summary>
    public const int ReportBytes = (int)(8 * Units.KiB);

    /// <summary>Maximum number of roles and servers for which settings are kept.</summary>
    public const int ConfigTargets = 1024;

    /// <summary>Maximum number of images that 'fastblock top' gets.</summary>
    public const int ImagesRanked = 1000;

    /// <summary>Number of images, the busiest, that have metrics of their own.</summary>
    public const int ImagesWatched = 100;

    /// <summary>Maximum number of peers without a key that a status names.</summary>
    public const int PlainPeersListed = 256;

    /// <summary>Maximum number of details per problem: a thousand cases of one problem are not all listed.</summary>
    public const int DetailsListed = 16;

    /// <summary>Maximum number of images that a status names as waiting to be freed.</summary>
    public const int FreeingListed = 16;

    /// <summary>Number of PGs that one tick checks for freed images: tens of milliseconds of work. The check of an
    /// image that has begun is always completed.</summary>
    public const int FreeingLooks = 16_384;

    /// <summary>Maximum number of removed and cut images that wait to be freed. Every PG remembers each of them, and
    /// lists them in its reports. Only a PG without a leader lets many of them pile up.</summary>
    public const int ImagesFreeing = 1000;

    /// <summary>Images per transaction when they are freed: keeps each one short.</summary>
    public const int ImagesPerTransaction = 1024;

    /// <summary>Images whose snapshots wait or are being taken. Further requests are answered Again.</summary>
    public const int ImagesInRounds = 4096;

    /// <summary>The part of them that schedules may fill.</summary>
    public const int ImagesScheduled = 512;

    /// <summary>Records after which a transaction of rounds takes no further job. That of an image may have
    /// kilobytes.</summary>
    public const int RoundRecords = 256;

    /// <summary>Old snapshots of a schedule that go with one new snapshot.</summary>
    public const int SnapshotsExpired = 16;

    /// <summary>Snapshots in one page of a list, beside further images of the last id.</summary>
    public const int SnapshotsListed = 500;

    /// <summary>Images or snapshots in one page of a search, or of labels.</summary>
    public const int ItemsListed = 1000;

    /// <summary>Bytes after which a page with labels ends.</summary>
    public const int ListedBytes = (int)(256 * Units.KiB);

    /// <summary>Time limit of one page of a store or a map that another node sends or takes.</summary>
    public const long PageTimeoutNanos = 10 * Units.NanosPerSecond;
}
