using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Snapshots;

/// <summary>The snapshots that are in use during one decision: by readers, or as volumes of subsystems.</summary>
internal sealed class OpenSnapshots(MonFacts facts, long nowNanos)
{
    private readonly Dictionary<(ulong Image, ulong Id), string> _readers = [], _subsystems = []; // looked up only

    /// <summary>Snapshots that tenants read in another pool. These readers prevent no removal.</summary>
    private readonly HashSet<(ulong Image, ulong Id)> _ofGuests = []; // looked up only

    /// <summary>Images whose readers are in the tables.</summary>
    private readonly HashSet<ulong> _images = []; // looked up only

    /// <summary>Snapshots up to this id may have readers that a new leader has not heard yet. Readers renew three times
    /// within their time to live.</summary>
    private readonly ulong _unknownUpTo =
        nowNanos - facts.Began.Nanos < facts.Options.OwnerTtlNanos / 2 ? facts.Began.Revision : 0;

    /// <returns>The description of a reader that prevents a removal; null = none is known.</returns>
    public string? ReaderOf(SnapshotRecord snapshot)
    {
        if (_images.Add(snapshot.Image))
        {
            foreach (ImageReader reader in facts.ImageUsers.ReadersOf(new ImageId(snapshot.Image), nowNanos))
            {
                if (reader.IsGuest) { _ = _ofGuests.Add((snapshot.Image, reader.Snapshot)); }
                else { _readers[(snapshot.Image, reader.Snapshot)] = reader.Description; }
            }
        }
        return _readers.GetValueOrDefault((snapshot.Image, snapshot.Id));
    }

    /// <returns>An NQN; null = none.</returns>
    public string? SubsystemOf(SnapshotRecord snapshot)
    {
        bool isFirst = _subsystems.Count == 0 && facts.Map.Fabrics.Has(new ImageId(snapshot.Image), isSnapshot: true);
        foreach (SubsystemInfo subsystem in isFirst ? facts.Map.Fabrics.Subsystems : [])
        {
            foreach (NamespaceInfo volume in subsystem.Namespaces)
            {
                if (volume.Snapshot != 0) { _subsystems[(volume.Image.Value, volume.Snapshot)] = subsystem.Nqn; }
            }
        }
        return _subsystems.GetValueOrDefault((snapshot.Image, snapshot.Id));
    }

    public bool IsOpen(SnapshotRecord snapshot) =>
        IsHeld(snapshot) || _ofGuests.Contains((snapshot.Image, snapshot.Id));

    /// <summary>True if a user may exist that prevents a removal.</summary>
    public bool MayBeHeld(SnapshotRecord snapshot) => snapshot.Id <= _unknownUpTo || IsHeld(snapshot);

    private bool IsHeld(SnapshotRecord snapshot) => (ReaderOf(snapshot) ?? SubsystemOf(snapshot)) is not null;
}
