using System;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Vhost.Block;
using Fastblock.Roles.Vhost.Session;

namespace Fastblock.Tests.Integration.Vhost;

/// <summary>A disk without a cluster: each core has an image of its own, over the same bytes
/// if they shall be one disk.</summary>
internal sealed class MemoryDisk(BlkDevice device, params (Reactor Reactor, IImage Image, CoreBudgets Budgets)[] cores)
    : IVhostDisk
{
    private readonly BlkChannel[] _ports = Array.ConvertAll(cores,
        core => new BlkChannel(device, core.Reactor, core.Budgets) { Image = core.Image });

    public BlkDevice Device => device;
    public DescriptorCloser Closer { get; } = new();

    public BlkChannel PortOf(int queue) => _ports[queue % _ports.Length];

    /// <summary>How often the guest has left for another host.</summary>
    public int GivenBack { get; private set; }

    public async ReactorTask GiveBackAsync()
    {
        await ReactorTask.Completed;
        GivenBack++;
    }

    public bool IsAway => false;
    public bool IsShared { get; set; }

    public async ReactorTask<bool> OpenAsync(BlkChannel port, Func<bool> isWanted)
    {
        await ReactorTask.Completed;
        return true;
    }
}
