using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>One turn on a series, and its steps with the monitors. Each step throws once the turn is lost.</summary>
internal sealed class Job(WorkerContext context, JobOrder order)
{
    private readonly JobOrder _granted = order;
    private bool _isSlowed;

    public WorkerContext Context => context;

    /// <summary>The monitors' description of the job and its series, as of the last step.</summary>
    public JobOrder Order { get; private set; } = order;

    public SeriesRecord Series => Order.Series;

    public SeriesState State => Series.State ??= new SeriesState();

    public ulong Turn { get; } = order.Series.Turn;

    public WorkMeter Meter =>
        field ??= new(context.Reactor) { DefaultPace = context.BusyHost is null ? null : PayAsync };

    /// <summary>The revision of the repository's last move when the job was granted. The job keeps using the place
    /// that the repository had then.</summary>
    public ulong RepoMove => _granted.Repo.Moved;

    /// <summary>True if no job has looked for the series' files in that place.</summary>
    public bool HasMoved => State.CheckedMove != RepoMove;

    /// <summary>Waiting snapshots that the monitors are to drop when the job has failed; 0 = none.</summary>
    public ulong Unreadable { get; set; }

    /// <summary>True if a command waits for this series, as of the last poll.</summary>
    public bool IsAwaited { get; set; }

    public JobImages Images { get; } = new(context);

    public Guid Cluster => context.Mon.Map.Cluster!.Uuid;

    /// <summary>The wall clock of the monitors minus this host's, as of the last step.</summary>
    public long MonSkewMillis { get; private set; } = order.NowMs - context.Reactor.Clock.WallMillis;

    /// <summary>The time by the clock of the monitors, which also dates snapshots.</summary>
    public long NowMillis => context.Reactor.Clock.WallMillis + MonSkewMillis;

    public JobProgress Progress => new()
    {
        Series = Series.Id,
        Turn = Turn,
        DoneBytes = Meter.DoneBytes,
        TotalBytes = Meter.TotalBytes == 0 ? 0 : Math.Max(Meter.TotalBytes, Meter.DoneBytes),
        LeftSeconds = Meter.LeftSeconds,
        Slowed = _isSlowed && Meter.BytesPerSecond == 0,
    };

    public void Stop(string why) => Meter.Stop(new OperatorException(ExitCode.WrongState, why));

    public ControlRequest RequestOf(JobStepRequest step) =>
        new() { JobStep = new(step) { Series = Series.Id, Turn = Turn } };

    /// <summary>Makes a step, and waits for the map that shows it. An empty step only renews the order.</summary>
    public async ReactorTask StepAsync(JobStepRequest step)
    {
        Meter.Advance(0); // throws if the job was stopped
        Order = (await context.Calls.AskAsync(RequestOf(step), "the monitors")).JobOrder;
        MonSkewMillis = Order.NowMs - context.Reactor.Clock.WallMillis;
        await CatchUpAsync();
    }

    /// <summary>Closes the images, so that their old snapshots can go, and has the result accepted.</summary>
    public async ReactorTask FinishAsync(JobDone done)
    {
        await Images.CloseAsync();
        _ = await context.Calls.AskAsync(RequestOf(new() { Done = done }), "the monitors");
    }

    /// <param name="images">The images of a standby. Empty for a primary, whose images the monitors know.</param>
    /// <returns>The id of the snapshots.</returns>
    public async ReactorTask<ulong> TakeSnapshotsAsync(IEnumerable<ulong> images)
    {
        SnapshotCreateRequest request = new() { Series = Series.Id, Turn = Turn };
        request.Snapshots.AddRange(images.Select(image => new SnapshotName { Image = image }));
        ControlReply reply = await context.Calls.AskAsync(new() { SeriesSnapshot = request }, "no snapshot was taken");
        await StepAsync(new JobStepRequest());
        return reply.SnapshotListResult.Id;
    }

    /// <summary>Waits for the newest cluster map.</summary>
    public async ReactorTask CatchUpAsync()
    {
        if (await context.Mon.CatchUpAsync(context.TimeoutNanos) is ControlStatus.StatusOk) { return; }
        throw new OperatorException(ExitCode.Timeout, "the monitors did not send the cluster map in time");
    }

    public override string ToString() => Order.Kind switch
    {
        JobKind.Backup => $"backup of {Order.Name} to '{Order.Repo.Name}'",
        JobKind.Verify => $"verification of {Order.Name} in '{Order.Repo.Name}'",
        JobKind.Mirror => $"mirror of {Order.Name} from '{Order.Repo.Name}'",
        _ => $"clean-up of {Order.Name} in '{Order.Repo.Name}'",
    };

    /// <summary>Charges copied bytes to the low rate of a busy host, unless the job must hurry.</summary>
    private ReactorTask PayAsync(long bytes)
    {
        bool mustHurry = JobDeadline.MustHurry(_granted, Meter, NowMillis) || IsAwaited;
        ReactorTask paid = mustHurry ? ReactorTask.Completed : context.BusyHost!.PayAsync(bytes);
        _isSlowed = !mustHurry && context.BusyHost!.IsBusy;
        return paid;
    }
}
