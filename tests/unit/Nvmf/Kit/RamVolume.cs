using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Nvmf.Paths;

namespace Fastblock.Tests.Unit.Nvmf.Kit;

/// <summary>A volume on a single core that nobody else wants.</summary>
internal sealed class RamVolume(RamImage image) : IVolume
{
    public IImageFaultListener? FaultListener { get; set; }

    public IImage ImageOn(int core) => image;

    public async ReactorTask<ImageOpenResult> OwnAsync(Guid from, long timeoutNanos)
    {
        await ReactorTask.Completed;
        image.Fence();
        image.IsReadOnly = false;
        return new ImageOpenResult(Errno.None, "");
    }

    public ReactorTask StepDownAsync()
    {
        image.IsReadOnly = true;
        return ReactorTask.Completed;
    }

    public bool IsClosed { get; private set; }

    /// <summary>What a close waits for; null = nothing.</summary>
    public Func<ReactorTask>? Closing { get; init; }

    public async ReactorTask CloseAsync()
    {
        if (Closing is not null) { await Closing(); }
        IsClosed = true;
    }
}
