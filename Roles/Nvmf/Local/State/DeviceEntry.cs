using System;
using System.Buffers;
using System.Collections.Generic;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Nvmf.Local.State;

/// <summary>A mapped image, with all that a restarted service must tell the kernel before it has reached the
/// cluster.</summary>
/// <param name="Volume">The image or snapshot, as namespace 1. Identifies the entry.</param>
/// <param name="Name">pool/image or pool/image@snapshot. Follows a rename.</param>
internal sealed record DeviceEntry(Guid Cluster, NamespaceInfo Volume, string Name)
{
    public const string NqnPrefix = "nqn.2026-01.io.fastblock:map:";

    /// <summary>Name of the subsystem.</summary>
    public string Nqn { get; init; } = "";

    public ushort Port { get; init; }

    /// <summary>The boot of the machine in which the device was made.</summary>
    public Guid Boot { get; init; }

    public long SizeBytes { get; init; }
    public long AtomicBytes { get; init; }
    public bool HasLargeBlocks { get; init; }
    public bool ReadOnly { get; init; }
    public bool Shared { get; init; }
    public bool Guest { get; init; }

    /// <summary>Number of the attachment; 0 for a snapshot.</summary>
    public ulong Attachment { get; init; }

    /// <summary>The reason why all I/O fails for good; empty = it does not.</summary>
    public string Ended { get; init; } = "";

    /// <summary>Key of an encrypted image, if a caller has brought it.</summary>
    public DataKey? Key { get; init; }

    /// <summary>The volume as the gateway knows it.</summary>
    public NamespaceInfo Offered => Volume with { HasLargeBlocks = HasLargeBlocks };

    public Guid Uuid => VolumeIds.UuidOf(Cluster, Volume.Image, Volume.Snapshot ^ LocalVariant);

    /// <summary>Gives the device another UUID than other targets do. Linux refuses one in two subsystems.</summary>
    private ulong LocalVariant => (1UL << 62) | ((ulong)Port << 44);

    /// <summary>Returns a name that no device has had. A file system that has lost its device must never reach a later
    /// one. The name of the image is for udev, and is left out if it does not fit.</summary>
    public static string NewNqn(string name)
    {
        string unique = NqnPrefix + Guid.NewGuid().ToString("N")[16..];
        return unique.Length + name.Length < ClusterLimits.MaxNqnChars ? $"{unique}:{name}" : unique;
    }

    /// <returns>Null if the bytes are no valid entry.</returns>
    public static DeviceEntry? TryRead(byte[] bytes)
    {
        try
        {
            using JsonDocument document = JsonDocument.Parse(bytes);
            DeviceEntry entry = Read(document.RootElement.GetProperty) with
            {
                HasLargeBlocks = document.RootElement.TryGetProperty("large_blocks", out JsonElement large)
                    && large.GetBoolean(),
            };
            return ImageInfo.IsValidSize(entry.SizeBytes) && Nqns.IsValid(entry.Nqn)
                && entry.AtomicBytes is >= Units.BlockBytes and <= Units.MiB ? entry : null;
        }
        catch (Exception wrong) when (wrong is JsonException or KeyNotFoundException or InvalidOperationException
            or FormatException or OperatorException)
        {
            return null;
        }
    }

    public byte[] ToBytes()
    {
        ArrayBufferWriter<byte> buffer = new();
        using (Utf8JsonWriter json = new(buffer))
        {
            json.WriteStartObject();
            json.WriteString("cluster", Cluster);
            json.WriteNumber("id", Volume.Image.Value);
            json.WriteNumber("snapshot", Volume.Snapshot);
            json.WriteString("image", Name);
            json.WriteString("nqn", Nqn);
            json.WriteNumber("port", Port);
            json.WriteString("boot", Boot);
            json.WriteNumber("size_bytes", SizeBytes);
            json.WriteNumber("atomic_bytes", AtomicBytes);
            json.WriteBoolean("large_blocks", HasLargeBlocks);
            json.WriteBoolean("read_only", ReadOnly);
            json.WriteBoolean("shared", Shared);
            json.WriteBoolean("guest", Guest);
            json.WriteNumber("attachment", Attachment);
            json.WriteString("ended", Ended);
            json.WriteBase64String("key", Key is null ? [] : Key.Bytes);
            json.WriteEndObject();
        }
        return buffer.WrittenSpan.ToArray();
    }

    private static DeviceEntry Read(Func<string, JsonElement> get)
    {
        NamespaceInfo volume = new(1, new ImageId(get("id").GetUInt64()), get("snapshot").GetUInt64());
        byte[] key = get("key").GetBytesFromBase64();
        ImageSpec name = ImageSpec.ParseImageOrSnapshot(get("image").GetString() ?? "");
        return new DeviceEntry(get("cluster").GetGuid(), volume, name.ToString())
        {
            Nqn = get("nqn").GetString() ?? "",
            Port = get("port").GetUInt16(),
            Boot = get("boot").GetGuid(),
            SizeBytes = get("size_bytes").GetInt64(),
            AtomicBytes = get("atomic_bytes").GetInt64(),
            ReadOnly = get("read_only").GetBoolean(),
            Shared = get("shared").GetBoolean(),
            Guest = get("guest").GetBoolean(),
            Attachment = get("attachment").GetUInt64(),
            Ended = get("ended").GetString() ?? "",
            Key = DataKey.IsUsable(key) ? new DataKey(key) : null,
        };
    }
}
