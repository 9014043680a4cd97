using Fastblock.Native.Base;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>The size of an image's sectors, as its guests see them. Clients do I/O in units of 512 bytes with
/// either size.</summary>
internal static class SectorSize
{
    public const string NeedsLevel = "sectors of 4096 bytes need version 0.5.0 on all servers: finish the upgrade";

    /// <summary>True for a value that a record or a request may have.</summary>
    public static bool IsValid(uint field) => field is 0 or Units.SectorBytes or Units.BlockBytes;

    public static int FromField(uint field) => field == 0 ? Units.SectorBytes : (int)field;

    /// <summary>Leaves the usual size out, so that the record has no field that the previous release lacks.</summary>
    public static uint ToField(int bytes) => bytes == Units.SectorBytes ? 0 : (uint)bytes;
}
