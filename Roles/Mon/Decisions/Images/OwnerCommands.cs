using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;
using static Fastblock.Roles.Mon.Decisions.Common.RequestChecks;

namespace Fastblock.Roles.Mon.Decisions.Images;

/// <summary>Decides which clients may use an image: its owner, the only one that writes, and those that have it open
/// for reading. <see cref="WriterCommands"/> decides for several writers.</summary>
internal sealed class OwnerCommands(MonFacts facts, FreshIds ids, WriterCommands writers)
{
    private ClusterMap Map => facts.Map;

    /// <param name="client">Name of the key that the client came with; empty = none.</param>
    public MonVerdict Acquire(ImageAcquireRequest request, string client, long nowNanos, long wallMillis)
    {
        if (!TryFindImage(request.Image, out ImageInfo? image, out MonVerdict refusal)) { return refusal; }
        if (!UuidBytes.TryRead(request.Instance, out Guid instance) || instance == Guid.Empty)
        {
            return Invalid("an owner needs a uuid");
        }
        if (!IsText(request.Description) || !IsText(request.Process) || !IsText(request.Host))
        {
            return Invalid(
                $"description, process and host must be printable, each at most {ClusterLimits.MaxTextChars} "
                    + $"characters");
        }
        if (image!.Unfinished is not null && !request.Finishes && request.Ban is null) // a fence writes nothing
        {
            return WrongState(UnfinishedText.Of(Map, image));
        }
        if (image.IsEmptied && !request.Finishes && request.Ban is null)
        {
            return WrongState($"image {image.Name}: {ImageInfo.EmptiedText}");
        }
        if (!UuidBytes.TryRead(request.FromInstance, out Guid from)) { return Invalid("from_instance is not a uuid"); }
        if (from != Guid.Empty && !(image!.Owned && image.OwnerInstance == from))
        {
            string owner = image.Owned ? $"{ImageUsers.OwnerOf(image)}, instance {image.OwnerInstance}" : "no client";
            return WrongState($"image {image.Name} is owned by {owner}, not by {from}");
        }
        if (AttachmentRules.WhyNotAcquire(Map, image, request) is { } attached) { return attached; }
        (image, request) = AttachmentRules.Admit(image, request);
        if (ImageBans.WhyNot(image, request.Ban, wallMillis) is { } wrong) { return Invalid(wrong); }
        if ((request.Ban is null || ImageBans.StrikesOtherHost(image, request))
            && ImageBans.Find(image, WriterCommands.Of(request), wallMillis) is { } ban)
        {
            return ImageBans.Refuse(Map, image, ban, wallMillis);
        }
        return Grant(ImageBans.With(image, request.Ban, wallMillis), request, client, nowNanos, wallMillis);
    }

    private MonVerdict Grant(ImageInfo image, ImageAcquireRequest request, string client, long nowNanos,
        long wallMillis)
    {
        _ = UuidBytes.TryRead(request.Instance, out Guid instance);
        bool shares = request.Shares && image.Writers.Most > 1;
        bool isInTheWay = image.Owned ? image.OwnerInstance != instance && !request.Ends.Contains(image.OwnerGeneration)
            : !shares;
        if (isInTheWay && facts.ImageUsers.IsOwnerAlive(image, nowNanos) && !request.TakeOver)
        {
            string stop = ImageUsers.OwnerOf(image).StartsWith("vhost '", StringComparison.Ordinal)
                ? "stop its guest and run 'fastblock vhost disk rm' there" : "stop it";
            return Refuse(ControlStatus.StatusWrongState,
                $"image {image.Name} is owned by {ImageUsers.OwnerOf(image)}: {stop}, or fence it off with "
                + $"'fastblock image fence {FullName(image)}'; {facts.ImageUsers.IfItIsDead(image, nowNanos)}")
                .With(ErrorCode.InUse);
        }
        if (shares) { return writers.Join(image, request, client, new LeaderTime(nowNanos, wallMillis)); }
        if (IsMove(image!, instance) && !facts.TakeoverThrottle.TryMove(image!.Id, nowNanos))
        {
            return Refuse(ControlStatus.StatusAgain,
                $"image {image.Name} moves to and fro between gateways: the next move waits for a second");
        }
        MonChanges changes = new(facts.Store);
        ulong generation = ids.NextGeneration(image!);
        changes.Put(image = image with
        {
            Writers = image.Writers with { Open = [], StraysUpTo = 0 },
            OwnerGeneration = generation,
            Owned = true,
            OwnerInstance = instance,
            OwnerDescription = request.Description,
            OwnerProcess = request.Process,
            OwnerHost = request.Host,
            OwnerClient = client,
            AcquiredMillis = wallMillis,
        });
        facts.ImageUsers.Renewed(image, generation, nowNanos);
        return Do(changes, new ControlReply
        {
            ImageAcquireResult = new ImageAcquireResult
            {
                Generation = generation,
                TtlMs = (uint)(facts.Options.OwnerTtlNanos / Units.NanosPerMilli),
            },
        });
    }

