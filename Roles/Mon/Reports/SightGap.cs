namespace Fastblock.Roles.Mon.Reports;

/// <summary>Reason why a monitor does not know the present state of the cluster.</summary>
internal enum SightGap
{
    None,

    /// <summary>The monitor starts, or its reactor does not turn.</summary>
    Busy,

    /// <summary>The monitor has known no leader for a moment.</summary>
    Election,

    /// <summary>The monitor has known no leader for longer than an election takes.</summary>
    NoQuorum,

    /// <summary>The leader has not answered in time.</summary>
    LeaderSilent,
}
