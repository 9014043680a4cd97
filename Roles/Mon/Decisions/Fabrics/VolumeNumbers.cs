using Fastblock.Native.Base;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Decisions.Fabrics;

/// <summary>Decides which numbers the volumes of one NQN may get. A number never gets a second image, because a host
/// that was away would send it the writes for the first (docs/design/front-ends.md, "Namespace numbers").</summary>
/// <param name="subsystem">Without a record, it has only its NQN.</param>
/// <param name="tenant">The pool that the subsystem is named after. The name chooses a tenant's tables, since the owner
/// may change.</param>
internal sealed class VolumeNumbers(MonStore store, SubsystemInfo subsystem, PoolId tenant)
{
    private readonly NsidHistory _retired = NsidHistory.Of(store, StoreKeys.NsidHistory, tenant);

    // A key that only reads can add offers without end, so they have their own table.
    private readonly NsidHistory _offers = NsidHistory.Of(store, StoreKeys.NsidOffers, tenant);

    /// <summary>True if no other volume is known to have had the volume's number.</summary>
    public bool MayHave(NamespaceInfo volume)
    {
        if (subsystem.TryGetNamespace(volume.Nsid, out NamespaceInfo present))
        {
            return present.IsSameAs(volume) && !present.IsReused;
        }
        if (_retired.HadOther(subsystem.Nqn, volume) || _offers.HadOther(subsystem.Nqn, volume)) { return false; }
        // The tables forget old entries, but the record does not.
        return !subsystem.UsedNsids.Has(volume.Nsid) || HasHad(volume);
    }

    /// <summary>Returns the volume's former number: while a dead path keeps its old disk, Linux refuses its UUID under
    /// any other. Otherwise the next unused number after the last one.</summary>
    /// <returns>0 = none is left.</returns>
    public uint Choose(NamespaceInfo volume)
    {
        uint unused = 0;
        for (uint step = 0; step < ClusterLimits.MaxNamespaces; step++)
        {
            uint nsid = ((subsystem.LastNsid + step) % ClusterLimits.MaxNamespaces) + 1;
            NamespaceInfo there = volume with { Nsid = nsid };
            if (subsystem.TryGetNamespace(nsid, out _) || !MayHave(there)) { continue; }
            if (HasHad(there)) { return nsid; }
            if (unused == 0) { unused = nsid; }
        }
        return unused;
    }

    /// <summary>True if the tables name this volume for its number.</summary>
    public bool HasHad(NamespaceInfo volume) =>
        _retired.IsLast(subsystem.Nqn, volume) || _offers.IsLast(subsystem.Nqn, volume);

    /// <summary>True if the tables name this volume for any number.</summary>
    public bool HasHadAnywhere(NamespaceInfo volume)
    {
        for (uint nsid = 1; nsid <= ClusterLimits.MaxNamespaces; nsid++)
        {
            if (HasHad(volume with { Nsid = nsid })) { return true; }
        }
        return false;
    }

    /// <summary>Returns the used numbers for the record, with one more. A record that has none yet takes them from its
    /// volumes and from the tables: it is new, or 0.4.0 has written it.</summary>
    public NsidSet UsedWith(uint added)
    {
        NsidSet used = subsystem.UsedNsids.With(added);
        if (!subsystem.UsedNsids.IsEmpty) { return used; }
        for (uint nsid = 1; nsid <= ClusterLimits.MaxNamespaces; nsid++)
        {
            bool isRemembered = _retired.HadAny(subsystem.Nqn, nsid) || _offers.HadAny(subsystem.Nqn, nsid);
            if (isRemembered || subsystem.TryGetNamespace(nsid, out _)) { used = used.With(nsid); }
        }
        return used;
    }

    /// <summary>Remembers a volume that leaves the subsystem.</summary>
    public void Retire(MonChanges changes, NamespaceInfo volume) => _retired.Note(changes, subsystem.Nqn, volume);

    /// <summary>Remembers a volume that a gateway serves without a record.</summary>
    public void Offer(MonChanges changes, NamespaceInfo volume) => _offers.Note(changes, subsystem.Nqn, volume);
}
