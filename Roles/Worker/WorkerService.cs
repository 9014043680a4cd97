using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Roles.Worker.Jobs;

namespace Fastblock.Roles.Worker;

/// <summary>The process around a <see cref="JobRunner"/>. Its only reactor never spins.</summary>
internal static class WorkerService
{
    public static async ReactorTask<ExitCode> RunAsync(FrontEndProcess process, FrontEndOptions options)
    {
        ClusterSession session = process.Session;
        session.Mon.Widen();
        session.Reactor.Strategy = WaitStrategy.Sleep;
        using ClientCores cores = new(session, options);
        WorkerContext context = new(session.Mon, cores.First.Images.Links, process.Log,
            access => ObjectStores.Open(session.Reactor, access))
        {
            // 'join --host' may have chosen another name than the machine's.
            Host = HostClients.HostOfWorker(session.Keys.Key?.File.Name ?? "") ?? HostName.Full,
            Description = ClientDescription.Of(WorkerCommand.Role),
            MaxJobs = session.Config.Worker.Jobs,
            BusyHost = new BusyHostPace(session.Reactor, session.Config.Worker.BusyMibPerSecond * Units.MiB,
                Environment.ProcessorCount, SpareCpu.ReadSeconds),
        };
        Register(process.Metrics, context.Counters, context.BusyHost);
        process.Start(session.Config.Worker.MetricsKeys);
        process.Follow();
        process.WatchRefusals();
        process.StartReports(context.Host, report => report.Host = context.Host);
        if (!await process.WaitForClusterAsync()) { return ExitCode.Ok; }
        JobRunner runner = new(context);
        runner.Start();
        // Without systemd, the commands that start a worker wait for its process id in this line.
        process.Log.Info($"process {Environment.ProcessId} takes up to {context.MaxJobs} jobs on {context.Host}");
        await process.ServeAsync(cores);
        await runner.StopAsync();
        return ExitCode.Ok;
    }

    private static void Register(MetricsRegistry metrics, JobCounters jobs, BusyHostPace busyHost)
    {
        metrics.AddGauge("fastblock_worker_running_jobs", "Jobs that run now.", () => jobs.Running);
        metrics.AddCounter("fastblock_worker_done_jobs", "Jobs that have succeeded.", () => jobs.Done);
        metrics.AddCounter("fastblock_worker_failed_jobs", "Jobs that have failed.", () => jobs.Failed);
        metrics.AddCounter("fastblock_worker_uploaded_bytes", "Bytes that ended jobs have written to repositories.",
            () => jobs.UploadedBytes);
        metrics.AddCounter("fastblock_worker_downloaded_bytes", "Bytes that ended jobs have read from repositories.",
            () => jobs.DownloadedBytes);
        metrics.AddCounter("fastblock_worker_paced_bytes", "Bytes that were copied slowly, since the host was busy.",
            () => busyHost.PacedBytes);
    }
}
