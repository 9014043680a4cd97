using System;
using System.Numerics;
using Fastblock.Native.Base;
using Fastblock.Storage.Log.Records;

namespace Fastblock.Storage.Label;

/// <summary>Division of a device: label area, equal shard parts, label area. A part has a superblock area, log and
/// data. <see cref="Margins"/> may widen the label areas. Everything is a multiple of 64 KiB (the allocation unit of
/// the data region).</summary>
internal readonly record struct DeviceGeometry(
    long FirstPartBytes, long PartBytes, long LogOffset, int SegmentBytes, int SegmentCount, long DataOffset,
    long DataBytes)
{
    public const int MaxShards = 256;

    /// <summary>Minimum segment size. Segments must hold the largest record; tests use
    /// small ones with small records.</summary>
    public const int MinSegmentBytes = HeaderBlock.AreaBytes;

    public const int MaxSegmentBytes = (int)(64 * Units.MiB);

    /// <summary>Minimum size of an OSD's data region. Nothing useful fits into less.</summary>
    private const long MinDataBytes = 64 * Units.KiB;

    /// <summary>Maximum default size of a log. A larger one makes nothing faster and every start slower.</summary>
    private const long LogBytesMax = 4 * Units.GiB;

    /// <summary>Maximum share of a very large part that its log takes, as a divisor, where that exceeds
    /// <see cref="LogBytesMax"/>. The records of all objects must fit into a quarter of the log: up to 700 bytes per 4
    /// MiB of data.</summary>
    public const long RecordsPart = 1024;

    /// <summary>Maximum size of a part, because blocks are counted in 32 bits.</summary>
    public const long MaxPartBytes = 15 * 1024 * Units.GiB;

    /// <returns>Ok, Invalid or TooSmall; <paramref name="text"/> says what to change.</returns>
    public static LabelStatus TryPlan(long deviceBytes, FormatOptions options, out DeviceGeometry geometry,
        out string text) =>
        options.HasMargins && deviceBytes >= Margins.MinDeviceBytes
        && TryPlan(deviceBytes, options, Margins.HeadBytes, Margins.TailBytesOf(deviceBytes), out geometry, out text)
            is LabelStatus.Ok
            ? LabelStatus.Ok
            : TryPlan(deviceBytes, options, HeaderBlock.AreaBytes, HeaderBlock.AreaBytes, out geometry, out text);

    /// <param name="headBytes">Bytes before the first part.</param>
    /// <param name="tailBytes">Least bytes behind the last part.</param>
    private static LabelStatus TryPlan(long deviceBytes, FormatOptions options, long headBytes, long tailBytes,
        out DeviceGeometry geometry, out string text)
    {
        geometry = default;
        text = "";
        const long Unit = HeaderBlock.AreaBytes;
        if (options.Shards is < 1 or > MaxShards || (options.Kind is NodeKind.Mon && options.Shards != 1))
        {
            text = $"the number of shards must be 1 to {MaxShards} (1 for a monitor), not {options.Shards}";
            return LabelStatus.Invalid;
        }
        long part = Math.Max(0, (deviceBytes - headBytes - tailBytes) / options.Shards / Unit * Unit);
        if (part > MaxPartBytes)
        {
            text =
                $"a shard covers {MaxPartBytes >> 40} TiB at most: {deviceBytes} bytes need "
                + $"{(deviceBytes / MaxPartBytes) + 1} shards or more";
            return LabelStatus.Invalid;
        }
        long room = part - Unit;
        long log = options.LogBytes;
        if (log == 0)
        {
            log = options.Kind is NodeKind.Mon ? Math.Min(room, LogBytesMax)
                : Math.Clamp(part / 8, 32 * Units.MiB, Math.Max(LogBytesMax, part / RecordsPart));
        }
        int segment = options.SegmentBytes;
        if (segment == 0)
        {
            long wish = Math.Clamp(log / 16, Units.MiB, 4 * Units.MiB);
            segment = (int)BitOperations.RoundUpToPowerOf2((ulong)wish + 1) / 2;
        }
        if (segment < MinSegmentBytes || segment > MaxSegmentBytes || segment % Unit != 0)
        {
            text = $"the segment size must be a multiple of 64 KiB up to 64 MiB, not {segment} bytes";
            return LabelStatus.Invalid;
        }
        log = log / segment * segment;
        long data = options.Kind is NodeKind.Mon ? 0 : room - log;
        if (log / segment < LogLimits.MinSegments || log > room
            || (options.Kind is NodeKind.Osd && data < MinDataBytes))
        {
            long need = (2 * Unit)
                + (options.Shards * ((2 * Unit) + Math.Max(log, (long)LogLimits.MinSegments * segment)));
            text = $"the device has {deviceBytes} bytes; {options.Shards} shard(s) with a log of at least "
                + $"{LogLimits.MinSegments} segments of {segment} bytes need {need} or more: use a larger device or "
                + $"fewer shards";
            return LabelStatus.TooSmall;
        }
        geometry = new DeviceGeometry(headBytes, part, Unit, segment, (int)(log / segment), Unit + log, data);
        return LabelStatus.Ok;
    }
}
