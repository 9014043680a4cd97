using System.Collections.Generic;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Snapshots;

/// <summary>The snapshots that are in use at one moment: by readers, or as volumes of subsystems.</summary>
internal sealed class OpenSnapshots
{
    private readonly Dictionary<(ulong Image, ulong Id), string> _readers = [], _subsystems = []; // looked up only

    /// <summary>Snapshots that tenants read in another pool. These readers prevent no removal.</summary>
    private readonly HashSet<(ulong Image, ulong Id)> _ofGuests = []; // looked up only

    /// <summary>Snapshots up to this id may have readers that a new leader has not heard yet.</summary>
    private readonly ulong _unknownUpTo;

    public OpenSnapshots(MonFacts facts, long nowNanos)
    {
        // Readers renew three times within their time to live.
        _unknownUpTo = nowNanos - facts.Began.Nanos < facts.Options.OwnerTtlNanos / 2 ? facts.Began.Revision : 0;
        foreach (ImageReader reader in facts.ImageUsers.Readers(nowNanos))
        {
            if (reader.Snapshot == 0) { continue; }
            if (reader.IsGuest) { _ = _ofGuests.Add((reader.Image.Value, reader.Snapshot)); }
            else { _readers[(reader.Image.Value, reader.Snapshot)] = reader.Description; }
        }
        foreach (SubsystemInfo subsystem in facts.Map.Fabrics.Subsystems)
        {
            foreach (NamespaceInfo volume in subsystem.Namespaces)
            {
                if (volume.Snapshot != 0) { _subsystems[(volume.Image.Value, volume.Snapshot)] = subsystem.Nqn; }
            }
        }
    }

    /// <returns>The description of a reader that prevents a removal; null = none is known.</returns>
    public string? ReaderOf(SnapshotRecord snapshot) => _readers.GetValueOrDefault((snapshot.Image, snapshot.Id));

    /// <returns>An NQN; null = none.</returns>
    public string? SubsystemOf(SnapshotRecord snapshot) => _subsystems.GetValueOrDefault((snapshot.Image, snapshot.Id));

    public bool IsOpen(SnapshotRecord snapshot) =>
        IsHeld(snapshot) || _ofGuests.Contains((snapshot.Image, snapshot.Id));

    /// <summary>True if a user may exist that prevents a removal.</summary>
    public bool MayBeHeld(SnapshotRecord snapshot) => snapshot.Id <= _unknownUpTo || IsHeld(snapshot);

    private bool IsHeld(SnapshotRecord snapshot) => (ReaderOf(snapshot) ?? SubsystemOf(snapshot)) is not null;
}
