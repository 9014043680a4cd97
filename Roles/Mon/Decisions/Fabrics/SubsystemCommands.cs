using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Decisions.Images;
using Fastblock.Roles.Mon.Decisions.Snapshots;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Fabrics;

/// <summary>Decides which volumes NVMe over Fabrics offers, and to which hosts. Gateways follow the records.</summary>
internal sealed class SubsystemCommands(MonFacts facts, Prng prng)
{
    public SubsystemOwners Owners { get; } = new(facts);

    private ClusterMap Map => facts.Map;
    private FabricsMap Fabrics => facts.Map.Fabrics;

    public MonVerdict Create(SubsystemCreateRequest request, Rights rights, long wallMillis)
    {
        if (Nqns.Resolve(Map.Cluster!.Uuid, request.Subsystem) is not { } nqn) { return NoName(request.Subsystem); }
        if (nqn == Nqns.Discovery) { return Invalid($"{nqn} is the subsystem by which hosts find the others"); }
        if (Fabrics.TryGetSubsystem(nqn, out _))
        {
            return Refuse(ControlStatus.StatusExists, $"there is a subsystem {NameOf(nqn)} already");
        }
        if (Fabrics.Subsystems.Count >= ClusterLimits.MaxSubsystems)
        {
            return Refuse(ControlStatus.StatusFailed,
                $"the cluster has {ClusterLimits.MaxSubsystems} subsystems, which is the limit");
        }
        string serial = request.Serial.Length > 0 ? request.Serial
            : $"FB{prng.Next().ToString("X16", CultureInfo.InvariantCulture)}";
        if (!Nqns.IsSerial(serial))
        {
            return Invalid($"'{serial}' is not a serial number: use 1 to 20 letters, digits, '.', '_' or '-'");
        }
        foreach (SubsystemInfo other in Fabrics.Subsystems)
        {
            if (other.Serial == serial)
            {
                string which = !rights.Allows(AuthLevel.Read, other.OwnerIn(Map)) ? "another subsystem"
                    : $"subsystem {NameOf(other.Nqn)}";
                return Refuse(ControlStatus.StatusExists, $"{which} has serial number {serial}");
            }
        }
        SortedSet<string> hosts = new(request.Hosts, StringComparer.Ordinal);
        foreach (string host in hosts)
        {
            if (!Nqns.IsValid(host)) { return NoHost(host); }
        }
        PoolInfo? pool = null;
        if (request.Pool.Length > 0 && !Map.TryGetPool(request.Pool, out pool)) { return NoSuchPool(request.Pool); }
        SubsystemInfo made = new()
        {
            Pool = pool?.Id ?? Owners.HomeOf(nqn),
            Nqn = nqn,
            Serial = serial,
            Hosts = [.. hosts],
            AnyHost = request.AnyHost,
            CreatedMillis = wallMillis,
        };
        if (rights.IsAdmin && request.AllowedBy.Length <= ClusterLimits.MaxNameChars)
        {
            made = made with { AllowedBy = request.AllowedBy, IsNarrow = request.Narrow };
        }
        return Put(Owners.ChangedBy(made, rights, letsIn: made.AnyHost || hosts.Count > 0));
    }

    public MonVerdict Set(SubsystemSetRequest request)
    {
        if (!TryFind(request.Subsystem, out SubsystemInfo subsystem, out MonVerdict refusal)) { return refusal; }
        if (!Map.TryGetPool(request.Pool, out PoolInfo? pool)) { return NoSuchPool(request.Pool); }
        subsystem = subsystem with { Pool = pool.Id, AllowedBy = "", IsNarrow = false };
        return subsystem.OwnerIn(Map) == pool.Id ? Put(subsystem)
            : WrongState($"subsystem {NameOf(subsystem.Nqn)} belongs to the pool of its volumes: take them out first");
    }

