using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Images;

/// <summary>Decides which hosts are attached to an image (docs/design/platforms.md, "Attachments").</summary>
internal sealed class AttachmentCommands(MonFacts facts)
{
    private ClusterMap Map => facts.Map;

    public MonVerdict Attach(ImageAttachRequest request, LeaderTime now)
    {
        if (!Map.TryGetImage(new ImageId(request.Image), out ImageInfo? image) || !image.IsNamed)
        {
            return NoSuchImage(request.Image);
        }
        if (WhyNotHost(image, request.Host) is { } wrong) { return wrong; }
        if (request.Mode is < 0 or > AttachMode.Shared || (request.Machine != "" && !Names.IsValid(request.Machine)))
        {
            return Invalid("the mode or the id of the machine is invalid");
        }
        AttachmentRecord? known = image.Attachments.Find(request.Host);
        if (request.OnlyExisting && known is null)
        {
            return WrongState($"{Map.FullName(image.Id)} is not attached to host {request.Host}")
                .With(ErrorCode.NotAttached);
        }
        if (known is null) { return Add(image, request, now); }
        return request.Machine == "" ? Repeat(image, known, request.Mode) : Bind(image, known, request, now);
    }

    public MonVerdict Detach(ImageDetachRequest request)
    {
        if (!Map.TryGetImage(new ImageId(request.Image), out ImageInfo? image) || !image.IsNamed)
        {
            return NoSuchImage(request.Image);
        }
        bool isByHost = request is { Number: 0, All: false };
        if (isByHost && WhyNotHost(image, request.Host) is { } wrong) { return wrong; }
        AttachmentRecord[] ended = Array.FindAll(image.Attachments.All, one => request.Number != 0
            ? one.Number == request.Number : request.All || HostName.MayBeSame(one.Host, request.Host));
        string[] hosts = isByHost ? [request.Host] : Array.ConvertAll(ended, one => one.Host);
        bool hasWritten = Array.Exists(ended, one => one.Mode is AttachMode.Write or AttachMode.Shared)
            || (isByHost && Array.Exists(image.ListWriters(), IsOfHosts));
        ImageInfo after = ended.Length == 0 ? image
            : image with { Attachments = image.Attachments.Without(one => Array.IndexOf(ended, one) >= 0) };
        if (hasWritten) { after = AttachmentRules.EndWriters(after, IsOfHosts); }
        bool tellsPgs = (hasWritten || request.Number == 0) && !Sabotage.Is(SabotageKind.DetachTellsNoPg);
        ControlReply reply = new() { Fence = tellsPgs ? FenceOf(after) : null };
        return ReferenceEquals(after, image) ? Answer(reply) : Put(after, reply);

        bool IsOfHosts(WriterRecord writer) => Array.Exists(hosts, host => AttachmentRules.IsOn(writer, host))
            || Sabotage.Is(SabotageKind.DetachFencesOwner);
    }

    private MonVerdict Add(ImageInfo image, ImageAttachRequest request, LeaderTime now)
    {
        if (image.Unfinished is not null) { return WrongState(UnfinishedText.Of(Map, image)); }
        ImageAttachments others = image.Attachments;
        AttachMode mode = request.Mode;
        if (mode is AttachMode.Incoming && others.Writing.Length == 0 && !image.HasWriters) { mode = AttachMode.Write; }
        int count = mode is AttachMode.ReadOnly ? others.All.Length - others.Writing.Length : others.Writing.Length;
        int most = mode switch
        {
            AttachMode.ReadOnly => ClusterLimits.MaxReadingHosts,
            AttachMode.Shared => image.Writers.Most,
            _ => ClusterLimits.MaxWriters,
        };
        if (mode is not AttachMode.ReadOnly && WhyNotWrite(image, request, now) is { } refusal) { return refusal; }
        if (count >= most)
        {
            return WrongState($"{Map.FullName(image.Id)} has {count} such attachments, which is its limit")
                .With(ErrorCode.Attached);
        }
        // The revision is raised when an old store is recovered, so no number returns.
        AttachmentRecord added = new() { Number = Math.Max(others.Newest + 1, facts.Store.Revision), Mode = mode };
        added.Host = request.Host;
        added.Machine = request.Machine;
        added.ByMap = request.Machine != "";
        image = image with { Attachments = others.With(added) };
        if (mode is AttachMode.Write or AttachMode.Shared && others.Writing.Length == 0)
        {
            image = AttachmentRules.EndWriters(image, one => !AttachmentRules.IsOn(one, request.Host));
        }
        return Put(image, ReplyWith(image, added, tellsPgs: !added.ByMap));
    }

    /// <summary>Confirms an attachment. One that a map service has made outlives its device from now on.</summary>
    private MonVerdict Repeat(ImageInfo image, AttachmentRecord known, AttachMode mode)
    {
        if (known.Mode != mode && !(IsSole(known.Mode) && IsSole(mode))) { return OtherMode(image, known); }
        AttachmentRecord kept = new(known) { ByMap = false };
        ControlReply reply = ReplyWith(image, kept, tellsPgs: true);
        return known.ByMap ? Put(image with { Attachments = image.Attachments.With(kept) }, reply) : Answer(reply);
    }

