using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Cli.Copy.Work;

/// <summary>One run of a copying command: its open images, its progress and its time limits. --timeout holds for each
/// step, not for the whole.</summary>
internal sealed class CopyRun
{
    /// <summary>Room for the replies and the ciphertext of the batches under way.</summary>
    private static readonly (int Bytes, int Count)[] BufferClasses =
    [
        (Units.BlockBytes, 2048), ((int)(16 * Units.KiB), 256), ((int)(64 * Units.KiB), 288),
        ((int)(512 * Units.KiB), 80), ImageCopier.BufferClass,
    ];

    private readonly ClusterSession _session;
    private readonly OsdLinks _links;
    private readonly CopyImages _images;
    private readonly Dictionary<string, ulong> _recoveredAt = [];
    private readonly CallbackTimer _tick;
    private readonly long _bytesPerSecond;
    private Action? _showProgress;

    private CopyRun(ClusterSession session, ParseResult parsed)
    {
        (_session, Parsed, _bytesPerSecond) = (session, parsed, CopyOptions.RateOf(parsed));
        long timeoutNanos = (long)CommonOptions.TimeoutOf(parsed).TotalNanoseconds;
        MonImageAuthority authority = new(Reactor, session.Mon, session.Instance)
        {
            Processes = OwnerProcesses.Instance,
        };
        _links = new OsdLinks(Reactor, session.Transport, authority, session.ImageOptions);
        _images = new CopyImages(_links, ClientDescription.Of(parsed.CommandResult.Command.Name), timeoutNanos);
        Calls = new MonCalls(session.Mon, timeoutNanos);
        _tick = new CallbackTimer(_ => OnTick());
    }

    public ParseResult Parsed { get; }
    public MonCalls Calls { get; }
    public OsdLinks Links => _links;
    public ImageAdmin Images => new(Calls);
    public SnapshotAdmin Snapshots => new(Calls);
    public Reactor Reactor => _session.Reactor;
    public bool Json => _session.Json;

    /// <summary>The keys of encrypted images that the operator has named.</summary>
    public IImageKeys Keys => _session.ImageKeys;

    /// <summary>Ends the message of a failure: the state that it leaves, and the way out.</summary>
    public string Aftermath { get; set; } = "";

    public static ExitCode Run(ParseResult parsed, Func<CopyRun, ReactorTask<ExitCode>> body) => ClusterSession.Run(
        CommonOptions.ConfigOf(parsed), parsed.GetValue(CommonOptions.Json), CommonOptions.TimeoutOf(parsed),
        session => new CopyRun(session, parsed).RunAsync(body), BufferClasses);

    /// <summary>Reminds a person who has copied data into another pool of what did not move.</summary>
    public void TellWhatStays(string source)
    {
        if (Json) { return; }
        Console.Error.WriteLine("fastblock: only the data were copied: snapshots, schedules, labels, limits and "
            + $"rights stay with {source}; see docs/operate/move.md");
    }

    /// <summary>Returns the session with a new time limit.</summary>
    public ClusterSession Step()
    {
        _session.RenewTimeout();
        return _session;
    }

    /// <summary>False if the operator wants no estimate of the room.</summary>
    public bool CountsRoom => !Parsed.GetValue(CopyOptions.WithoutRoom);

    /// <param name="refused">The work that is not done without room.</param>
    /// <param name="advice">A further way out, after a semicolon.</param>
    public PoolRoom RoomOf(string pool, string refused, string advice = "") =>
        new(Calls, Reactor, pool, refused) { Advice = $"{advice}; --force begins all the same" };

    /// <summary>Begins the estimate for an image that is still to be made.</summary>
    public RoomEstimate EstimateNew(string pool) =>
        new(ImageShowCommands.FindPool(_session, _session.Mon.Map, pool, "--manage").ObjectBytes);

    /// <summary>Returns the last recovery that may have lost data of a pool, as of the command's start.</summary>
    public ulong RecoveredAt(string pool) => _recoveredAt.GetValueOrDefault(pool);

    /// <summary>Same, for the pools of an image and of its ancestors.</summary>
    public ulong RecoveredAt(CopyImage image) => PoolsOf(image).Max(RecoveredAt);

    private IEnumerable<string> PoolsOf(CopyImage image) => image.Client.Info.PoolsOf(image.Client.Snapshot)
        .Select(id => _session.Mon.Map.TryGetPool(id, out PoolInfo? pool) ? pool.Name : image.Spec.Pool);

    /// <summary>Throws if a recovery since the start may have changed data that was read or written.</summary>
    public async ReactorTask RequireNoRecoveryAsync()
    {
        ClusterMap map = await Step().LayoutAsync();
        foreach (string name in _images.All.SelectMany(PoolsOf))
        {
            if (!map.TryGetPool(name, out PoolInfo? pool) || pool.RecoveredAt == RecoveredAt(name)) { continue; }
            throw new OperatorException(ExitCode.WrongState, $"a recovery may have changed pool '{name}' meanwhile");
        }
    }

    /// <param name="right">The option of 'auth rights' that a missing image may need.</param>
    public async ReactorTask<ImageInfo> FindAsync(ImageSpec spec, string right = "--read")
    {
        _ = await Step().LayoutAsync();
        await GroupNames.RefuseAsImageAsync(_session, spec);
        return (await ImageShowCommands.FindAsync(_session, spec.Live, right)).Image;
    }

