using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Nbd;

/// <summary>One run of `fastblock nbd --all`: serves on one core until a signal. No fault of an image ends
/// it.</summary>
internal static class AllService
{
    /// <summary>Maximum time for the I/O in flight when the server stops.</summary>
    private const long DrainNanos = 5 * Units.NanosPerSecond;

    /// <summary>The same, with the time to give the images back.</summary>
    private const long StopNanos = 10 * Units.NanosPerSecond;

    public static async ReactorTask<ExitCode> RunAsync(FrontEndProcess process, FrontEndOptions options,
        IReadOnlyList<StreamAddress> sockets, bool readOnly, int writingConnections)
    {
        ClusterSession session = process.Session;
        session.Mon.Widen();
        (session.ImageKeys.ServesManyImages, session.ImageKeys.PatienceNanos) = (true, session.TimeoutNanos);
        process.Follow(("nbd.tls_clients", _ => { })); // this server has no TLS
        process.StartReports("all");
        using ClientCores cores = new(session, options);
        ExportContext context = new(cores.First.Images.Links, process.Log, session.TimeoutNanos)
        {
            IsReadOnly = readOnly,
            WritingConnections = writingConnections,
            ListSnapshots = (image, nanos) =>
                new SnapshotAdmin(new MonCalls(session.Mon, nanos)).ListAsync(new() { Image = image.Value }),
        };
        ImageTable images = new(context);
        NbdServer server = new(session.Reactor, process.Log);
        NbdMetrics.Register(process.Metrics, core: 0, server, context.Stats, () => images.Outstanding);
        process.Start(session.Config.Nbd.MetricsKeys, () => (true, $"serving {images.Count} images and snapshots"));
        _ = await NbdService.ListenAsync(server, sockets);
        OperatorException? failure = await process.WaitForClusterAsync() ? await ReachAsync(process) : null;
        if (failure is null && !process.IsEnding)
        {
            server.Open(fd => new ExportFinder(context, images, LocalPeer.PidOf(fd)));
            foreach (StreamAddress socket in sockets)
            {
                process.Log.Info($"export of all images and snapshots{(readOnly ? ", read-only," : "")} at {socket}");
            }
            process.WatchRefusals();
            await process.ServeAsync(cores);
        }
        await StopAsync(process, server, images);
        return failure is null ? ExitCode.Ok : throw failure;
    }

    /// <summary>Waits for the first map, or for a signal.</summary>
    /// <returns>Null, or the reason why the cluster does not serve this process.</returns>
    private static async ReactorTask<OperatorException?> ReachAsync(FrontEndProcess process)
    {
        ReactorSignal<OperatorException?> done = new();
        process.OnEnding = () => End(null);
        AskAsync().Start();
        return await done;

        async ReactorTask AskAsync()
        {
            OperatorException? failure = null;
            try
            {
                _ = await process.Session.MapAsync();
            }
            catch (OperatorException refusal)
            {
                failure = refusal;
            }
            End(failure);
        }

        void End(OperatorException? failure)
        {
            if (!done.IsSet) { done.Set(failure); }
        }
    }

    /// <summary>Ends all connections. Each gives its image back once it is idle, without waiting for another.</summary>
    private static async ReactorTask StopAsync(FrontEndProcess process, NbdServer server, ImageTable images)
    {
        long givenUp = 0;
        CallbackTimer late = new(_ => givenUp = images.GiveUp());
        server.Reactor.Arm(late, server.Reactor.NowNanos + DrainNanos);
        images.Stop();
        if (!await process.StopInTimeAsync(server.QuiesceAsync(), StopNanos))
        {
            throw FrontEndProcess.LateStop(StopNanos, $"{images.Count} images were not closed");
        }
        server.Reactor.Disarm(late);
        await server.EndAsync();
        if (givenUp > 0) { throw FrontEndProcess.LateStop(DrainNanos, $"{givenUp} I/Os were given up, done or not"); }
    }
}
