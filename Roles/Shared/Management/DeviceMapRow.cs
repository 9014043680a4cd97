using System.Text.Json;

namespace Fastblock.Roles.Shared.Management;

/// <summary>A mapped image, as the map service reports it.</summary>
/// <param name="Image">pool/image, or pool/image@snapshot.</param>
/// <param name="Id">Id of the image.</param>
internal sealed record DeviceMapRow(string Image, ulong Id)
{
    /// <summary>Values of <see cref="State"/>: I/O is served, waits, or fails for good.</summary>
    public const string Live = "live", Connecting = "connecting", Ended = "ended";

    /// <summary>Path of the kernel's device; empty = there is none yet.</summary>
    public string Device { get; init; } = "";

    /// <summary>Path that leads to the device, whatever its number.</summary>
    public string Link { get; init; } = "";

    /// <summary>Size as the kernel shows it.</summary>
    public long SizeBytes { get; init; }

    /// <summary>One of read-only, write, incoming and shared. Version 0.3.0 does not report it.</summary>
    public string? Mode { get => field ?? (ReadOnly ? "read-only" : "write"); init; }

    public bool ReadOnly { get; init; }
    public bool Guest { get; init; }
    public bool AtBoot { get; init; }

    /// <summary>Number of the attachment; 0 for a snapshot.</summary>
    public ulong Attachment { get; init; }

    public string State { get; init; } = Live;

    /// <summary>Explains a state other than <see cref="Live"/>.</summary>
    public string Reason { get; init; } = "";

    public static DeviceMapRow Read(JsonElement row)
    {
        return new DeviceMapRow(Text("image"), row.GetProperty("id").GetUInt64())
        {
            Device = Text("device"),
            Link = Text("link"),
            SizeBytes = row.GetProperty("size_bytes").GetInt64(),
            ReadOnly = row.GetProperty("read_only").GetBoolean(),
            Mode = row.TryGetProperty("mode", out JsonElement mode) ? mode.GetString() : null,
            Guest = row.GetProperty("guest").GetBoolean(),
            AtBoot = row.GetProperty("at_boot").GetBoolean(),
            Attachment = row.GetProperty("attachment").GetUInt64(),
            State = Text("state"),
            Reason = Text("reason"),
        };

        string Text(string name) => row.GetProperty(name).GetString() ?? "";
    }

    public void WriteTo(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteString("image", Image);
        json.WriteNumber("id", Id);
        json.WriteString("device", Device);
        json.WriteString("link", Link);
        json.WriteNumber("size_bytes", SizeBytes);
        json.WriteBoolean("read_only", ReadOnly);
        json.WriteString("mode", Mode);
        json.WriteBoolean("guest", Guest);
        json.WriteBoolean("at_boot", AtBoot);
        json.WriteNumber("attachment", Attachment);
        json.WriteString("state", State);
        json.WriteString("reason", Reason);
        json.WriteEndObject();
    }
}
