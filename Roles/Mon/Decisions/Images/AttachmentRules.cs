using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Images;

/// <summary>The effect of attachments on other commands (docs/design/platforms.md, "Attachments").</summary>
internal static class AttachmentRules
{
    /// <summary>Refuses a change that an attached host would not expect.</summary>
    /// <param name="attached">The attachments that are in the way; null = all.</param>
    /// <returns>Null if there is none.</returns>
    public static MonVerdict? WhyNotChange(ClusterMap map, ImageInfo image, AttachmentRecord[]? attached = null)
    {
        if ((attached ?? image.Attachments.All) is not [{ } first, .. { } more]) { return null; }
        string name = map.FullName(image.Id), others = more.Length > 0 ? $" and {more.Length} more" : "";
        return WrongState($"{name} is attached to host {first.Host}{others}: "
            + (first.ByMap ? $"run 'fastblock unmap {name}' there" : "end its use there")
            + $", or cut the host off with 'fastblock image detach {name} --host {first.Host}'")
            .With(ErrorCode.Attached);
    }

    /// <returns>Null if the attachments let this client write, otherwise the refusal.</returns>
    public static MonVerdict? WhyNotAcquire(ClusterMap map, ImageInfo image, ImageAcquireRequest request)
    {
        if (request.Attachment != 0)
        {
            return image.Attachments.Find(request.Attachment) is { Mode: not AttachMode.ReadOnly }
                || Sabotage.Is(SabotageKind.EndedAttachmentReturns) ? null
                : WrongState($"image {image.Name}: {ImageAttachments.EndedText}").With(ErrorCode.NotAttached);
        }
        if (request.Finishes) { return WhyNotChange(map, image); }
        // A mapped device keeps the other programs of its host out, too. A fence would be undone by the next write.
        bool isOfHost = request.Ban is null && image.Attachments.Find(HostOf(WriterCommands.Of(request)))
            is { Mode: not AttachMode.ReadOnly, Machine: "" };
        return isOfHost || Sabotage.Is(SabotageKind.UnattachedHostWrites) ? null
            : WhyNotChange(map, image, image.Attachments.Writing);
    }

    /// <summary>Clears the way for a client that <see cref="WhyNotAcquire"/> lets pass. It ends its predecessor, and an
    /// incoming host ends the older attachments.</summary>
    public static (ImageInfo Image, ImageAcquireRequest Request) Admit(ImageInfo image, ImageAcquireRequest request)
    {
        AttachmentRecord? own = request.Attachment != 0 ? image.Attachments.Find(request.Attachment)
            : image.Attachments.Find(HostOf(WriterCommands.Of(request)));
        ulong number = own is { Mode: not AttachMode.ReadOnly } ? own.Number : 0;
        image = image with { Attachments = image.Attachments with { OfNewestWriter = number } };
        if (own is null or { Mode: AttachMode.ReadOnly }) { return (image, request); }
        WriterRecord[] earlier = Array.FindAll(image.ListWriters(),
            one => request.Attachment != 0 ? IsOn(one, own.Host) : WriterCommands.IsNamesake(one, request));
        request = new(request) { Ends = { earlier.Select(one => one.Generation) } };
        if (request.Attachment != 0) { request.Host = own.Host; }
        if (own.Mode is AttachMode.Shared) { request.TakeOver = false; }
        else { request.TakeOver |= request.Attachment != 0; }
        if (own.Mode is not AttachMode.Incoming) { return (image, request); }
        ImageAttachments left = image.Attachments.With(new(own) { Mode = AttachMode.Write })
            .Without(one => one.Number < own.Number && one.Mode is not AttachMode.ReadOnly
                && !Sabotage.Is(SabotageKind.SupersededHostStays));
        return (EndWriters(image with { Attachments = left }, _ => true), request);
    }

    /// <summary>Ends some writers and all strays, and keeps a generation with which any client can tell the
    /// PGs.</summary>
    public static ImageInfo EndWriters(ImageInfo image, Predicate<WriterRecord> ends)
    {
        if (!image.HasWriters && image.ClosedGeneration == image.OwnerGeneration) { return image; }
        // An owner that stays keeps its generation: the fence then completes the owner's own round.
        if (!image.Owned || ends(image.ListWriters()[0]))
        {
            image = image.EndWriters(Array.FindAll(image.Writers.Open, one => !ends(one)));
        }
        return image with { Attachments = image.Attachments with { FenceGeneration = image.OwnerGeneration } };
    }

    public static bool IsOn(WriterRecord writer, string host) => HostName.MayBeSame(HostOf(writer), host);

    public static string HostOf(WriterRecord writer) =>
        writer.Host.Length > 0 ? writer.Host : ClientDescription.HostIn(writer.Description);
}