    public MonVerdict Remove(SubsystemRemoveRequest request)
    {
        if (!TryFind(request.Subsystem, out SubsystemInfo subsystem, out MonVerdict refusal)) { return refusal; }
        if (subsystem.Namespaces.Count > 0 && !request.Force)
        {
            return Refuse(ControlStatus.StatusWrongState,
                $"subsystem {NameOf(subsystem.Nqn)} has volumes, which hosts would lose: remove them first, or say "
                + "--force; the images stay");
        }
        MonChanges changes = new(facts.Store);
        changes.Delete(MapKeys.Subsystem(subsystem.Nqn));
        string secrets = HostSecretCommands.KeyOf(subsystem.Nqn);
        if (facts.Store.TryGet(secrets, out _)) { changes.Delete(secrets); }
        foreach (NamespaceInfo volume in subsystem.Namespaces) { Retire(changes, subsystem, volume); }
        new Withdrawals(facts).Note(changes, subsystem.Nqn, subsystem.Namespaces);
        return Do(changes, ResultOf(subsystem));
    }

    public MonVerdict Add(NamespaceAddRequest request)
    {
        if (!TryFind(request.Subsystem, out SubsystemInfo subsystem, out MonVerdict refusal)) { return refusal; }
        if (FindVolume(request.Pool, request.Image) is not (ImageId image, ulong snapshot))
        {
            bool isSnapshot = request.Image.Contains('@', StringComparison.Ordinal);
            string kind = isSnapshot ? "snapshot" : "image";
            ErrorCode code = isSnapshot ? ErrorCode.NoSnapshot : ErrorCode.NoImage;
            if (!Map.TryGetPool(request.Pool, out _)) { code = ErrorCode.NoPool; }
            return Refuse(ControlStatus.StatusNotFound, $"there is no {kind} {request.Pool}/{request.Image}")
                .With(code);
        }
        _ = Map.TryGetImage(image, out ImageInfo? info);
        NamespaceInfo added = new(request.Nsid & ~(NamespaceInfo.LargeBlocksAsked | NamespaceInfo.ReadOnlyAsked), image,
            snapshot, HasLargeBlocks: request.Nsid >= NamespaceInfo.LargeBlocksAsked || info!.HasLargeSectors,
            IsReadOnly: snapshot == 0 && (request.Nsid & NamespaceInfo.ReadOnlyAsked) != 0);
        if (JudgeOffered(request, subsystem, added) is { } known) { return known; }
        if (Owners.WhyNotAdd(subsystem, info!) is { } foreign) { return foreign; }
        if (SnapshotCommands.WhyHeld(Map, Map.Snapshots.Find(image, snapshot)) is { } held) { return held; }
        if (snapshot == 0 && info!.IsEmptied) { return WrongState($"{info.Name}: {ImageInfo.EmptiedText}"); }
        if (snapshot == 0 && AttachmentRules.WhyNotChange(Map, info!, info!.Attachments.Writing) is { } attached)
        {
            return attached;
        }
        if (added.Nsid > ClusterLimits.MaxNamespaces)
        {
            return Invalid($"the numbers of volumes are 1 to {ClusterLimits.MaxNamespaces}");
        }
        if (added.Nsid > 0 && subsystem.TryGetNamespace(added.Nsid, out _))
        {
            return Refuse(ControlStatus.StatusExists,
                $"subsystem {NameOf(subsystem.Nqn)} has a volume {added.Nsid} already");
        }
        if (subsystem.Namespaces.Count >= ClusterLimits.MaxNamespaces)
        {
            return NumberUsed($"subsystem {NameOf(subsystem.Nqn)} has {ClusterLimits.MaxNamespaces} volumes, which is "
                + "the limit: make another subsystem");
        }
        VolumeNumbers numbers = NumbersOf(subsystem);
        bool isSizeAssumed = !added.HasLargeBlocks && !request.SmallBlocks;
        if (isSizeAssumed && numbers.HasHadAnywhere(added with { HasLargeBlocks = true }))
        {
            return WrongState($"it has had blocks of 4096 bytes in subsystem {NameOf(subsystem.Nqn)}, so no size "
                + "is assumed: give --block-size with the size for which it is partitioned (to ask for 512, the "
                + "command or gateway must run 0.5.0)");
        }
        if (added.Nsid > 0 && !numbers.MayHave(added))
        {
            return NumberUsed($"number {added.Nsid} of subsystem {NameOf(subsystem.Nqn)} has stood for another image "
                + "or block size, which a host may still mean: ask for no number, or for an unused one");
        }
        uint nsid = added.Nsid > 0 ? added.Nsid : numbers.Choose(added);
        if (nsid == 0)
        {
            return NumberUsed($"subsystem {NameOf(subsystem.Nqn)} has used all its {ClusterLimits.MaxNamespaces} "
                + "numbers, and none gets a second image: make a subsystem with another name");
        }
        added = added with { Nsid = nsid };
        bool isFormer = nsid < subsystem.LastNsid && numbers.HasHad(added);
        return Put(subsystem with
        {
            Namespaces = [.. subsystem.Namespaces.Append(added).OrderBy(volume => volume.Nsid)],
            LastNsid = isFormer ? subsystem.LastNsid : nsid,
            UsedNsids = Map.Cluster!.HasOwnLevel ? numbers.UsedWith(nsid) : NsidSet.Empty,
        }, nsid);
    }

