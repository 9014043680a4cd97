using System;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Vhost.Block;

namespace Fastblock.Roles.Vhost.Session;

/// <summary>Disk that a session serves. Called on the disk's own core.</summary>
internal interface IVhostDisk
{
    BlkDevice Device { get; }

    /// <summary>Shared by all sessions of the disk, so that connecting again evades no limit.</summary>
    DescriptorCloser Closer { get; }

    /// <summary>Returns the port that serves a queue; always the same one.</summary>
    BlkChannel PortOf(int queue);

    /// <summary>True while the guest is believed to be on another host. The image must not be taken before the
    /// guest sends a request here.</summary>
    bool IsAway { get; }

    /// <summary>True if the image allows several writers.</summary>
    bool IsShared { get; }

    /// <summary>Waits until the port's image can be used, for as long as it is wanted.</summary>
    /// <returns>False if it is no longer wanted, or the disk has been closed.</returns>
    ReactorTask<bool> OpenAsync(BlkChannel port, Func<bool> isWanted);

    /// <summary>Gives the image back for a guest that has stopped here and continues on another host. When this ends,
    /// that host may take the image.</summary>
    ReactorTask GiveBackAsync();
}
