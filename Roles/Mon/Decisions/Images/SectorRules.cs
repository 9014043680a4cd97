using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Images;

/// <summary>Checks the sector size of images. Each method returns null, or the refusal.</summary>
internal static class SectorRules
{
    /// <param name="field">As in a request.</param>
    public static MonVerdict? WhyNot(ClusterMap map, uint field, long sizeBytes)
    {
        if (!SectorSize.IsValid(field)) { return Invalid("a sector has 512 or 4096 bytes"); }
        int bytes = SectorSize.FromField(field);
        if (bytes != Units.SectorBytes && !map.Cluster!.HasOwnLevel)
        {
            return WrongState(SectorSize.NeedsLevel).With(ErrorCode.UpgradeNeeded);
        }
        return WhyNotSize(bytes, sizeBytes);
    }

    public static MonVerdict? WhyNotSize(int sectorBytes, long sizeBytes) => sizeBytes % sectorBytes == 0 ? null
        : Invalid($"the size of this image must be a multiple of its sectors of {sectorBytes} bytes");

    /// <summary>Only the command that fills an image may choose its sectors. Nobody else has it open then, and no
    /// snapshot or parent has the former ones.</summary>
    public static MonVerdict? WhyNotChange(ClusterMap map, ImageInfo image, uint field)
    {
        if (image.Unfinished is null || image.Snapshots.Live.Length > 0 || image.WasCloned)
        {
            return WrongState($"{map.FullName(image.Id)} keeps its sectors of {image.SectorBytes} bytes: name a new "
                + "image");
        }
        return WhyNot(map, field, image.SizeBytes);
    }
}
