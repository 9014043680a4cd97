using System;
using Fastblock.Native.Reactor;

namespace Fastblock.Storage.Device;

/// <summary>An open device, locked against every other process, however it is reached. All reactors that work on it
/// share it. Dispose it when they have ended, or on the thread of the only one, and before their buffer pools.
/// </summary>
internal interface IDeviceFile : IDisposable
{
    /// <summary>Name as the operator gave it.</summary>
    string Path { get; }

    /// <summary>Size in bytes, whole blocks only.</summary>
    long SizeBytes { get; }

    /// <summary>The way to the device, for the log: it decides how fast the device can be.</summary>
    string Kind { get; }

    /// <summary>Makes the access of one reactor. Call it once for each reactor, from one thread at a time.</summary>
    IBlockDevice On(Reactor reactor);

    /// <summary>Sets a call for a device that is gone for good. It comes once, on a reactor's thread, with the reason.
    /// A device of the kernel only fails its requests.</summary>
    void WhenLost(Action<string> onLost) { }
}
