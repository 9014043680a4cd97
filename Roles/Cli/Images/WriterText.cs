using System;
using System.Collections.Generic;
using System.IO;
using System.Text.Json;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Cli.Images;

/// <summary>Prints the writers and attachments of an image, and the clients that fences keep away.</summary>
internal static class WriterText
{
    public static string HostOf(WriterRecord writer) =>
        writer.Host.Length > 0 ? writer.Host : ClientDescription.HostIn(writer.Description);

    public static string NameOf(BanRecord ban) =>
        ban.Host.Length > 0 ? $"host {ban.Host}" : $"client {InstanceOf(ban.Instance)}";

    /// <summary>Returns the cell of a list of images.</summary>
    public static string Summary(ImageInfo image) => image.Owned ? image.OwnerDescription
        : image.Writers.Most > 1 ? $"{image.Writers.Open.Length} of {image.Writers.Most} writers"
        : image.Attachments.Writing is [{ } first, ..] ? $"attached to {first.Host}" : "-";

    /// <param name="name">POOL/IMAGE.</param>
    public static void WriteLines(TextWriter output, ImageInfo image, string name)
    {
        bool isShared = image.Writers.Most > 1;
        if (isShared) { output.WriteLine($"    writers:     {image.Writers.Open.Length} of {image.Writers.Most}"); }
        else if (!image.Owned) { output.WriteLine($"    owner:       none (generation {image.OwnerGeneration})"); }
        foreach (WriterRecord one in image.ListWriters())
        {
            output.WriteLine($"    {(image.Owned ? "owner: " : "writer:")}      {one.Description}, since "
                + $"{ImageShowCommands.Time(one.AcquiredMs)} (generation {one.Generation}"
                + (isShared ? $", host {HostOf(one)})" : ")"));
        }
        foreach (AttachmentRecord one in image.Attachments.All)
        {
            output.WriteLine($"    attached:    host {one.Host} ({ImageAttachments.NameOf(one.Mode)})");
        }
        foreach (BanRecord ban in BansOf(image))
        {
            string only = isShared && ban.Host.Length > 0 ? $" --writer {ban.Host}" : "";
            output.WriteLine($"    fence:       keeps {NameOf(ban)} away until {ImageShowCommands.Time(ban.UntilMs)}; "
                + $"'fastblock image fence {name}{only} --for 0' ends that");
        }
    }

    public static void WriteFields(Utf8JsonWriter json, ImageInfo image)
    {
        json.WriteBoolean("owned", image.Owned);
        json.WriteString("owner", image.Owned ? image.OwnerDescription : "");
        json.WriteNumber("owner_generation", image.OwnerGeneration);
        json.WriteString("owner_host", image.Owned ? HostOf(image.ListWriters()[0]) : "");
        WriteList(json, "attachments", image.Attachments.All);
        json.WriteNumber("max_writers", image.Writers.Most);
        WriteList(json, "writers", image.ListWriters());
        BanRecord[] bans = BansOf(image);
        json.WriteString("kept_away", bans is [.., { } newest] ? NameOf(newest) : null);
        json.WriteStartArray("bans");
        foreach (BanRecord ban in bans)
        {
            json.WriteStartObject();
            json.WriteString("host", ban.Host.Length > 0 ? ban.Host : null);
            json.WriteString("instance", ban.Host.Length > 0 ? null : InstanceOf(ban.Instance));
            json.WriteNumber("until_ms", ban.UntilMs);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }

    public static void WriteList(Utf8JsonWriter json, string name, IEnumerable<WriterRecord> writers)
    {
        json.WriteStartArray(name);
        foreach (WriterRecord one in writers)
        {
            json.WriteStartObject();
            json.WriteNumber("generation", one.Generation);
            json.WriteString("instance", InstanceOf(one.Instance));
            json.WriteString("host", HostOf(one));
            json.WriteString("description", one.Description);
            json.WriteNumber("acquired_ms", one.AcquiredMs);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }

    public static void WriteFields(Utf8JsonWriter json, AttachmentRecord attachment)
    {
        json.WriteString("host", attachment.Host);
        json.WriteNumber("number", attachment.Number);
        json.WriteString("mode", ImageAttachments.NameOf(attachment.Mode));
        json.WriteBoolean("by_map", attachment.ByMap);
    }

    public static void WriteList(Utf8JsonWriter json, string name, AttachmentRecord[] attachments)
    {
        json.WriteStartArray(name);
        foreach (AttachmentRecord one in attachments)
        {
            json.WriteStartObject();
            WriteFields(json, one);
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }

    public static BanRecord[] BansOf(ImageInfo image) =>
        image.ListBans(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());

    private static string InstanceOf(ByteString bytes) => UuidBytes.TryRead(bytes, out Guid id) ? id.ToString() : "";
}
