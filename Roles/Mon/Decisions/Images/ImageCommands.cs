using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Planner;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Images;

/// <summary>Decides the creation and change of images. PGs free the data of cut images afterwards
/// (<see cref="ImagesToFree"/>).</summary>
internal sealed class ImageCommands(MonFacts facts, ImagesToFree toFree, FreshIds ids, CloneCommands clones)
{
    private ((Epoch, PoolId) Of, BandRule Rule) _bandRule;

    private ClusterMap Map => facts.Map;

    /// <summary>Decides the four kinds of request that make an image.</summary>
    public MonVerdict Create(ControlRequest request, LeaderTime now) => request switch
    {
        { ImageCreate: { Cipher: not 0 } } => Invalid("an encrypted image needs the request image_create_encrypted"),
        { ImageCreate: { } create } => Make(create, hasKey: false, now.WallMillis),
        { ImageCreateEncrypted: { } create } => Make(create, hasKey: true, now.WallMillis),
        { ImageCreateUnfinished: { } create } => Make(create, hasKey: create.Cipher != 0, now.WallMillis),
        _ => MakeShared(request.ImageCreateShared, now),
    };

    /// <summary>Makes an image with a parent, several writers or labels, or only if it is missing.</summary>
    private MonVerdict MakeShared(ImageCreateRequest request, LeaderTime now)
    {
        if (IfMissing.OfImage(facts, request) is { } existing) { return existing; }
        uint writers = Math.Max(1, request.Writers);
        if (WriterCommands.WhyNotAllow(writers) is { } refusal) { return refusal; }
        ImageInfo model = new() { Writers = new() { Most = (int)writers } };
        if (request.ReplacesParent && clones.WhyNotReplace(request, now.Nanos) is { } kept) { return kept; }
        ImageInfo? parent = null;
        if (request.Parent is not null)
        {
            if (clones.FindAncestors(request, out AncestorRecord[] ancestors) is { } wrong) { return wrong; }
            model = model with { Ancestors = ancestors };
            _ = Map.TryGetImage(new ImageId(request.Parent.Image), out parent);
            request = new(request) { SectorBytes = SectorSize.ToField(parent!.SectorBytes) };
            if (request.SizeBytes == 0) { request.SizeBytes = ancestors[0].SizeBytes; }
        }
        ImageInfo? replaced = request.ReplacesParent ? parent : null;
        return Make(request, hasKey: request.Cipher != 0, now.WallMillis, model, replaced);
    }

    /// <param name="hasKey">True if the request must bring the first key slot.</param>
    /// <param name="model">Has the ancestors and the number of writers; null = an ordinary image.</param>
    /// <param name="replaced">The parent, if the image takes its name.</param>
    private MonVerdict Make(ImageCreateRequest request, bool hasKey, long wallMillis, ImageInfo? model = null,
        ImageInfo? replaced = null)
    {
        if (hasKey && ImageKeyCommands.WhyNotFirst(request) is { } badKey) { return Invalid(badKey); }
        if (!Map.TryGetPool(request.Pool, out PoolInfo? pool)) { return NoSuchPool(request.Pool); }
        if (!Names.IsValid(request.Name)) { return Invalid($"'{request.Name}' is not an image name: {Names.Rule}"); }
        if (WhyNotSize(request.SizeBytes) is { } why) { return Invalid(why); }
        if (SectorRules.WhyNot(Map, request.SectorBytes, request.SizeBytes) is { } odd) { return odd; }
        if (ChooseBand(request, pool, out Band band) is { } unfit) { return unfit; }
        if (replaced is null && Map.TryGetImage(pool.Id, request.Name, out _))
        {
            return ImageExists(pool.Id, request.Name);
        }
        if (LabelCommands.WhyNotStore(facts, request.Labels) is { } refusal) { return refusal; }
        if (ReadMark(request.Unfinished, out UnfinishedRecord? mark) is { } wrong) { return wrong; }
        long growth = request.SizeBytes - (replaced?.SizeBytes ?? 0);
        if (RequestChecks.WhyNotProvision(Map, pool.Id, growth) is { } over) { return over; }
        if (RequestChecks.WhyNoRoom(facts, "images") is { } full) { return full; }
        if (Map.ImageCount >= ClusterLimits.MaxImages)
        {
            return Refuse(ControlStatus.StatusFailed,
                $"the cluster has {ClusterLimits.MaxImages} images, which is the limit");
        }
        MonChanges changes = new(facts.Store);
        ImageInfo image = (model ?? new()) with
        {
            Id = ids.NextImage(changes, band),
            Name = request.Name,
            Pool = pool.Id,
            SizeBytes = request.SizeBytes,
            SectorBytes = SectorSize.FromField(request.SectorBytes),
            Encryption = ImageCipherInfo.Of(request.Cipher, request.KeyCheck),
            Unfinished = mark,
            CreatedMillis = wallMillis,
        };
        if (replaced is not null) { clones.Replace(replaced, changes); }
        changes.Put(image);
        changes.PutLabels(image.Id.Value, snapshot: 0, request.Labels);
        if (hasKey) { ImageKeyCommands.PutFirst(changes, image.Id, request.Key, wallMillis); }
        return Do(changes, new ControlReply { ImageCreateResult = new ImageCreateResult { Id = image.Id.Value } });
    }