    /// <summary>Notes an image that a gateway is about to serve without a record, as number 1 of an NQN.</summary>
    public MonVerdict Offer(ImageOfferRequest request)
    {
        if (!Nqns.IsValid(request.Nqn)) { return Invalid($"that is no NQN: {Nqns.Rule}"); }
        if (!Map.TryGetImage(new ImageId(request.Image), out ImageInfo? image) || image.State is not ImageState.Ready)
        {
            return Refuse(ControlStatus.StatusNotFound, $"there is no image with id {request.Image} any more");
        }
        NamespaceInfo offered = new(1, image.Id, request.Snapshot, HasLargeBlocks: request.LargeBlocks);
        VolumeNumbers numbers = NumbersOf(Fabrics.TryGetSubsystem(request.Nqn, out SubsystemInfo? recorded) ? recorded
            : new SubsystemInfo { Nqn = request.Nqn });
        if (!numbers.MayHave(offered))
        {
            // A gateway of 0.4.0 would start after any other status.
            return Refuse(ControlStatus.StatusPermission, $"{request.Nqn} has stood for another image or block size, "
                + "which a host may still mean: give an unused one with --nqn").With(ErrorCode.NumberUsed);
        }
        MonChanges changes = new(facts.Store);
        numbers.Offer(changes, offered);
        ControlReply reply = new() { SubsystemResult = new() { Nqn = request.Nqn, Nsid = 1 } };
        return changes.IsEmpty ? Answer(reply) : Do(changes, reply);
    }

    public MonVerdict Remove(NamespaceRemoveRequest request)
    {
        if (!TryFind(request.Subsystem, out SubsystemInfo subsystem, out MonVerdict refusal)) { return refusal; }
        (ImageId, ulong)? named = FindVolume(request.Pool, request.Image);
        List<NamespaceInfo> volumes = [.. subsystem.Namespaces];
        int at = volumes.FindIndex(volume =>
            request.Nsid > 0 ? volume.Nsid == request.Nsid : (volume.Image, volume.Snapshot) == named);
        if (at < 0)
        {
            string what = request.Nsid > 0 ? $"volume {request.Nsid}" : $"volume {request.Pool}/{request.Image}";
            return Refuse(ControlStatus.StatusNotFound, $"subsystem {NameOf(subsystem.Nqn)} has no {what}: "
                + $"'fastblock subsystem ls {ShellText.Quote(NameOf(subsystem.Nqn))}' lists them")
                .With(ErrorCode.NotAttached);
        }
        NamespaceInfo removed = volumes[at];
        volumes.RemoveAt(at);
        MonVerdict verdict = Put(subsystem with { Namespaces = volumes }, removed.Nsid);
        if (verdict.Changes is null) { return verdict; }
        Retire(verdict.Changes, subsystem, removed);
        new Withdrawals(facts).Note(verdict.Changes, subsystem.Nqn, [removed]);
        return verdict;
    }

    /// <summary>Lets a host connect, or no longer.</summary>
    public MonVerdict ChangeHost(SubsystemHostRequest request, Rights rights)
    {
        if (!TryFind(request.Subsystem, out SubsystemInfo subsystem, out MonVerdict refusal)) { return refusal; }
        MonVerdict verdict = ChangeHost(Owners.ChangedBy(subsystem, rights, letsIn: !request.Deny), request);
        if (request.Deny && verdict.Changes is { } changes)
        {
            new Withdrawals(facts).Note(changes, subsystem.Nqn, subsystem.Namespaces);
        }
        return verdict;
    }

