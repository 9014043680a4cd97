using System.Collections.Generic;
using Fastblock.Roles.Nvmf.Local.State;

namespace Fastblock.Roles.Nvmf.Local.Kernel;

/// <summary>The kernel as the map service needs it. Calls block, and come from any thread.</summary>
internal interface IMapKernel
{
    /// <summary>True if the driver is loaded, and fails I/O that has timed out a few times.</summary>
    bool LacksMultipath();

    /// <summary>Returns the subsystems of mapped devices.</summary>
    /// <param name="port">Port of their target; null = any.</param>
    IReadOnlyCollection<string> Subsystems(ushort? port = null);

    /// <summary>Returns the device of each entry; null = it has no controller.</summary>
    KernelDevice?[] Find(IReadOnlyList<DeviceEntry> entries);

    /// <summary>Makes a controller. Its device appears a moment later.</summary>
    void Connect(DeviceEntry entry, int queues);

    /// <summary>Describes a use of the device; empty = it is unused and flushed.</summary>
    string UseOf(string device);

    /// <summary>Deletes the controller of a subsystem, if there is one.</summary>
    void Disconnect(string nqn);
}