    /// <returns>Null if the image has no such snapshot.</returns>
    public async ReactorTask<SnapshotStatus?> TryFindAsync(ImageId image, string name)
    {
        ControlReply reply = await Snapshots.FindAsync(image, name);
        if (reply.Status == ControlStatus.StatusNotFound) { return null; }
        ClusterSession.Require(reply, $"snapshot '{name}'");
        return reply.SnapshotListResult?.Snapshots is [{ Record: not null } found] ? found : null;
    }

    public async ReactorTask<SnapshotStatus> FindAsync(ImageId image, ImageSpec snapshot) =>
        await TryFindAsync(image, snapshot.Snapshot!) ?? throw new OperatorException(ExitCode.NotFound,
            $"there is no snapshot '{snapshot}': 'fastblock snap ls {snapshot.Live}' lists them")
        { Reason = ErrorCode.NoSnapshot };

    /// <summary>Opens an image until the command ends.</summary>
    /// <param name="id">The image that the name must still mean.</param>
    /// <param name="keys">Null = the data is read and written as it is stored, also if that is ciphertext.</param>
    /// <param name="snapshot">The snapshot that the name must still mean.</param>
    public ReactorTask<CopyImage> OpenAsync(ImageSpec spec, ImageId id, ImageOpenMode mode, IImageKeys? keys,
        ulong snapshot = 0) => _images.OpenAsync(spec, id, snapshot, mode, _session.ImageOptions with { Keys = keys });

    /// <summary>Owns an image without its keys, even an encrypted clone. Only a <c>BackupApplier</c> may write it.
    /// </summary>
    public ReactorTask<CopyImage> OwnStoredAsync(ImageSpec spec, ImageId id) =>
        _images.OpenAsync(spec, id, snapshot: 0, ImageOpenMode.Write,
            _session.ImageOptions with { Keys = null, MixesKeys = true });

    /// <summary>Closes an image before the command ends.</summary>
    public ReactorTask CloseAsync(CopyImage image) => _images.CloseAsync(image);

    /// <summary>Runs the copier with the rate and the progress that the command line asks for.</summary>
    /// <returns>Bytes of data.</returns>
    public async ReactorTask<long> CopyAsync(ICopySource source, Func<CopyBatch, ReactorTask> write,
        Func<long, ReactorTask>? save = null)
    {
        using ProgressLine? line = ProgressLine.IsWanted(Parsed) ? new(Reactor.Clock, await source.CountAsync()) : null;
        ImageCopier copier = new(Reactor, source, write) { BytesPerSecond = _bytesPerSecond, Save = save };
        _showProgress = () => line?.Show(copier.DataBytes);
        try { await copier.RunAsync(); }
        finally { _showProgress = null; }
        return copier.DataBytes;
    }

    /// <summary>Copies the inherited data into a clone, with the same rate and progress.</summary>
    /// <returns>Bytes of data.</returns>
    public async ReactorTask<long> CopyInheritedAsync(CopyImage clone)
    {
        ImageSource todo = new(clone.Port, BlockRuns.Inherited(clone.Port));
        using ProgressLine? line = ProgressLine.IsWanted(Parsed) ? new(Reactor.Clock, await todo.CountAsync()) : null;
        (CopyPace pace, long bytes) = (new(Reactor), 0);
        _showProgress = () => line?.Show(bytes);
        try { await clone.CopyInheritedAsync(PayAsync); }
        finally { _showProgress = null; }
        return bytes;

        async ReactorTask PayAsync(long _, int length)
        {
            await pace.PayAsync(length, _bytesPerSecond);
            bytes += length;
        }
    }

    /// <summary>Does work on files on another thread. The reactor must go on, or it would lose its images.</summary>
    public ReactorTask<T> BlockAsync<T>(Func<T> work) => BlockAsync(Reactor, work);

    public static ReactorTask<T> BlockAsync<T>(Reactor reactor, Func<T> work) => BlockingWork.RunAsync(reactor, () =>
    {
        try { return work(); }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            throw new OperatorException(ExitCode.Failed, error.Message);
        }
    });

    /// <inheritdoc cref="BlockAsync{T}(Func{T})"/>
    public async ReactorTask BlockAsync(Action work) => await BlockAsync(() =>
    {
        work();
        return true;
    });

    private async ReactorTask<ExitCode> RunAsync(Func<CopyRun, ReactorTask<ExitCode>> body)
    {
        OnTick();
        try
        {
            ClusterMap map = await _session.LayoutAsync();
            foreach (PoolInfo pool in map.Pools) { _recoveredAt[pool.Name] = pool.RecoveredAt; }
            return await body(this);
        }
        catch (OperatorException error) when (Aftermath.Length > 0)
        {
            throw new OperatorException(error.Code, $"{error.Message}; {Aftermath}") { Reason = error.Reason };
        }
        finally
        {
            Reactor.Disarm(_tick);
            await _images.CloseAllAsync();
        }
    }

    private void OnTick()
    {
        Reactor.Arm(_tick, Reactor.NowNanos + ProgressLine.PauseNanos);
        _showProgress?.Invoke();
    }
}
