using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Management;

namespace Fastblock.Roles.Vhost.Management;

/// <summary>One run of `fastblock vhost`: restores the disks, serves until a signal, and ends cleanly. Guests whose
/// front ends reconnect continue with the next run.</summary>
internal static class VhostService
{
    /// <summary>Maximum time of a clean end: I/O in flight, then giving the images back.</summary>
    private const long StopNanos = 10 * Units.NanosPerSecond;

    public static async ReactorTask<ExitCode> RunAsync(FrontEndProcess process, VhostServeOptions options)
    {
        ClusterSession session = process.Session;
        session.Reactor.Strategy = session.Config.Vhost.Poll;
        process.Start(session.Config.Vhost.MetricsKeys);
        _ = Directory.CreateDirectory(options.Folder);
        using ClientCores clients = new(session, options);
        List<VhostCore> cores = clients.StartAll(core => new VhostCore(core));
        process.Follow(("vhost.poll", config => clients.SetStrategy(config.Vhost.Poll)));
        process.WatchRefusals();
        process.StartReports(HostName.Full);
        session.ImageKeys.ServesManyImages = true;
        session.ImageKeys.PatienceNanos = 20 * Units.NanosPerSecond; // `vhost disk` waits 30 s for its answer
        VhostServer server = new(session, cores, options.Folder, options.SocketGroup, process.Metrics, process.Log);
        RpcServer rpc = new(cores[0].Streams, new VhostRpc(server));
        Errno error = rpc.Listen(options.RpcSocket);
        if (error != Errno.None) { throw OperatorException.FromErrno(error, $"cannot listen on {options.RpcSocket}"); }
        server.Restore();
        process.Log.Info($"managed at {options.RpcSocket}");
        await process.ServeAsync(clients);
        rpc.Close();
        bool inTime = await process.StopInTimeAsync(server.StopAsync(), StopNanos);
        return inTime ? ExitCode.Ok : throw FrontEndProcess.LateStop(StopNanos, "some I/O was given "
            + "up, done or not; guests repeat it when they reconnect");
    }
}
