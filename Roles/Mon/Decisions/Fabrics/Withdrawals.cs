using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Fabrics;

/// <summary>Follows volumes that hosts have lost, until no gateway can read or write them for those hosts
/// (docs/design/front-ends.md, "Withdrawals").</summary>
internal sealed class Withdrawals(MonFacts facts)
{
    private const int FencesOfReply = 64;

    private ClusterMap Map => facts.Map;

    /// <summary>Processes of forgotten gateways. They may only be cut off, and still serve their hosts.</summary>
    private IList<ByteString> Forgotten => field ??= Read().Forgotten;

    private bool MayGatewaysRun => Map.Fabrics.Gateways.Count > 0 || Forgotten.Count > 0;

    /// <summary>Remembers a gateway whose record is being deleted, unless it is known to have ended.</summary>
    public void NoteForgotten(MonChanges changes, GatewayInfo gateway)
    {
        if (gateway.IsStopped || !Map.Cluster!.HasOwnLevel) { return; }
        WithdrawalsRecord record = Read();
        record.Forgotten.Add(UuidBytes.ToBytes(gateway.Instance));
        if (record.Forgotten.Count > ClusterLimits.MaxGateways) { record.Forgotten.RemoveAt(0); }
        Write(changes, record);
    }

    /// <summary>Adds a withdrawal to the changes that cause it, and forgets those that are complete.</summary>
    public void Note(MonChanges changes, string nqn, IReadOnlyList<NamespaceInfo> volumes)
    {
        SortedSet<ulong> unlogged = [];
        foreach (NamespaceInfo volume in MayGatewaysRun ? volumes : [])
        {
            if (!Map.TryGetImage(volume.Image, out ImageInfo? image) || !image.IsNamed) { continue; }
            changes.Put(image with { WithdrawnAt = facts.Store.Revision + 1 }); // OSDs then refuse older readers
            if (Map.Cluster!.HasOwnLevel) { _ = unlogged.Add(image.Id.Value); }
        }
        WithdrawalsRecord record = Read();
        record.All.Add(new WithdrawalRecord
        {
            Nqn = nqn,
            Epoch = facts.Store.Revision + 1,
            Images = { volumes.Where(one => one.Snapshot == 0).Select(one => one.Image.Value) },
            Unlogged = { unlogged },
        });
        Write(changes, record);
    }

    /// <summary>Names the gateways to wait for, or orders fences. An answer with none of these ends the wait.</summary>
    /// <param name="rights">The caller gets only the images that it manages.</param>
    public MonVerdict Settle(WithdrawalRequest request, Rights rights, long nowNanos)
    {
        string? nqn = Nqns.Resolve(Map.Cluster!.Uuid, request.Subsystem);
        WithdrawalResult result = new() { UpTo = request.UpTo != 0 ? request.UpTo : facts.Store.Revision };
        WithdrawalsRecord record = Read();
        HashSet<ulong> told = [.. request.Told];
        SortedDictionary<ulong, (ImageInfo Image, ulong Epoch)> open = [];
        foreach (WithdrawalRecord one in record.All.Where(one => one.Nqn == nqn && one.Epoch <= result.UpTo))
        {
            foreach (ImageInfo image in OpenImagesOf(one))
            {
                if (!rights.Allows(AuthLevel.Manage, image.Pool, image.Id)) { continue; }
                if (told.Contains(image.Id.Value)) { _ = one.Images.Remove(image.Id.Value); }
                else { open[image.Id.Value] = (image, one.Epoch); }
            }
        }
        MonChanges changes = new(facts.Store);
        List<WithdrawalRecord> asked = [.. record.All.Where(one => one.Nqn == nqn && one.Epoch <= result.UpTo)];
        List<ReadFence> reads = SettleReads(asked, [.. request.Logged], rights);
        if (told.Count + request.Logged.Count > 0) { Write(changes, record); }
        if (open.Count > 0 && !request.Fence)
        {
            result.Gateways.AddRange(Awaited(open.Values.Max(one => one.Epoch), nowNanos));
        }
        foreach ((ImageInfo image, ulong epoch) in open.Values.Take(result.Gateways.Count > 0 ? 0 : FencesOfReply))
        {
            result.Fences.Add(Fence(changes, image, epoch));
        }
        // Writes come first: a read fence that waits for a PG must not keep their fences from the other PGs.
        bool areReadsDue = reads.Count > 0 && result.Gateways.Count + result.Fences.Count == 0;
        if (areReadsDue && request.LogsEpochs) { result.ReadFences.AddRange(reads.Take(FencesOfReply)); }
        else if (areReadsDue)
        {
            // An older client logs nothing. That is safe only if every gateway has shut the hosts out itself.
            ulong newest = reads.Max(one => one.Epoch);
            if (!request.Fence) { result.Gateways.AddRange(Awaited(newest, nowNanos)); }
            if (result.Gateways.Count == 0 && (Behind(newest).Any() || Forgotten.Count > 0))
            {
                return WrongState("a gateway that does not answer may still read for that host, and only a client of "
                    + $"{Levels.OwnRelease} can prevent that: upgrade this one").With(ErrorCode.UpgradeNeeded);
            }
        }
        ControlReply reply = new() { WithdrawalResult = result };
        return changes.IsEmpty ? Answer(reply) : Do(changes, reply);
    }