    /// <summary>Gives an attachment to the map service of one machine. Two machines may bear one name.</summary>
    private MonVerdict Bind(ImageInfo image, AttachmentRecord known, ImageAttachRequest request, LeaderTime now)
    {
        string name = Map.FullName(image.Id);
        if (known.Machine != "" && known.Machine != request.Machine)
        {
            return WrongState($"{name} is attached to another machine with the name {known.Host}: give each its own "
                + $"name, or cut that one off with 'fastblock image detach {name} --host {known.Host}'")
                .With(ErrorCode.Attached);
        }
        bool writes = request.Mode is not AttachMode.ReadOnly;
        if (writes && known.Mode is AttachMode.ReadOnly) { return OtherMode(image, known); }
        if (!writes || known.Machine != "") { return Answer(new ControlReply { Attachment = known }); }
        if (known.Mode is not AttachMode.Incoming
            && WhyInUse(image, one => AttachmentRules.IsOn(one, known.Host), now) is { } refusal)
        {
            return refusal;
        }
        known = new(known) { Machine = request.Machine };
        return Put(image with { Attachments = image.Attachments.With(known) }, new() { Attachment = known });
    }

    private MonVerdict? WhyNotWrite(ImageInfo image, ImageAttachRequest request, LeaderTime now)
    {
        string name = Map.FullName(image.Id);
        if (request.Mode is AttachMode.Shared && image.Writers.Most == 1)
        {
            return WrongState($"{name} allows one writer: first 'fastblock image set {name} --writers N'");
        }
        if (Map.Fabrics.TryFindImage(image.Id, out _, out _, snapshot: 0))
        {
            return WrongState($"{name} is a volume of a subsystem: take it out first; 'fastblock subsystem ls' names "
                + "it").With(ErrorCode.InUse);
        }
        if (ImageBans.Find(image, new WriterRecord { Host = request.Host }, now.WallMillis) is { } ban)
        {
            return ImageBans.Refuse(Map, image, ban, now.WallMillis);
        }
        AttachmentRecord[] rivals = Array.FindAll(image.Attachments.Writing,
            one => request.Mode is AttachMode.Write || IsSole(one.Mode) != IsSole(request.Mode));
        if (AttachmentRules.WhyNotChange(Map, image, rivals) is { } attached) { return attached; }
        // The guest still runs on the host from which it moves.
        return request.Mode is AttachMode.Incoming ? null : WhyInUse(image, IsInTheWay, now);

        bool IsInTheWay(WriterRecord writer)
        {
            // A map service would open the image beside the host's present writer.
            if (AttachmentRules.IsOn(writer, request.Host)) { return request.Machine != ""; }
            return image.Owned || !image.Attachments.Writing.Any(one => AttachmentRules.IsOn(writer, one.Host));
        }
    }

    private MonVerdict? WhyInUse(ImageInfo image, Predicate<WriterRecord> isInTheWay, LeaderTime now) =>
        Array.Find(image.ListWriters(), one => isInTheWay(one)
            && facts.ImageUsers.IsAlive(image, one.Generation, now.Nanos)) is not { } writer ? null
        : WrongState($"{Map.FullName(image.Id)} is in use by {ImageUsers.NameOf(writer)}: stop it first; "
            + facts.ImageUsers.IfItIsDead(image, now.Nanos)).With(ErrorCode.InUse);

    private static MonVerdict? WhyNotHost(ImageInfo image, string host)
    {
        if (!Names.IsValid(host)) { return Invalid($"that is no name of a host: {Names.Rule}"); }
        bool isAmbiguous = image.Attachments.All.Count(one => HostName.MayBeSame(one.Host, host)) > 1;
        return isAmbiguous ? Invalid($"several attached hosts have the short name {host}: give the full one") : null;
    }

    private MonVerdict OtherMode(ImageInfo image, AttachmentRecord known) => Refuse(ControlStatus.StatusExists,
        $"{Map.FullName(image.Id)} is attached to host {known.Host} in the mode "
            + $"'{ImageAttachments.NameOf(known.Mode)}': detach it first").With(ErrorCode.Differs);

    private static bool IsSole(AttachMode mode) => mode is AttachMode.Write or AttachMode.Incoming;

    private static ControlReply ReplyWith(ImageInfo image, AttachmentRecord attachment, bool tellsPgs) => new()
    {
        Attachment = attachment,
        Fence = tellsPgs && attachment.Mode is AttachMode.Write or AttachMode.Shared ? FenceOf(image) : null,
    };

    /// <returns>Null if a later writer is known to have reached all PGs.</returns>
    private static FenceOrder? FenceOf(ImageInfo image)
    {
        ulong generation = image.Attachments.FenceGeneration;
        return generation <= image.ClosedGeneration ? null : new FenceOrder
        {
            Generation = generation,
            Fellows = { image.Writers.Open.Select(one => one.Generation).Where(one => one < generation) },
        };
    }

    private MonVerdict Put(ImageInfo image, ControlReply reply)
    {
        MonChanges changes = new(facts.Store);
        changes.Put(image);
        facts.ImageUsers.ForgetEnded(image);
        return Do(changes, reply);
    }
}