    public MonVerdict Release(ImageReleaseRequest request)
    {
        if (!TryFindImage(request.Image, out ImageInfo? image, out MonVerdict refusal)) { return refusal; }
        // Another client now owns the image: the caller has what it wanted, and its generation is void anyway.
        if (!IsOwner(image!, request.Instance, request.Generation)) { return Answer(new ControlReply()); }
        MonChanges changes = new(facts.Store);
        ulong closed = request.AllClosed ? request.Generation : 0;
        image = image!.Owned ? image with { Owned = false, ClosedGeneration = closed }
            : WriterCommands.Leave(image, request);
        changes.Put(image);
        facts.ImageUsers.ForgetEnded(image);
        return Do(changes);
    }

    /// <summary>Sets, advances or clears the mark of an unfinished image.</summary>
    public MonVerdict Progress(ImageProgressRequest request, long nowNanos)
    {
        if (!TryFindImage(request.Image, out ImageInfo? image, out MonVerdict refusal)) { return refusal; }
        if (!image!.Owned || !IsOwner(image, request.Instance, request.Generation))
        {
            return Refuse(ControlStatus.StatusPermission, $"image {image.Name} is no longer owned by this client");
        }
        if (ImageCommands.ReadMark(request.Unfinished, out UnfinishedRecord? mark) is { } wrong) { return wrong; }
        if (UnfinishedText.IsOfNewImage(mark) && !UnfinishedText.IsOfNewImage(image.Unfinished))
        {
            return Invalid("only a new image gets the mark of an import or a copy");
        }
        if (mark is not null && AttachmentRules.WhyNotChange(Map, image) is { } attached) { return attached; }
        if (image.Unfinished is null && mark is not null && WhyInUse(image, nowNanos) is { } use)
        {
            return WrongState($"image {FullName(image)} {use}").With(ErrorCode.InUse);
        }
        if (request.SectorBytes != 0 && request.SectorBytes != image.SectorBytes)
        {
            if (SectorRules.WhyNotChange(Map, image, request.SectorBytes) is { } unfit) { return unfit; }
            image = image with { SectorBytes = SectorSize.FromField(request.SectorBytes) };
        }
        MonChanges changes = new(facts.Store);
        changes.Put(image with { Unfinished = mark });
        return Do(changes);
    }

    /// <summary>Finds a user that would see the contents change. An idle gateway does not own its volumes, although
    /// hosts have them mounted.</summary>
    public string? WhyInUse(ImageInfo image, long nowNanos)
    {
        if (Map.Fabrics.Has(image.Id, isSnapshot: false))
        {
            return "is a volume of a subsystem: take it out first; 'fastblock subsystem ls' names it";
        }
        Guid owner = image.OwnerInstance;
        foreach (ImageReader reader in facts.ImageUsers.ReadersOf(image.Id, nowNanos))
        {
            if (reader.Snapshot != 0 || reader.Instance == owner) { continue; }
            // A tenant must not hold up the owner of a template, who may write to it at any time anyway.
            if (reader.IsGuest) { continue; }
            return $"is being read by {reader.Description}: stop that first";
        }
        return null;
    }

