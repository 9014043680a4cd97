using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Images.Ownership;

/// <summary>Tells the PGs of a shared image about writers that the monitors have ended, as soon as the map shows them.
/// Otherwise a delayed write of such a stray could overwrite newer data until the next writer opens the image
/// (docs/design/client.md, "Several writers").</summary>
internal sealed class StrayFence(ImageRouter router)
{
    /// <summary>Time limit of one attempt. The next one takes the newest list of writers.</summary>
    private const long AttemptNanos = 30 * Units.NanosPerSecond;

    private const long LookNanos = Units.NanosPerMilli;

    private readonly OpenImage _image = router.Image;
    private PgFence? _fence;
    private bool _isRunning;

    /// <summary>The PGs have ended all strays up to this generation.</summary>
    private ulong _fencedUpTo;

    /// <summary>True if the map has strays that neither this writer's own opening nor a fence has ended, and a later
    /// generation with which to end them.</summary>
    private bool IsDue
    {
        get
        {
            if (_image is not { State: ClientState.Open, IsUsable: true, HasJoined: false, Fellows: not null })
            {
                return false;
            }
            ImageInfo info = _image.Info;
            ulong strays = info.Writers.StraysUpTo;
            return info.Writers.IndexOf(_image.Generation) >= 0 && _image.Generation <= strays
                && _fencedUpTo < strays && strays < info.OwnerGeneration;
        }
    }

    /// <summary>Called when the image's record may have changed.</summary>
    public void Follow()
    {
        if (_isRunning || !IsDue || Sabotage.Is(SabotageKind.StrayLeftOpen)) { return; }
        RunAsync().Start();
    }

    /// <summary>Ends a fence of a client that closes, which must not leave the links before it.</summary>
    public async ReactorTask StopAsync()
    {
        _fence?.Cancel();
        while (_isRunning) { await router.Reactor.Delay(LookNanos); }
    }

    private async ReactorTask RunAsync()
    {
        _isRunning = true;
        await router.Reactor.Delay(1); // a fence adds a listener, and the map is calling its listeners
        while (IsDue)
        {
            ImageInfo info = _image.Info;
            FenceOrder order = new()
            {
                Generation = info.OwnerGeneration,
                Fellows = { info.Writers.Open.Select(one => one.Generation).Where(one => one != info.OwnerGeneration) },
            };
            _fence = new PgFence(router.Links, info, order);
            ImageOpenResult told = await _fence.RunAsync(router.Pool!, router.Reactor.NowNanos + AttemptNanos);
            _fence = null;
            if (told.IsOk) { _fencedUpTo = info.Writers.StraysUpTo; }
            else if (IsDue) { await router.Reactor.Delay(router.Options.BackOffMaxNanos); }
        }
        _isRunning = false;
    }
}