    /// <returns>Null, or the refusal.</returns>
    private MonVerdict? ChooseBand(ImageCreateRequest request, PoolInfo pool, out Band band)
    {
        uint spread = request.Spread;
        int least = facts.Options.MinStrands;
        band = Band.Wide;
        if (spread != 0 && (!uint.IsPow2(spread) || spread < least || spread > Band.Wide.Strands))
        {
            return Invalid($"a spread is a power of two from {least} to {ClusterLimits.MaxPgsPerPool}, or all");
        }
        if (spread != 0) { band = new Band(PgRange.DepthOf((int)spread)); }
        else if (pool.HasBands) { band = BandRuleOf(pool).For(request.SizeBytes); }
        return null;
    }

    /// <summary>The creations of one commit share a rule, which looks at every OSD.</summary>
    private BandRule BandRuleOf(PoolInfo pool)
    {
        if (_bandRule.Of != (Map.Epoch, pool.Id)) { _bandRule = ((Map.Epoch, pool.Id), new BandRule(Map, pool)); }
        return _bandRule.Rule;
    }

    public MonVerdict Resize(ImageResizeRequest request)
    {
        if (!TryFindImage(request.Pool, request.Name, out ImageInfo? image, out MonVerdict refusal, request.Id))
        {
            return refusal;
        }
        if (WhyNotSize(request.SizeBytes) is { } why) { return Invalid(why); }
        if (SectorRules.WhyNotSize(image!.SectorBytes, request.SizeBytes) is { } odd) { return odd; }
        if (request.SizeBytes == image.SizeBytes) { return Answer(new ControlReply()); }
        return request.SizeBytes < image.SizeBytes ? Shrink(image, request) : Grow(image, request);
    }

    /// <summary>Enlarges an image, but not before every PG knows its last smaller size. A PG that did not would keep
    /// the data beyond that size, and expose them again.</summary>
    private MonVerdict Grow(ImageInfo image, ImageResizeRequest request)
    {
        long more = request.SizeBytes - image.SizeBytes;
        if (RequestChecks.WhyNotProvision(Map, image.Pool, more) is { } over) { return over; }
        if (image.IsShrinking)
        {
            return Refuse(ControlStatus.StatusAgain,
                $"{request.Pool}/{request.Name} is still becoming smaller in {toFree.CountPending(image)} PGs; it can "
                    + "grow when they are done");
        }
        MonChanges changes = new(facts.Store);
        changes.Put(image with { SizeBytes = request.SizeBytes });
        string note = Map.TryGetPool(image.Pool, out PoolInfo? pool)
            && new BandRule(Map, pool).WhyNarrow(image.Id, request.SizeBytes) is { } why
            ? $"it {why}, and can fill some OSDs early; 'fastblock image cp' makes a copy that lies in more" : "";
        return Do(changes, ControlCodec.Reply(ControlStatus.StatusOk, note));
    }

    /// <summary>Makes an image smaller. If no PG knows it, there is nothing to cut.</summary>
    private MonVerdict Shrink(ImageInfo image, ImageResizeRequest request)
    {
        if (image.AncestorsOf(0) is [{ } parent, ..] && request.SizeBytes < parent.SizeBytes)
        {
            return WrongState($"{request.Pool}/{request.Name} inherits {parent.SizeBytes} bytes, and cannot become "
                + $"smaller: first 'fastblock image flatten {request.Pool}/{request.Name}'")
                .With(ErrorCode.WouldShrink);
        }
        if (!request.AllowShrink)
        {
            return Refuse(ControlStatus.StatusWrongState, $"{request.Pool}/{request.Name} has {image.SizeBytes} bytes: "
                + "what lies beyond a smaller size is lost; --allow-shrink says that this is meant")
                .With(ErrorCode.WouldShrink);
        }
        if (AttachmentRules.WhyNotChange(Map, image) is { } attached) { return attached; }
        // A withdrawal or the read of a snapshot gives even an empty image sessions, which must learn of the cut.
        bool isKnownToPgs = image.MayHaveData || image.WithdrawnAt != 0 || image.Snapshots.Stamp != 0;
        if (isKnownToPgs && !image.IsShrinking && TooManyFreeing(image.Pool) is { } tooMany) { return tooMany; }
        MonChanges changes = new(facts.Store);
        changes.Put(image.CutTo(request.SizeBytes) with { IsShrinking = isKnownToPgs });
        return Do(changes, ControlCodec.Reply(ControlStatus.StatusOk,
            image.MayHaveData ? FreedBehind(image, "lay beyond") : ""));
    }

