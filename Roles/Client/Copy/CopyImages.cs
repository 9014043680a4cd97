using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Copy;

/// <summary>The images and snapshots that one piece of long work has open. Their I/O ignores the images' limits, and
/// fails if the OSDs stay silent.</summary>
/// <param name="description">Names this client to others.</param>
/// <param name="timeoutNanos">Limit of each open, and of the silence.</param>
internal sealed class CopyImages(OsdLinks links, string description, long timeoutNanos)
{
    private const long WatchNanos = 250 * Units.NanosPerMilli;

    private readonly List<CopyImage> _open = [];

    /// <summary>Names the time limit in errors.</summary>
    public string Limit { get; init; } = "within --timeout";

    public IReadOnlyList<CopyImage> All => _open;

    private CallbackTimer Watch => field ??= new CallbackTimer(_ => OnWatch());

    /// <param name="id">The image that the name must still mean.</param>
    /// <param name="snapshot">The snapshot that the name must still mean; 0 = the image itself.</param>
    /// <param name="options">Without keys, the data is read and written as it is stored, also as ciphertext.</param>
    public async ReactorTask<CopyImage> OpenAsync(ImageSpec spec, ImageId id, ulong snapshot, ImageOpenMode mode,
        ImageClientOptions options)
    {
        ImageClient client = new(links, options with
        {
            IgnoresLimits = true,
            Finishes = mode is ImageOpenMode.Write or ImageOpenMode.TakeOver,
            KeepsCiphertext = options.Keys is null,
        }, links.Reactor.Prng);
        ImageOpenResult opened =
            await client.OpenAsync(spec.Pool, spec.NameInPool, mode, description, timeoutNanos, id);
        if (!opened.IsOk)
        {
            throw new OperatorException(OperatorException.CodeOf(opened.Status), $"image '{spec}': {opened.Text}")
            { Reason = opened.Code };
        }
        if (_open.Count == 0) { OnWatch(); }
        _open.Add(new CopyImage(client, spec));
        return client.Snapshot == snapshot ? _open[^1]
            : throw new OperatorException(ExitCode.WrongState, $"'{spec}' was replaced while it was opened");
    }

    /// <summary>Opens an image that the map shows, or one of its snapshots, without its keys. Callers mind
    /// <see cref="ImagePort.Ancestors"/>.</summary>
    public ReactorTask<CopyImage> OpenStoredAsync(PoolInfo pool, ImageInfo image, SnapshotRecord? snapshot,
        ImageOpenMode mode, ImageClientOptions options) =>
        OpenAsync(new(pool.Name, image.Name) { Snapshot = snapshot?.Name }, image.Id, snapshot?.Id ?? 0, mode,
            options with { Keys = null, MixesKeys = true });

    public async ReactorTask CloseAsync(CopyImage image)
    {
        await image.CloseAsync();
        _ = _open.Remove(image);
    }

    public async ReactorTask CloseAllAsync()
    {
        links.Reactor.Disarm(Watch);
        _open.ForEach(image => image.BeginClose());
        foreach (CopyImage image in _open) { await image.CloseAsync(); }
        _open.Clear();
    }

    private void OnWatch()
    {
        links.Reactor.Arm(Watch, links.Reactor.NowNanos + WatchNanos);
        _open.ForEach(image => image.Watch(WatchNanos, timeoutNanos, Limit));
    }
}
