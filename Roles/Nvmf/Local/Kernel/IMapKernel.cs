using System.Collections.Generic;
using Fastblock.Roles.Nvmf.Local.State;

namespace Fastblock.Roles.Nvmf.Local.Kernel;

/// <summary>The kernel as the map service needs it. Calls block, and come from any thread.</summary>
internal interface IMapKernel
{
    /// <summary>Returns the subsystems of all mapped devices.</summary>
    IReadOnlyCollection<string> Subsystems();

    /// <summary>Returns the device of each entry; null = it has no controller.</summary>
    KernelDevice?[] Find(IReadOnlyList<DeviceEntry> entries);

    /// <summary>Makes a controller. Its device appears a moment later.</summary>
    void Connect(DeviceEntry entry, int queues);

    /// <summary>Describes a use of the device; empty = it is unused and flushed.</summary>
    string UseOf(string device);

    /// <summary>Deletes the controller, if there is one.</summary>
    void Disconnect(DeviceEntry entry);
}