    private MonVerdict ChangeHost(SubsystemInfo subsystem, SubsystemHostRequest request)
    {
        if (request.AnyHost) { return Put(subsystem with { AnyHost = !request.Deny }); }
        List<string> hosts = [.. subsystem.Hosts];
        int at = hosts.BinarySearch(request.Host, StringComparer.Ordinal);
        if (!request.Deny)
        {
            if (!Nqns.IsValid(request.Host)) { return NoHost(request.Host); }
            if (at < 0) { hosts.Insert(~at, request.Host); }
            return Put(subsystem with { Hosts = hosts });
        }
        if (at >= 0) { hosts.RemoveAt(at); }
        else if (!subsystem.AnyHost)
        {
            return Refuse(ControlStatus.StatusNotFound,
                $"host {request.Host} may not connect to subsystem {NameOf(subsystem.Nqn)} as it is");
        }
        if (subsystem.AnyHost)
        {
            return Refuse(ControlStatus.StatusWrongState, $"every host may connect to subsystem "
                + $"{NameOf(subsystem.Nqn)}: allow those that need it, then 'fastblock subsystem deny "
                + $"{ShellText.Quote(NameOf(subsystem.Nqn))} any'");
        }
        subsystem = subsystem with { Hosts = hosts };
        if (!subsystem.TryGetSecured(request.Host, out _)) { return Put(subsystem); }
        HostSecretsRecord secrets = HostSecretCommands.Read(facts.Store, subsystem);
        for (int i = secrets.Hosts.Count - 1; i >= 0; i--)
        {
            if (secrets.Hosts[i].Host == request.Host) { secrets.Hosts.RemoveAt(i); }
        }
        return Put(subsystem, secrets);
    }

    /// <summary>Changes a subsystem together with the secrets of its hosts.</summary>
    public MonVerdict Put(SubsystemInfo subsystem, HostSecretsRecord secrets)
    {
        secrets.Version = facts.Store.Revision + 1; // never used before, not even by a subsystem that was removed
        List<SecuredHost> secured = [];
        foreach (HostSecretRecord one in secrets.Hosts)
        {
            secured.Add(new SecuredHost(one.Host, one.Secret.Length > 0, one.ControllerSecret.Length > 0,
                one.TlsKey.Length > 0));
        }
        // A host whose secret was lost stays locked out. Without its entry it would be believed.
        secured.AddRange(subsystem.Secured.Where(lost => subsystem.Hosts.Contains(lost.Nqn)
            && !secrets.Hosts.Any(one => one.Host == lost.Nqn)));
        secured.Sort((one, other) => string.CompareOrdinal(one.Nqn, other.Nqn));
        byte[] bytes = secrets.ToByteArray();
        if (bytes.Length > ClusterLimits.MaxSubsystemBytes)
        {
            return Refuse(ControlStatus.StatusFailed, $"subsystem {NameOf(subsystem.Nqn)} has too many hosts with "
                + "secrets: make another subsystem");
        }
        MonVerdict verdict = Put(subsystem with { Secured = secured, SecretsVersion = secrets.Version });
        verdict.Changes?.Put(HostSecretCommands.KeyOf(subsystem.Nqn), bytes);
        return verdict;
    }

    /// <summary>Answers for an image that is a volume already; null = it may be added.
    /// docs/design/front-ends.md, "An image in several subsystems" has the reasons.</summary>
    private MonVerdict? JudgeOffered(NamespaceAddRequest request, SubsystemInfo subsystem, NamespaceInfo added)
    {
        if (!Fabrics.TryFindImage(added.Image, out SubsystemInfo? other, out NamespaceInfo found, added.Snapshot))
        {
            return null;
        }
        string name = $"{request.Pool}/{request.Image}";
        if (!request.Shared)
        {
            return Refuse(ControlStatus.StatusExists,
                $"{name} is volume {found.Nsid} of subsystem {NameOf(other.Nqn)} already");
        }
        if (found.BlockBytes != added.BlockBytes)
        {
            return Refuse(ControlStatus.StatusExists, $"{name} has blocks of {found.BlockBytes} bytes in subsystem "
                + $"{NameOf(other.Nqn)}: give the same size").With(ErrorCode.Differs);
        }
        NamespaceInfo own = subsystem.Namespaces.FirstOrDefault(volume => volume.IsSameAs(added));
        uint nsid = own.Nsid;
        if (nsid == 0) { return null; }
        if (own.IsReadOnly != added.IsReadOnly)
        {
            return Differs($"{name} is {(own.IsReadOnly ? "read-only" : "writable")} in subsystem "
                + $"{NameOf(subsystem.Nqn)}: take it out first");
        }
        return added.Nsid == 0 || added.Nsid == nsid ? Answer(ResultOf(subsystem, nsid))
            : Refuse(ControlStatus.StatusExists, $"{name} has number {nsid} in subsystem {NameOf(subsystem.Nqn)}")
                .With(ErrorCode.Differs);
    }

