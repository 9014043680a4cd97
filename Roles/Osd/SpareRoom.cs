using Fastblock.Net.Proto;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Osd;

/// <summary>Tells how much of its device a running OSD uses, and how much it could; from any thread.</summary>
/// <param name="logBytes">Size of a shard's log.</param>
internal sealed class SpareRoom(IBlockDevice device, DeviceLabel label, long logBytes)
{
    /// <inheritdoc cref="Margins.AreLacking"/>
    public bool LacksMargins { get; } = Margins.AreLacking(label, device.SizeBytes);

    /// <inheritdoc cref="DeviceGrowth.SpareBytes"/>
    public long Measure() => DeviceGrowth.SpareBytes(label, device.MeasureSize());

    /// <summary>Adds the sizes by which the monitors raise the weight.</summary>
    public void AddTo(OsdBootRequest boot)
    {
        if (label.Extensions.Count == 0) { return; }
        (boot.FormattedBytes, boot.GrownBytes) = (label.Extensions[0].FormerBytes, label.UsedBytes);
    }

    public OsdGrowResult Describe()
    {
        long bytes = device.MeasureSize();
        return new OsdGrowResult
        {
            DeviceBytes = bytes,
            UsedBytes = label.UsedBytes,
            GrownBytes = DeviceGrowth.Plan(label, logBytes, bytes, out string limit).UsedBytes,
            Extensions = (uint)label.Extensions.Count,
            Limit = limit,
        };
    }
}