    /// <summary>Drops the images whose PGs have the epoch, and returns the fences for the others.</summary>
    private List<ReadFence> SettleReads(List<WithdrawalRecord> asked, HashSet<ulong> logged, Rights rights)
    {
        SortedDictionary<ulong, ulong> epochs = [];
        foreach (WithdrawalRecord one in asked)
        {
            foreach (ImageInfo image in UnloggedImagesOf(one))
            {
                if (!rights.Allows(AuthLevel.Manage, image.Pool, image.Id)) { continue; }
                if (logged.Contains(image.Id.Value)) { _ = one.Unlogged.Remove(image.Id.Value); }
                else { epochs[image.Id.Value] = one.Epoch; } // the newest comes last, and covers the others
            }
        }
        return [.. epochs.Select(one => new ReadFence { Image = one.Key, Epoch = one.Value })];
    }

    /// <summary>No report of a gateway ends this: one that was forgotten meanwhile may still run.</summary>
    private List<ImageInfo> UnloggedImagesOf(WithdrawalRecord withdrawal)
    {
        List<ImageInfo> images = [];
        foreach (ulong id in withdrawal.Unlogged)
        {
            if (Map.TryGetImage(new ImageId(id), out ImageInfo? image) && image.IsNamed) { images.Add(image); }
        }
        return images;
    }

    /// <summary>An owner that stays keeps its generation: the fence then completes the owner's own round.</summary>
    private ImageFence Fence(MonChanges changes, ImageInfo image, ulong epoch)
    {
        if (!image.HasWriters || IsOwnerBehind(image, epoch))
        {
            Reached.Mark("mon: gateway fenced for a withdrawal");
            changes.Put(image = image.EndWriters());
            facts.ImageUsers.ForgetEnded(image);
        }
        ulong generation = image.OwnerGeneration;
        IEnumerable<ulong> fellows = image.Writers.Open.Select(one => one.Generation).Where(one => one < generation);
        return new() { Image = image.Id.Value, Order = new() { Generation = generation, Fellows = { fellows } } };
    }

    /// <summary>Returns the images that may still take a write of a removed host. Any gateway that is behind counts:
    /// it may be an earlier owner, whose successor has not reached all PGs.</summary>
    private List<ImageInfo> OpenImagesOf(WithdrawalRecord withdrawal)
    {
        List<ImageInfo> open = [];
        bool isAnyBehind = Behind(withdrawal.Epoch).Any();
        foreach (ulong id in MayGatewaysRun ? withdrawal.Images : [])
        {
            if (!Map.TryGetImage(new ImageId(id), out ImageInfo? image) || !image.IsNamed) { continue; }
            bool isOpen = image.HasWriters ? isAnyBehind || IsOwnerBehind(image, withdrawal.Epoch)
                : image.ClosedGeneration != image.OwnerGeneration;
            if (isOpen) { open.Add(image); }
        }
        return open;
    }

    private IEnumerable<GatewayInfo> Behind(ulong epoch) =>
        Map.Fabrics.Gateways.Where(one => !one.IsStopped && facts.Gateways.ServedEpochOf(one.Number) < epoch);

    /// <summary>Names the gateways that are behind, and may still catch up.</summary>
    private IEnumerable<string> Awaited(ulong epoch, long nowNanos) =>
        Behind(epoch).Where(one => one.IsAlive && !facts.Gateways.IsSilent(one.Number, nowNanos))
            .Select(one => one.Name);

    /// <summary>True also for a forgotten gateway, and for an earlier process of one. They report no more.</summary>
    private bool IsOwnerBehind(ImageInfo image, ulong epoch)
    {
        if (!image.Owned) { return false; }
        if (!Map.Fabrics.TryGetGatewayOf(image.OwnerInstance, out GatewayInfo? owner))
        {
            return Forgotten.Contains(UuidBytes.ToBytes(image.OwnerInstance));
        }
        return owner.Instance != image.OwnerInstance || facts.Gateways.ServedEpochOf(owner.Number) < epoch;
    }

    private WithdrawalsRecord Read() => facts.Store.TryGet(StoreKeys.Withdrawals, out StoreValue value)
        && ProtoReader.TryParse(WithdrawalsRecord.Parser, value.Bytes, out WithdrawalsRecord record) ? record : new();

    /// <summary>Stores the withdrawals that are still open. If they do not fit, the tenant with the most loses
    /// its oldest. Those without open writes go first, since clients of 0.4.0 never complete them.</summary>
    private void Write(MonChanges changes, WithdrawalsRecord record)
    {
        WithdrawalsRecord kept = new() { Forgotten = { record.Forgotten } };
        foreach (WithdrawalRecord one in record.All)
        {
            List<ImageInfo> open = OpenImagesOf(one), unlogged = UnloggedImagesOf(one);
            if (open.Count + unlogged.Count == 0) { continue; }
            kept.All.Add(new WithdrawalRecord
            {
                Nqn = one.Nqn,
                Epoch = one.Epoch,
                Images = { open.Select(image => image.Id.Value) },
                Unlogged = { unlogged.Select(image => image.Id.Value) },
            });
        }
        while (kept.CalculateSize() > ClusterLimits.MaxSubsystemBytes)
        {
            IEnumerable<WithdrawalRecord> most = kept.All
                .GroupBy(one => TenantPart.OfImage(Map, one.Images.Concat(one.Unlogged).First()).Pool)
                .MaxBy(all => all.Sum(one => one.CalculateSize()))!;
            _ = kept.All.Remove(most.FirstOrDefault(one => one.Images.Count == 0) ?? most.First());
        }
        byte[] bytes = kept.ToByteArray();
        bool isStored = facts.Store.TryGet(StoreKeys.Withdrawals, out StoreValue before);
        if (bytes.AsSpan().SequenceEqual(isStored ? before.Bytes : [])) { return; }
        if (bytes.Length > 0) { changes.Put(StoreKeys.Withdrawals, bytes); }
        else { changes.Delete(StoreKeys.Withdrawals); }
    }
}
