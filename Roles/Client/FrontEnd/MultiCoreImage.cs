using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Client.FrontEnd;

/// <summary>One image on several cores, with one client on each. The first client opens the image and holds the
/// ownership. The others join it later, and are closed before it. I/O goes straight to the client of its core.
/// Called on the first client's reactor. Joining, following and closing must not overlap.</summary>
internal sealed class MultiCoreImage : IImageFaultListener
{
    private readonly List<ImageCore> _cores;
    private readonly List<ImageClient> _clients;

    /// <param name="home">Core of the first client.</param>
    /// <param name="isShared">True if other cores may join.</param>
    public MultiCoreImage(ImageCore home, bool isShared)
    {
        _cores = [home];
        _clients = [CreateClient(home, isShared)];
    }

    public ImageClient First => _clients[0];

    /// <summary>The first client, then the others in the order in which they have joined.</summary>
    public IReadOnlyList<ImageClient> Clients => _clients;

    /// <summary>Gets the faults of all clients, on the first client's reactor. Several may report the same.</summary>
    public IImageFaultListener? FaultListener { get; set; }

    /// <summary>Number of I/Os in flight on all cores, at most a moment old.</summary>
    public long Outstanding
    {
        get
        {
            long sum = 0;
            foreach (ImageClient client in _clients) { sum += client.Outstanding; }
            return sum;
        }
    }

    private Reactor Home => _cores[0].Reactor;

    /// <inheritdoc cref="ImageClient.OpenAsync"/>
    public async ReactorTask<ImageOpenResult> OpenAsync(string pool, string image, ImageOpenMode mode,
        string description, long timeoutNanos, ImageId known = default)
    {
        ImageOpenResult opened = await First.OpenAsync(pool, image, mode, description, timeoutNanos, known);
        if (opened.IsOk) { First.FaultListener = this; }
        return opened;
    }

    /// <summary>Gives a core a client of the open image, unless it has one. A failed join may be repeated.</summary>
    /// <param name="onJoined">Gets the new client, on that core.</param>
    /// <returns>Null, or the reason for the failure.</returns>
    public async ReactorTask<string?> JoinAsync(ImageCore core, long timeoutNanos, Action<ImageClient>? onJoined = null)
    {
        if (_cores.Contains(core)) { return null; }
        SharedImage shared = First.Share();
        Reactor home = Home;
        ImageClient? client = null;
        string? wrong = await ReactorCall.RunAsync(home, core.Reactor, async () =>
        {
            client = CreateClient(core, isShared: true);
            ImageOpenResult joined = await client.JoinAsync(shared, timeoutNanos);
            if (!joined.IsOk) { return joined.Text; }
            client.FaultListener = new FaultRelay(home, this);
            onJoined?.Invoke(client);
            return null;
        });
        if (wrong is not null) { return wrong; }
        _cores.Add(core);
        _clients.Add(client!);
        return null;
    }

    /// <summary>Gives the first client's owner generation to the others, after its role has changed.</summary>
    public async ReactorTask FollowAsync()
    {
        if (_clients.Count == 1) { return; }
        SharedImage shared = First.Share();
        for (int i = 1; i < _clients.Count; i++)
        {
            await RunAsync(i, client =>
            {
                client.Follow(shared);
                return ReactorTask.Completed;
            });
        }
    }

    /// <summary>Closes the joined clients, then the first one, which gives the image back. The joined ones close all
    /// at once: each may wait for stuck I/O, and a stop has a time limit.</summary>
    public async ReactorTask CloseAsync()
    {
        List<ReactorTask> pending = [];
        for (int i = _clients.Count - 1; i > 0; i--) { pending.Add(RunAsync(i, client => client.CloseAsync())); }
        foreach (ReactorTask closing in pending) { await closing; }
        await First.CloseAsync();
    }

    void IImageFaultListener.OnImageFault(Errno status, string text) => FaultListener?.OnImageFault(status, text);

    private static ImageClient CreateClient(ImageCore core, bool isShared)
    {
        ImageClientOptions options = core.Options with { IsShared = isShared };
        return new ImageClient(core.Links, options, core.Reactor.Prng.Fork())
        {
            Stats = core.Stats ?? new ImageClientStats(),
        };
    }

    /// <summary>Runs work with one client, on its core.</summary>
    private async ReactorTask RunAsync(int index, Func<ImageClient, ReactorTask> work)
    {
        ImageClient client = _clients[index];
        _ = await ReactorCall.RunAsync(Home, _cores[index].Reactor, async () =>
        {
            await work(client);
            return null;
        });
    }

    /// <summary>Brings the faults of a joined client to the first client's reactor.</summary>
    private sealed class FaultRelay(Reactor home, IImageFaultListener listener) : IImageFaultListener
    {
        public void OnImageFault(Errno status, string text) => home.Post(new Fault(listener, status, text));
    }

    private sealed class Fault(IImageFaultListener listener, Errno status, string text) : IRunnable
    {
        public void Run() => listener.OnImageFault(status, text);
    }
}
