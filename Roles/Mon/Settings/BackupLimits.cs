namespace Fastblock.Roles.Mon.Settings;

/// <summary>Limits on what the monitors keep about backups.</summary>
internal static class BackupLimits
{
    public const int Repos = 64;
    public const int Plans = 1024;
    public const int Series = 100_000;

    /// <summary>Backups that a rule may keep. A catalog has room for 10,000, with those that have expired in
    /// the last two hours.</summary>
    public const int KeptBackups = 9000;

    /// <summary>Removed backups of one series that wait for a worker.</summary>
    public const int Removals = 256;

    public const int Workers = 256;
    public const int JobsOfWorker = 64;

    /// <summary>Sites that a primary lists as its mirrors.</summary>
    public const int Standbys = 16;

    /// <summary>Length of a location, a folder or a file. Longer texts for people are cut.</summary>
    public const int TextChars = 1000;

    public const int HostChars = 255;

    /// <summary>The address and credentials of a repository, with its certificates.</summary>
    public const int AccessBytes = 30_000;

    /// <summary>The state of a series. The rest of the largest record takes as much again.</summary>
    public const int StateBytes = 15_000;

    /// <summary>Images, and series, that one step of the upkeep or one poll looks at.</summary>
    public const int Looks = 1024;

    /// <summary>Records after which a transaction of the upkeep ends. One of a series may have 32 KiB.</summary>
    public const int UpkeepRecords = 100;

    /// <summary>Pools that are mirrored from one repository. Each job's order has their list.</summary>
    public const int FollowedPools = 128;
}
