using System;
using System.Buffers;
using System.Collections.Generic;
using System.IO;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Storage.Device;

namespace Fastblock.Roles.Vhost.Management;

/// <summary>The file that lists the disks, from which they are restored after a restart.</summary>
internal static class VhostState
{
    private const int MaxBytes = 16 << 20;

    /// <summary>Reads the file. A missing file means no disks.</summary>
    public static (List<VolumeSpec> Volumes, List<(string Name, string Volume)> Controllers) Load(string path)
    {
        List<VolumeSpec> volumes = [];
        List<(string, string)> controllers = [];
        if (!File.Exists(path)) { return (volumes, controllers); }
        try
        {
            using JsonDocument document = JsonDocument.Parse(SmallFile.ReadBytes(path, MaxBytes));
            foreach (JsonElement volume in document.RootElement.GetProperty("volumes").EnumerateArray())
            {
                volumes.Add(new VolumeSpec(NameIn(volume, "name"), ImageSpec.ParseImageOrSnapshot(
                    volume.GetProperty("image").GetString()!), volume.GetProperty("read_only").GetBoolean())
                {
                    BlockBytes = volume.GetProperty("block_size").GetInt32(),
                    CoreMask = volume.TryGetProperty("core_mask", out JsonElement mask) ? mask.GetUInt64() : 0,
                    ImageId = volume.GetProperty("image_id").GetUInt64(),
                    SnapshotId = volume.TryGetProperty("snapshot_id", out JsonElement id) ? id.GetUInt64() : 0,
                    IsLost = volume.GetProperty("lost").GetBoolean(),
                    IsIncoming = volume.TryGetProperty("incoming", out JsonElement incoming) && incoming.GetBoolean(),
                    GivenBackBy = volume.TryGetProperty("given_back_by", out JsonElement owner) ? owner.GetGuid()
                        : Guid.Empty,
                    Limits = volume.TryGetProperty("limits", out JsonElement limits)
                        ? RateLimits.Read(name => limits.GetProperty(name).GetInt64()) : IoLimits.None,
                });
            }
            foreach (JsonElement controller in document.RootElement.GetProperty("controllers").EnumerateArray())
            {
                controllers.Add((NameIn(controller, "name"), NameIn(controller, "volume")));
            }
        }
        catch (Exception wrong) when (wrong is JsonException or KeyNotFoundException or InvalidOperationException
            or FormatException or OperatorException)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"{path} cannot be read: {wrong.Message}. Correct it, or remove it and make the disks again");
        }
        return (volumes, controllers);
    }

    /// <summary>Returns the contents of the file.</summary>
    public static byte[] Describe(IEnumerable<VhostVolume> volumes, IEnumerable<VhostController> controllers)
    {
        ArrayBufferWriter<byte> text = new();
        using (Utf8JsonWriter json = new(text, new JsonWriterOptions { Indented = true }))
        {
            json.WriteStartObject();
            json.WriteStartArray("volumes");
            foreach (VhostVolume volume in volumes) { Write(json, volume.Spec); }
            json.WriteEndArray();
            json.WriteStartArray("controllers");
            foreach (VhostController controller in controllers)
            {
                json.WriteStartObject();
                json.WriteString("name", controller.Name);
                json.WriteString("volume", controller.Volume.Spec.Name);
                json.WriteEndObject();
            }
            json.WriteEndArray();
            json.WriteEndObject();
        }
        return text.WrittenSpan.ToArray();
    }

    /// <summary>Writes the file durably. A crash leaves either the old file or the new one. Blocks.</summary>
    public static void Save(string path, byte[] text)
    {
        string temporary = path + ".new";
        using (FileStream file = File.Create(temporary))
        {
            file.Write(text);
            file.Flush(flushToDisk: true);
        }
        File.Move(temporary, path, overwrite: true);
        Errno error = UringFile.SyncDirectoryOf(path);
        if (error != Errno.None) { throw OperatorException.FromErrno(error, $"{path} may be lost in a power cut"); }
    }

    private static void Write(Utf8JsonWriter json, VolumeSpec spec)
    {
        json.WriteStartObject();
        json.WriteString("name", spec.Name);
        json.WriteString("image", spec.Image.ToString());
        json.WriteBoolean("read_only", spec.IsReadOnly);
        json.WriteNumber("block_size", spec.BlockBytes);
        json.WriteNumber("core_mask", spec.CoreMask);
        json.WriteNumber("image_id", spec.ImageId);
        if (spec.SnapshotId != 0) { json.WriteNumber("snapshot_id", spec.SnapshotId); }
        json.WriteBoolean("lost", spec.IsLost);
        json.WriteBoolean("incoming", spec.IsIncoming);
        json.WriteString("given_back_by", spec.GivenBackBy);
        if (spec.Limits.HasRates) { RateLimits.Write(json, "limits", spec.Limits); }
        json.WriteEndObject();
    }

    private static string NameIn(JsonElement item, string property) =>
        item.GetProperty(property).GetString() is { } name && Names.IsValid(name) ? name
            : throw new FormatException($"'{property}' is not a name: {Names.Rule}");
}