    private MonVerdict Put(SubsystemInfo subsystem, uint nsid = 0)
    {
        if (subsystem.ToBytes().Length > ClusterLimits.MaxSubsystemBytes)
        {
            return Refuse(ControlStatus.StatusFailed,
                $"subsystem {NameOf(subsystem.Nqn)} names too many hosts: allow any, or make another subsystem");
        }
        MonChanges changes = new(facts.Store);
        changes.Put(subsystem with { Pool = subsystem.OwnerIn(Map) });
        return Do(changes, ResultOf(subsystem, nsid));
    }

    private static ControlReply ResultOf(SubsystemInfo subsystem, uint nsid = 0) => new()
    {
        SubsystemResult = new SubsystemResult { Nqn = subsystem.Nqn, Serial = subsystem.Serial, Nsid = nsid },
    };

    private VolumeNumbers NumbersOf(SubsystemInfo subsystem) =>
        new(facts.Store, subsystem, Owners.PoolIn(NameOf(subsystem.Nqn)));

    private static MonVerdict NumberUsed(string text) => WrongState(text).With(ErrorCode.NumberUsed);

    /// <summary>Remembers the number of a volume that is removed. Its reservation ends with its last
    /// subsystem.</summary>
    private void Retire(MonChanges changes, SubsystemInfo subsystem, NamespaceInfo volume)
    {
        NumbersOf(subsystem).Retire(changes, volume);
        string reservation = MapKeys.Reservation(volume.Image);
        if (volume.Snapshot == 0 && facts.Store.TryGet(reservation, out _) && !Fabrics.Subsystems.Any(
            other => other.Nqn != subsystem.Nqn && other.Namespaces.Any(one => one.IsSameAs(volume))))
        {
            changes.Delete(reservation);
        }
    }

    /// <param name="name">IMAGE or IMAGE@SNAP.</param>
    private (ImageId Image, ulong Snapshot)? FindVolume(string pool, string name)
    {
        string[] parts = name.Split('@', 2);
        if (!Map.TryGetImage(pool, parts[0], out ImageInfo? image)) { return null; }
        if (parts.Length == 1) { return (image.Id, 0); }
        return Map.Snapshots.Find(image.Id, parts[1]) is { } snapshot ? (image.Id, snapshot.Id) : null;
    }

    /// <summary>Finds a subsystem by its short name or its NQN.</summary>
    public bool TryFind(string name, out SubsystemInfo subsystem, out MonVerdict refusal)
    {
        subsystem = new SubsystemInfo();
        refusal = default;
        if (Nqns.Resolve(Map.Cluster!.Uuid, name) is not { } nqn)
        {
            refusal = NoName(name);
            return false;
        }
        if (Fabrics.TryGetSubsystem(nqn, out SubsystemInfo? found))
        {
            subsystem = found with { Pool = found.OwnerIn(Map) };
            return true;
        }
        refusal = NoSuchSubsystem(name);
        return false;
    }

    public static MonVerdict NoSuchSubsystem(string name) =>
        Refuse(ControlStatus.StatusNotFound, $"there is no subsystem '{name}': 'fastblock subsystem ls' lists them")
            .With(ErrorCode.NoSubsystem);

    private string NameOf(string nqn) => Nqns.Shorten(Map.Cluster!.Uuid, nqn);

    private static MonVerdict NoName(string name) =>
        Invalid($"'{name}' names no subsystem: {Names.Rule}; or a whole NQN");

    public static MonVerdict NoHost(string host) => Invalid(
        $"'{host}' is not the NQN of a host, which 'cat /etc/nvme/hostnqn' shows there: {Nqns.Rule}");
}
