using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Images;

/// <summary>Decides which clients write to an image that allows several (docs/design/client.md, "Several writers").
/// Each new writer brings the list of that moment to all PGs, and so ends the writers that it lacks.</summary>
internal sealed class WriterCommands(MonFacts facts, FreshIds ids)
{
    private ClusterMap Map => facts.Map;

    /// <returns>Null if an image may have this number of writers, otherwise the refusal.</returns>
    public static MonVerdict? WhyNotAllow(uint writers) => writers is 0 or > ClusterLimits.MaxWriters
        ? Invalid($"an image has 1 to {ClusterLimits.MaxWriters} writers") : null;

    /// <summary>Sets the number of writers. An image that is shared already may be open.</summary>
    public MonVerdict Allow(ImageWritersRequest request, LeaderTime now)
    {
        long nowNanos = now.Nanos;
        if (!Map.TryGetImage(new ImageId(request.Image), out ImageInfo? image) || !image.IsNamed)
        {
            return NoSuchImage(request.Image);
        }
        if (request.Writers == image.Writers.Most) { return Answer(new ControlReply()); }
        if (WhyNotAllow(request.Writers) is { } refusal) { return refusal; }
        if (request.Writers < Math.Max(2, image.Attachments.Writing.Length)
            && AttachmentRules.WhyNotChange(Map, image, image.Attachments.Writing) is { } attached)
        {
            return attached;
        }
        if (request.Writers == 1 && Array.Exists(image.Writers.EarlierBans, ban => ban.UntilMs > now.WallMillis))
        {
            return WrongState("its bans would end: lift them first, with 'fastblock image fence "
                + $"{Map.FullName(image.Id)} --for 0'");
        }
        if (image.Writers.Most == 1 && facts.ImageUsers.ReadersOf(image.Id, nowNanos)
            .FirstOrDefault(one => one.Snapshot == 0) is { } reader)
        {
            return WrongState($"{Map.FullName(image.Id)} is in use by {reader.Description}: stop it first")
                .With(ErrorCode.InUse);
        }
        bool doAllFit = !image.Owned && request.Writers >= Math.Max(2, image.Writers.Open.Length);
        if (!doAllFit && facts.ImageUsers.IsOwnerAlive(image, nowNanos))
        {
            return WrongState($"{Map.FullName(image.Id)} is in use by {ImageUsers.OwnerOf(image)}: stop it first; "
                + facts.ImageUsers.IfItIsDead(image, nowNanos)).With(ErrorCode.InUse);
        }
        if (!doAllFit && image.HasWriters) { image = image.EndWriters(); }
        MonChanges changes = new(facts.Store);
        changes.Put(image with { Writers = image.Writers with { Most = (int)request.Writers } });
        return Do(changes);
    }

    /// <summary>Adds a writer, and ends those that are silent, named or banned. A fence needs no free place.</summary>
    /// <param name="image">With the request's ban, and without a living owner.</param>
    public MonVerdict Join(ImageInfo image, ImageAcquireRequest request, string client, LeaderTime now)
    {
        WriterRecord[] staying = Array.FindAll(image.Writers.Open, one => Stays(image, one, request, now));
        if (staying.Length >= (request.Ban is null ? image.Writers.Most : DataLimits.MaxFellows))
        {
            return WrongState($"image {image.Name} has {staying.Length} writers, and allows {image.Writers.Most}: "
                + $"'fastblock image watchers {Map.FullName(image.Id)}' lists them").With(ErrorCode.InUse);
        }
        // A container that was started again cannot see that its predecessor has ended, whose writes may still arrive.
        if (request.Ban is null && Array.Find(staying, one => IsNamesake(one, request)) is { } earlier)
        {
            return WrongState($"image {image.Name} still has a writer of the same name, {earlier.Description}: wait "
                + $"until it is silent, or run 'fastblock image fence {Map.FullName(image.Id)} --writer "
                + $"{earlier.Generation}'").With(ErrorCode.InUse);
        }
        bool leavesStrays = image.HasWriters ? image.Owned || staying.Length < image.Writers.Open.Length
            : image.ClosedGeneration != image.OwnerGeneration;
        WriterRecord writer = Of(request);
        writer.Generation = ids.NextGeneration(image);
        writer.Client = client;
        writer.AcquiredMs = now.WallMillis;
        ImageWriters writers = (leavesStrays ? image.EndWriters() : image).Writers with { Open = [.. staying, writer] };
        image = image with { Owned = false, OwnerGeneration = writer.Generation, Writers = writers };
        MonChanges changes = new(facts.Store);
        changes.Put(image);
        facts.ImageUsers.Renewed(image, writer.Generation, now.Nanos);
        return Do(changes, new ControlReply
        {
            ImageAcquireResult = new ImageAcquireResult
            {
                Generation = writer.Generation,
                TtlMs = (uint)(facts.Options.OwnerTtlNanos / Units.NanosPerMilli),
                Shared = true,
                Fellows = { staying.Select(one => one.Generation) },
                LimitShare = 1f / writers.Open.Length,
            },
        });
    }

    private bool Stays(ImageInfo image, WriterRecord writer, ImageAcquireRequest request, LeaderTime now)
    {
        if (request.Ends.Contains(writer.Generation)) { return false; }
        if (request.Ban is { ForMs: > 0 } && ImageBans.Find(image, writer, now.WallMillis) is not null)
        {
            return false;
        }
        // A host that has mapped the image keeps it until it is detached, even while it is silent.
        bool isMapped = image.Attachments.Find(writer.Host) is { Mode: AttachMode.Shared, Machine.Length: > 0 };
        return isMapped || facts.ImageUsers.IsAlive(image, writer.Generation, now.Nanos);
    }

    /// <summary>Returns the image without a writer that has given it back. One that has reached all PGs has also ended
    /// the strays before it.</summary>
    public static ImageInfo Leave(ImageInfo image, ImageReleaseRequest request)
    {
        WriterRecord[] staying = Array.FindAll(image.Writers.Open, one => one.Generation != request.Generation);
        // The others need a generation with which they can tell the PGs.
        if (!request.AllClosed && staying.Length > 0)
        {
            return image.EndWriters(staying) with { ClosedGeneration = 0 };
        }
        ulong strays = image.Writers.StraysUpTo;
        if (!request.AllClosed) { strays = image.OwnerGeneration; }
        else if (request.Generation > strays) { strays = 0; }
        return image with
        {
            Writers = image.Writers with { Open = staying, StraysUpTo = strays },
            ClosedGeneration = staying.Length == 0 && strays == 0 ? image.OwnerGeneration : 0,
        };
    }

    /// <summary>Describes the client of a request.</summary>
    public static WriterRecord Of(ImageAcquireRequest request) => new()
    {
        Instance = request.Instance,
        Description = request.Description,
        Process = request.Process,
        Host = request.Host,
    };

    public static bool IsNamesake(WriterRecord writer, ImageAcquireRequest request) =>
        (writer.Host, writer.Description) == (request.Host, request.Description) && writer.Process != request.Process;
}
