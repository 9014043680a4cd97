using System;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Client.Images;
using Fastblock.Roles.Shared.Client.Sessions;
using Fastblock.Roles.Shared.FrontEnd;

namespace Fastblock.Roles.Bench;

/// <summary>An additional core of `bench rw`: a reactor on a separate thread, with its own connections and its own
/// client of the shared image. Used from the first core's reactor.</summary>
internal sealed class RwCore : IDisposable
{
    private readonly ClientCore _core;

    public RwCore(ClusterSession session, int core)
    {
        _core = new ClientCore(session, core, $"bench-{core}", session.Reactor.Strategy);
        Image = _core.CreateImage();
        _core.Start();
    }

    public ImageClient Image { get; }

    /// <returns>Null, or the reason for the failure.</returns>
    public ReactorTask<string?> JoinAsync(SharedImage open, long timeoutNanos) => _core.RunAsync(async () =>
    {
        _core.Mon.Start();
        ImageOpenResult joined = await Image.JoinAsync(open, timeoutNanos);
        return joined.IsOk ? null : joined.Text;
    });

    /// <summary>Closes the image on this core. Call it before the image is closed on the first core.</summary>
    public ReactorTask<string?> CloseAsync() => _core.RunAsync(async () =>
    {
        await Image.CloseAsync();
        _core.Mon.Stop();
        return null;
    });

    public void Dispose() => _core.Dispose();
}
