using System;
using System.Linq;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>The hosts that use an image (docs/design/platforms.md, "Attachments"). The list and its records are not to
/// be changed.</summary>
internal sealed record ImageAttachments
{
    public const string EndedText = "its attachment has ended: the host was detached, or another one took the image";

    public static ImageAttachments None { get; } = new();

    /// <summary>By ascending number.</summary>
    public AttachmentRecord[] All { get; init; } = [];

    /// <summary>The highest number that was given out.</summary>
    public ulong Newest { get; init; }

    /// <summary>A generation above the writers of all ended attachments; 0 = none.</summary>
    public ulong FenceGeneration { get; init; }

    /// <summary>The attachment by which the newest writer came; 0 = it had none, or that is unknown.</summary>
    public ulong OfNewestWriter { get; init; }

    /// <summary>The last attachments and sharing writers that have ended, oldest first. An attachment has only its
    /// host.</summary>
    public WriterRecord[] FormerUsers { get; init; } = [];

    public AttachmentRecord[] Writing => Array.FindAll(All, one => one.Mode is not AttachMode.ReadOnly);

    public AttachmentRecord? Find(ulong number) => Array.Find(All, one => one.Number == number);

    /// <summary>Finds a host by its full or its short name.</summary>
    public AttachmentRecord? Find(string host) => Array.Find(All, one => HostName.MayBeSame(one.Host, host));

    /// <summary>False also for an attachment that is newer than this record.</summary>
    public bool HasEnded(ulong number) => number != 0 && number <= Newest && Find(number) is null;

    /// <summary>Adds an attachment, or replaces the one with its number.</summary>
    public ImageAttachments With(AttachmentRecord attachment) => this with
    {
        All = [.. All.Where(one => one.Number < attachment.Number), attachment,
            .. All.Where(one => one.Number > attachment.Number)],
        Newest = Math.Max(Newest, attachment.Number),
    };

    public ImageAttachments Without(Predicate<AttachmentRecord> ends) =>
        this with { All = Array.FindAll(All, one => !ends(one)) };

    public static string NameOf(AttachMode mode) => mode switch
    {
        AttachMode.ReadOnly => "read-only",
        AttachMode.Incoming => "incoming",
        AttachMode.Shared => "shared",
        _ => "write",
    };

    public static ImageAttachments Read(ImageRecord record) =>
        record is { NewestAttachment: 0, FenceGeneration: 0, FormerUsers.Count: 0 } ? None : new()
        {
            All = [.. record.Attachments],
            FormerUsers = [.. record.FormerUsers],
            Newest = record.NewestAttachment,
            FenceGeneration = record.FenceGeneration,
            // An older monitor keeps both fields when it lets another writer in.
            OfNewestWriter = record.WriterAttachmentOf == record.OwnerGeneration ? record.WriterAttachment : 0,
        };

    public void WriteTo(ImageRecord record)
    {
        (record.NewestAttachment, record.FenceGeneration) = (Newest, FenceGeneration);
        record.WriterAttachment = OfNewestWriter;
        record.WriterAttachmentOf = OfNewestWriter == 0 ? 0 : record.OwnerGeneration;
        record.Attachments.AddRange(All);
        record.FormerUsers.AddRange(FormerUsers);
    }
}
