namespace Fastblock.Roles.Mon.Settings;

/// <summary>Plain numbers for metrics, written by the monitor's reactor only.</summary>
internal sealed class MonCounters
{
    public long Requests { get; set; }
    public long Refusals { get; set; }
    public long Transactions { get; set; }
    public long Conflicts { get; set; }
    public long SnapshotsTaken { get; set; }
    public long SnapshotRetries { get; set; }
    public long StateTransfers { get; set; }
    public long IsLeader { get; set; }
    public long Revision { get; set; }
    public long Sessions { get; set; }
    public long Queued { get; set; }

    /// <summary>Connections to the leader that were made for the requests of peers.</summary>
    public long RelayConnections { get; set; }

    // Set on the leading monitor, else 0.
    public long PgsClean { get; set; }
    public long PgsDegraded { get; set; }
    public long PgsMisplaced { get; set; }
    public long PgsRecovering { get; set; }
    public long PgsInactive { get; set; }
    public long RecoveryBytesLeft { get; set; }
    public long RecoveryBytesPerSecond { get; set; }

    /// <summary>Estimated time until all is copied; -1 = not known.</summary>
    public long RecoverySecondsLeft { get; set; }

    /// <summary>Clears the numbers when this monitor no longer leads.</summary>
    public void ClearRecovery()
    {
        (PgsClean, PgsDegraded, PgsMisplaced, PgsRecovering, PgsInactive) = (0, 0, 0, 0, 0);
        (RecoveryBytesLeft, RecoveryBytesPerSecond, RecoverySecondsLeft) = (0, 0, 0);
    }
}
