using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Vstart;

/// <summary>The memory that the processes of a vstart cluster share.</summary>
internal static class VstartMemory
{
    /// <summary>Memory of a monitor or OSD that has locked its buffers, or of the benchmark.</summary>
    private const long ProcessBytes = 64 * Units.MiB;

    /// <summary>Memory that a device in memory takes at once: its smallest log, and the first data.</summary>
    private const long TouchedBytes = 64 * Units.MiB;

    private const long SmallestDeviceBytes = 256 * Units.MiB;

    /// <summary>Refuses a cluster whose servers the kernel would kill.</summary>
    public static void Require(VstartSettings settings, int mons, MemoryLimit memory)
    {
        // Without root a server may not lock its buffers, and touches few of them.
        long server = Environment.IsPrivilegedProcess ? ProcessBytes : PoolSizes.BaseBytes;
        long bytes = ((settings.Osds + mons) * server) + ProcessBytes + PoolSizes.BaseBytes
            + (settings.InMemory ? settings.Osds * TouchedBytes : 0);
        PoolSizes.Require($"vstart with {settings.Osds} OSDs", bytes, memory);
    }

    /// <summary>Returns the size of devices in memory: as wished, unless all of them would not fit.</summary>
    public static long DeviceBytes(long wishedBytes, int osds, MemoryLimit memory)
    {
        long each = (memory.PlannedBytes - ((osds + 2) * ProcessBytes)) / osds / Units.MiB * Units.MiB;
        return Math.Min(wishedBytes, Math.Max(SmallestDeviceBytes, each));
    }
}