    public string FreedBehind(ImageInfo image, string what) =>
        $"what {what} is freed in the background by {Placement.CountPgs(Map, image)} PGs"
            + (TenantPart.OfPool(Map, image.Pool).IsTenant ? "" : "; 'fastblock status' shows how far they are");

    public MonVerdict Rename(ImageRenameRequest request)
    {
        if (IsRenamed(Map, request)) { return Answer(new ControlReply()); }
        if (!TryFindImage(request.Pool, request.Name, out ImageInfo? image, out MonVerdict refusal, request.Id))
        {
            return refusal;
        }
        return LabelCommands.WhyNotRename(facts, image!.Id) ?? Rename(image, request.NewName);
    }

    /// <summary>True if the request has an id, and that image has the new name already.</summary>
    public static bool IsRenamed(ClusterMap map, ImageRenameRequest request) =>
        map.TryGetImage(request.Pool, request.NewName, out ImageInfo? image) && image.Id.Value == request.Id;

    public MonVerdict Rename(ImageInfo image, string name)
    {
        if (!Names.IsValid(name)) { return Invalid($"'{name}' is not an image name: {Names.Rule}"); }
        if (Map.TryGetImage(image.Pool, name, out _)) { return ImageExists(image.Pool, name); }
        MonChanges changes = new(facts.Store);
        changes.Put(image with { Name = name });
        return Do(changes);
    }

    /// <summary>Copies the mark of an unfinished image from a request.</summary>
    /// <returns>Null, or the refusal.</returns>
    public static MonVerdict? ReadMark(UnfinishedRecord? asked, out UnfinishedRecord? mark)
    {
        mark = asked is null ? null : new() { Kind = asked.Kind, Source = asked.Source, DoneBytes = asked.DoneBytes };
        return mark is null || (mark is { Kind: > 0, DoneBytes: >= 0, Source.Length: <= ClusterLimits.MaxSourceChars }
            && RequestChecks.IsPrintable(mark.Source)) ? null
            : Invalid($"the mark needs a kind, and a source of at most {ClusterLimits.MaxSourceChars} characters");
    }

    /// <summary>Returns null if one more image may be removed or cut.</summary>
    public MonVerdict? TooManyFreeing(PoolId pool)
    {
        TenantPart part = TenantPart.OfPool(Map, pool);
        int own = Map.HasTenants ? Map.Freeing.Count(one => TenantPart.OfPool(Map, one.Pool) == part) : toFree.Count;
        return own < part.Of(MonLimits.ImagesFreeing) && toFree.TryAdd() ? null : Refuse(ControlStatus.StatusAgain,
            $"{own} images that were removed or cut are not freed yet; 'fastblock status' shows the PGs "
                + "that they wait for");
    }

    /// <param name="id">The id that the image must have; 0 = any.</param>
    public bool TryFindImage(string poolName, string name, out ImageInfo? image, out MonVerdict refusal, ulong id = 0)
    {
        image = null;
        refusal = default;
        if (!Map.TryGetPool(poolName, out PoolInfo? pool))
        {
            refusal = NoSuchPool(poolName);
            return false;
        }
        if (Map.TryGetImage(pool.Id, name, out image))
        {
            if (id == 0 || id == image.Id.Value) { return true; }
            refusal = OtherId($"{poolName}/{name}", image.Id.Value, id);
            return false;
        }
        refusal = Refuse(ControlStatus.StatusNotFound,
            $"there is no image {poolName}/{name}: 'fastblock image ls {poolName}' lists them").With(ErrorCode.NoImage);
        return false;
    }

    private MonVerdict ImageExists(PoolId pool, string name) => Refuse(ControlStatus.StatusExists,
        $"there is an image {Map.FullName(pool, name)} already");

    private static string? WhyNotSize(long bytes) => bytes switch
    {
        <= 0 => "the size of an image must be greater than 0",
        > ClusterLimits.MaxImageBytes => "the size of an image must be at most 64T",
        _ when bytes % Units.SectorBytes != 0 => "the size of an image must be a multiple of 512 bytes",
        _ => null,
    };
}