    public MonVerdict Renew(ImageRenewRequest request, string keyName, long nowNanos)
    {
        if (!TryFindImage(request.Image, out ImageInfo? image, out MonVerdict refusal)) { return refusal; }
        if (request.Generation == 0) { return ReaderRenew(image!, request, keyName, nowNanos); }
        if (!IsOwner(image!, request.Instance, request.Generation))
        {
            return Refuse(ControlStatus.StatusPermission, image!.Owned
                ? $"image {image.Name} was taken over by {ImageUsers.OwnerOf(image)}"
                : $"image {image.Name} is no longer owned by this client");
        }
        facts.ImageUsers.Renewed(image!, request.Generation, nowNanos);
        _ = UuidBytes.TryRead(request.Instance, out Guid instance);
        facts.Servers.Saw(instance, keyName, "client", image!.FindWriter(request.Generation)!.Description,
            request.Version, nowNanos);
        facts.ImageLoads.Note(request, nowNanos, isShared: !image.Owned);
        if (image.Owned) { return Answer(new ControlReply()); }
        float share = LimitShares.Grant(IoLimits.Of(Map, image), image.Writers.IndexOf(request.Generation),
            Array.ConvertAll(image.Writers.Open, one => facts.ImageLoads.Find(image.Id, one.Generation)));
        return Answer(new ControlReply { ImageAcquireResult = new ImageAcquireResult { LimitShare = share } });
    }

    /// <summary>A key that only reads counts for the first tenant in its rights. But it may make an operator's backups,
    /// and so is a guest in no pool.</summary>
    private bool IsGuestIn(PoolId pool, TenantPart own, string keyName) => own.IsTenant && own.Pool != pool
        && Map.Clients.TryGet(keyName, out ClientInfo? key) && key.Grants.Any(grant => grant.Changes);

    private MonVerdict ReaderRenew(ImageInfo image, ImageRenewRequest request, string keyName, long nowNanos)
    {
        if (!UuidBytes.TryRead(request.Instance, out Guid instance) || instance == Guid.Empty
            || !IsText(request.Description))
        {
            return Invalid(
                $"a reader needs a uuid and a description of at most {ClusterLimits.MaxTextChars} characters");
        }
        // A common gateway reads whatever a tenant tells it to.
        TenantPart part = facts.PartOf(keyName);
        if (!part.IsTenant && Map.Fabrics.TryGetGatewayOf(instance, out _))
        {
            part = TenantPart.OfPool(Map, image.Pool);
        }
        if (request.Closed) { facts.ImageUsers.ForgetReader(image.Id, instance, request.Snapshot); }
        else if (request.Snapshot == 0 && image.Unfinished is not null && image.OwnerInstance != instance)
        {
            return WrongState(UnfinishedText.Of(Map, image));
        }
        else if (request.Snapshot != 0 && !image.Snapshots.IsReadable(request.Snapshot))
        {
            return Refuse(ControlStatus.StatusNotFound, $"that snapshot of {Map.FullName(image.Id)} was removed");
        }
        else if (!facts.ImageUsers.TryNoteReader(new ImageReader(image.Id, instance, request.Description, nowNanos,
            request.Snapshot, IsGuestIn(image.Pool, part, keyName)), part))
        {
            return Refuse(ControlStatus.StatusFailed,
                $"the monitors remember at most {part.Of(MonLimits.Readers)} readers"
                    + (part.IsTenant ? " of this tenant" : ""));
        }
        if (!request.Closed)
        {
            facts.Servers.Saw(instance, keyName, "client", request.Description, request.Version, nowNanos);
        }
        facts.ImageLoads.Note(request, nowNanos, part: part);
        return Answer(new ControlReply
        {
            ImageAcquireResult = new ImageAcquireResult
            {
                TtlMs = (uint)(facts.Options.OwnerTtlNanos / Units.NanosPerMilli),
            },
        });
    }

    /// <summary>True if a gateway takes the image from another one.</summary>
    private bool IsMove(ImageInfo image, Guid instance) => image.Owned && image.OwnerInstance != instance
        && Map.Fabrics.TryGetGatewayOf(image.OwnerInstance, out GatewayInfo? from)
        && Map.Fabrics.TryGetGatewayOf(instance, out GatewayInfo? to) && from.Number != to.Number;

    private bool TryFindImage(ulong id, out ImageInfo? image, out MonVerdict refusal)
    {
        refusal = default;
        if (Map.TryGetImage(new ImageId(id), out image) && image.IsNamed) { return true; }
        refusal = NoSuchImage(id);
        return false;
    }

    private static bool IsOwner(ImageInfo image, Google.Protobuf.ByteString instance, ulong generation) =>
        image.FindWriter(generation)?.Instance == instance;

    private string FullName(ImageInfo image) => Map.FullName(image.Id);
}
