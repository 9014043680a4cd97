using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Limits;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Nbd;

/// <summary>The way to the cluster that all exports of a server share. Refusals are thrown as
/// <see cref="OperatorException"/>.</summary>
/// <param name="timeoutNanos">Time limit for finding an export, and for taking an image.</param>
internal sealed class ExportContext(OsdLinks links, Log log, long timeoutNanos)
{
    private readonly string _description = ClientDescription.Of("nbd");

    /// <summary>Lists the snapshots of an image within a time limit in nanoseconds.</summary>
    public required Func<ImageId, long, ReactorTask<ControlReply>> ListSnapshots { get; init; }

    public bool IsReadOnly { get; init; }

    /// <summary>Number of connections that may write to one image together.</summary>
    public int WritingConnections { get; init; } = 1;

    /// <summary>True once no image may be opened any more.</summary>
    public bool IsStopping { get; set; }

    /// <summary>Sums of all images.</summary>
    public ImageClientStats Stats { get; } = new();

    public Log Log => log;
    public Reactor Reactor => links.Reactor;
    public IImageAuthority Authority => links.Authority;
    public ClusterMap Map => Authority.Map;

    /// <summary>The deadline of work that begins now.</summary>
    public long Deadline => Reactor.NowNanos + timeoutNanos;

    public ImageClient NewClient(IoLimiter limiter) =>
        new(links, links.Options, Reactor.Prng) { Stats = Stats, Limiter = limiter };

    public async ReactorTask OpenAsync(ImageClient client, ImageSpec spec, ImageId id, ImageOpenMode mode,
        long deadline)
    {
        if (IsStopping) { throw new OperatorException(ExitCode.Failed, "this server stops"); }
        ImageOpenResult opened =
            await client.OpenAsync(spec.Pool, spec.NameInPool, mode, _description, deadline - Reactor.NowNanos, id);
        if (!opened.IsOk) { throw new OperatorException(OperatorException.CodeOf(opened.Status), opened.Text); }
    }

    /// <summary>Waits for a map that shows every command that has ended.</summary>
    public async ReactorTask CatchUpAsync(long deadline)
    {
        Errno status = await Authority.WaitForMapAsync(deadline);
        if (status == Errno.None) { return; }
        throw new OperatorException(OperatorException.CodeOf(status), status == Errno.Stale ? Authority.WhyNoMap
            : Authority.Refusal is { Length: > 0 } words ? words
            : "the monitors did not send their map in time: see 'fastblock health'");
    }
}
