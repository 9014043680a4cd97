using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using System.Threading.Tasks;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Metrics;
using Fastblock.Roles.Vhost.Session;

namespace Fastblock.Roles.Vhost.Management;

/// <summary>All volumes and sockets of a process. Called on the first core; work for another core is done there. Every
/// change by an operator is durable before it is acknowledged. Refusals are <see cref="OperatorException"/>s.</summary>
internal sealed class VhostServer(ClusterSession session, IReadOnlyList<VhostCore> cores, string folder,
    uint? socketGroup, MetricsRegistry metrics, Log log)
{
    /// <summary>Interval at which the server keeps retrying to open an image after a restart, without a
    /// limit.</summary>
    private const long RetryNanos = 2 * Units.NanosPerSecond;

    private const long ListenNanos = 100 * Units.NanosPerMilli;

    private const long OpenNanos = 10 * Units.NanosPerSecond;

    /// <summary>Time within which the server notices that a guest has ended.</summary>
    private const long LeaveNanos = Units.NanosPerSecond;

    private const string LostText =
        "another client has taken the image over; 'fastblock vhost disk rm' and 'create' give it to a guest again";

    private readonly SortedDictionary<string, VhostVolume> _volumes = new(StringComparer.Ordinal);
    private readonly SortedDictionary<string, VhostController> _controllers = new(StringComparer.Ordinal);
    private readonly HashSet<string> _busy = new(StringComparer.Ordinal); // names with a change in progress
    private bool _isStopping;
    private bool _isSaving;
    private long _changes;
    private long _saved;

    public IReadOnlyCollection<VhostVolume> Volumes => _volumes.Values;
    public IReadOnlyCollection<VhostController> Controllers => _controllers.Values;
    public IReadOnlyList<VhostCore> Cores => cores;
    public ClusterSession Session => session;

    private string StatePath => Path.Combine(folder, ".disks.json");

    /// <summary>Restores the disks of the previous run; returns immediately. A volume whose image cannot be opened is
    /// tried again until it opens or is deleted.</summary>
    public void Restore()
    {
        (List<VolumeSpec> volumes, List<(string Name, string Volume)> controllers) = VhostState.Load(StatePath);
        foreach (VolumeSpec spec in volumes)
        {
            Add(new VhostVolume(cores, NextCore(spec.CoreMask), log, spec, OnChangedAsync));
        }
        foreach ((string name, string volume) in controllers)
        {
            if (!_volumes.TryGetValue(volume, out VhostVolume? known))
            {
                throw new OperatorException(ExitCode.WrongState,
                    $"{StatePath}: disk '{name}' names a volume '{volume}' that is not there");
            }
            known.Controller = new VhostController(name, PathOf(name), socketGroup, known, log);
            _controllers.Add(name, known.Controller);
        }
        foreach (VhostVolume volume in _volumes.Values)
        {
            if (volume.Spec.IsLost) { volume.Problem = LostText; } else { ReopenAsync(volume).Start(); }
        }
    }

    public bool HasVolume(string name) => TryGetVolume(name) is not null;

    /// <param name="name">Name of the volume, or its uuid.</param>
    public VhostVolume VolumeOf(string name) =>
        TryGetVolume(name) ?? throw new OperatorException(ExitCode.NotFound, $"there is no volume '{name}'");

    /// <summary>Returns the uuid of the volume's image, the same on every host; empty
    /// while the image is not known.</summary>
    public Guid UuidOf(VhostVolume volume) => session.Mon.Map.Cluster is { } cluster && volume.Spec.ImageId != 0
        ? ImageUuid.Of(cluster.Uuid, volume.Spec.ImageId, volume.Spec.SnapshotId) : Guid.Empty;

    public VhostController ControllerOf(string name) =>
        _controllers.TryGetValue(name, out VhostController? controller) ? controller
        : throw new OperatorException(ExitCode.NotFound, $"there is no disk '{name}'");

    /// <summary>Opens a new volume. The caller has fetched its image into the map.</summary>
    public async ReactorTask CreateVolumeAsync(VolumeSpec spec, long? timeoutNanos)
    {
        _ = ImageSpec.ParseName(spec.Name, "volume");
        if (_volumes.ContainsKey(spec.Name))
        {
            throw new OperatorException(ExitCode.Exists, $"there is a volume '{spec.Name}' already");
        }
        if (!spec.IsReadOnly && session.Mon.Map.TryGetImage(spec.Image.Pool, spec.Image.Image, out ImageInfo? info))
        {
            RequireNoWriter(spec.Image, info);
            spec = spec with { ImageId = info.Id.Value };
        }
        using Change name = Begin(spec.Name), image = Begin(spec.Image.ToString());
        using Change? id = spec.ImageId == 0 ? null : Begin($"image {spec.ImageId}"); // it may be renamed meanwhile
        VhostVolume volume = new(cores, NextCore(spec.CoreMask), log, spec, OnChangedAsync);
        if (await OnCoreAsync(volume.Core, () => volume.OpenAsync(timeoutNanos ?? OpenNanos)) is string wrong)
        {
            throw new OperatorException(OperatorException.CodeOf(volume.Status),
                $"image '{spec.Image}' cannot be opened: {wrong}")
            { Reason = volume.Code };
        }
        Add(volume);
        await SaveAsync();
    }

    /// <summary>Enlarges the image of a volume, whatever its name is now.</summary>
    public async ReactorTask ResizeAsync(VolumeSpec spec, long bytes, long timeoutNanos)
    {
        long deadline = session.Reactor.NowNanos + timeoutNanos;
        ImageSpec image = spec.Image;
        ImageResizeRequest request =
            new() { Pool = image.Pool, Name = image.Image, Id = spec.ImageId, SizeBytes = bytes };
        ControlReply reply = await new ImageAdmin(session.Calls.Within(timeoutNanos)).ResizeAsync(request);
        if (spec.ImageId != 0
            && ClusterSession.CodeOf(reply.Status) is not (ExitCode.Ok or ExitCode.Timeout or ExitCode.NoConnection))
        {
            _ = await session.MapOfAsync(null, deadline - session.Reactor.NowNanos);
            await session.WatchAsync(new ImageId(spec.ImageId), deadline - session.Reactor.NowNanos);
            if (!session.Mon.Map.TryGetImage(new ImageId(spec.ImageId), out ImageInfo? info) || !info.IsNamed)
            {
                throw new OperatorException(ExitCode.NotFound,
                    $"the image of volume '{spec.Name}' was removed{session.Mon.Unseen($"--manage {image.Pool}")}")
                { Reason = session.Mon.CodeOfMissing(image.Pool) };
            }
            image = image with { Image = info.Name };
            reply = await new ImageAdmin(session.Calls.Within(deadline - session.Reactor.NowNanos))
                .ResizeAsync(new(request) { Name = info.Name });
        }
        _ = MonCalls.Accepted(reply, $"image '{image}' was not resized");
    }

    /// <inheritdoc cref="VhostVolume.Limit"/>
    public async ReactorTask LimitAsync(VhostVolume volume, IoLimits changed)
    {
        using Change change = Begin(volume.Spec.Name);
        _ = await ReactorCall.RunAsync(session.Reactor, volume.Core.Reactor, () =>
        {
            volume.Limit(changed);
            return null;
        });
        await SaveAsync();
    }

    /// <summary>Deletes the volume. The image stays.</summary>
    public async ReactorTask DeleteVolumeAsync(string name)
    {
        VhostVolume volume = VolumeOf(name);
        if (volume.Controller is { } controller)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"volume '{name}' is in use by disk '{controller.Name}': delete that first");
        }
        using Change change = Begin(volume.Spec.Name);
        _ = _volumes.Remove(volume.Spec.Name);
        try
        {
            await SaveAsync();
        }
        finally
        {
            _ = await OnCoreAsync(volume.Core, () => Quietly(volume.CloseAsync()));
            volume.Core.Disks--;
            metrics.Remove(VhostMetrics.LabelOf(volume));
        }
    }

    /// <param name="coreMask">Cores of which one is to serve the disk's first queue; 0 = any.</param>
    public async ReactorTask CreateControllerAsync(string name, string volumeName, ulong coreMask)
    {
        _ = ImageSpec.ParseName(name, "disk");
        VhostVolume volume = VolumeOf(volumeName);
        if (_controllers.ContainsKey(name))
        {
            throw new OperatorException(ExitCode.Exists, $"there is a disk '{name}' already");
        }
        if (volume.Controller is { } other)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"volume '{volumeName}' is in use by disk '{other.Name}' already");
        }
        using Change change = Begin(volume.Spec.Name);
        if (coreMask != 0) { volume = await PlaceAsync(volume, coreMask); }
        VhostController controller = new(name, PathOf(name), socketGroup, volume, log);
        if (await ReactorCall.RunAsync(session.Reactor, volume.Core.Reactor, () => controller.Start()) is string wrong)
        {
            throw new OperatorException(ExitCode.WrongState, wrong);
        }
        volume.Controller = controller;
        _controllers.Add(name, controller);
        await SaveAsync();
    }

    /// <summary>Describes the session of the disk's guest; null = there is none.</summary>
    public async ReactorTask<SessionInfo?> SessionOfAsync(VhostController controller)
    {
        SessionInfo? session = null;
        _ = await ReactorCall.RunAsync(Session.Reactor, controller.Volume.Core.Reactor, () =>
        {
            session = controller.Describe();
            return null;
        });
        return session;
    }

    /// <param name="isForced">True to remove the disk even while a guest uses it.</param>
    public async ReactorTask DeleteControllerAsync(string name, bool isForced)
    {
        VhostController controller = ControllerOf(name);
        long end = session.Reactor.NowNanos + LeaveNanos;
        while (!isForced && await SessionOfAsync(controller) is { } guest)
        {
            if (session.Reactor.NowNanos > end)
            {
                throw new OperatorException(ExitCode.WrongState,
                    $"disk '{name}' is in use by {guest.Guest}: end that first, or give 'force'");
            }
            await session.Reactor.Delay(Units.NanosPerMilli);
        }
        controller = ControllerOf(name); // another caller may have removed it meanwhile
        using Change change = Begin(controller.Volume.Spec.Name);
        _ = _controllers.Remove(name);
        controller.Volume.Controller = null;
        try
        {
            await SaveAsync();
        }
        finally
        {
            _ = await OnCoreAsync(controller.Volume.Core, () => Quietly(controller.CloseAsync()));
        }
    }

    /// <summary>Closes all disks cleanly; the next run restores them.</summary>
    public async ReactorTask StopAsync()
    {
        _isStopping = true;
        await CloseAllAsync();
        while (_busy.Count > 0) { await session.Reactor.Delay(Units.NanosPerMilli); }
        await CloseAllAsync(); // a change that was in progress may have opened another image
        foreach (VhostCore core in cores) { await core.Client.DisconnectAsync(); }
    }

    /// <summary>Closes all volumes in parallel: some may wait for PGs that do not answer.</summary>
    private async ReactorTask CloseAllAsync()
    {
        int left = _volumes.Count;
        foreach (VhostVolume volume in (VhostVolume[])[.. _volumes.Values]) { CloseAsync(volume).Start(); }
        while (left > 0) { await session.Reactor.Delay(Units.NanosPerMilli); }

        async ReactorTask CloseAsync(VhostVolume volume)
        {
            _ = await OnCoreAsync(volume.Core, async () =>
            {
                if (volume.Controller is { } controller) { await controller.CloseAsync(isLast: true); }
                await volume.CloseAsync();
                return null;
            });
            left--;
        }
    }

    /// <summary>Moves a volume without a guest to one of these cores, now and after a restart.</summary>
    /// <returns>The volume that replaces it.</returns>
    private async ReactorTask<VhostVolume> PlaceAsync(VhostVolume volume, ulong coreMask)
    {
        int core = NextCore(coreMask);
        if (!cores[core].IsIn(coreMask))
        {
            throw new OperatorException(ExitCode.Usage,
                $"this process has none of the cores 0x{coreMask:x}: 'fastblock vhost --core-mask' says which it has");
        }
        if (volume.Problem.Length > 0)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"volume '{volume.Spec.Name}' cannot be given to another core: {volume.Problem}");
        }
        _ = await ReactorCall.RunAsync(session.Reactor, volume.Core.Reactor, () =>
        {
            volume.Spec = volume.Spec with { CoreMask = coreMask };
            return null;
        });
        if (volume.Core.IsIn(coreMask)) { return volume; }
        _ = await OnCoreAsync(volume.Core, () => Quietly(volume.CloseAsync()));
        volume.Core.Disks--;
        _ = _volumes.Remove(volume.Spec.Name);
        metrics.Remove(VhostMetrics.LabelOf(volume));
        VhostVolume moved = new(cores, core, log, volume.Spec, OnChangedAsync);
        Add(moved);
        if (await OnCoreAsync(moved.Core, () => moved.OpenAsync(OpenNanos)) is not null) { ReopenAsync(moved).Start(); }
        return moved;
    }

    /// <summary>The monitors see one owner for the whole process, so only this check keeps two volumes apart.</summary>
    private void RequireNoWriter(ImageSpec name, ImageInfo image)
    {
        VolumeSpec? writer = _volumes.Values.Select(volume => volume.Spec).FirstOrDefault(other => !other.IsReadOnly
            && (other.ImageId == 0 ? other.Image == name : other.ImageId == image.Id.Value));
        if (writer is null || image is { Owned: false, Writers.Most: > 1 }) { return; }
        throw new OperatorException(ExitCode.Exists, $"volume '{writer.Name}' writes to image '{name}' already")
        { Reason = ErrorCode.InUse };
    }

    private void Add(VhostVolume volume)
    {
        volume.Core.Disks++;
        _volumes.Add(volume.Spec.Name, volume);
        VhostMetrics.Register(metrics, volume);
    }

    private async ReactorTask ReopenAsync(VhostVolume volume)
    {
        string? last = null;
        while (!_isStopping && _volumes.ContainsValue(volume))
        {
            string? wrong = await OnCoreAsync(volume.Core, () => volume.OpenAsync(OpenNanos));
            if (wrong is null)
            {
                if (!_volumes.ContainsValue(volume)) // deleted in the meantime
                {
                    _ = await OnCoreAsync(volume.Core, () => Quietly(volume.CloseAsync()));
                    return;
                }
                await ListenAsync(volume);
                return;
            }
            if (await FindRenamedAsync(volume.Spec) is { } renamed)
            {
                _ = await OnCoreAsync(volume.Core, async () =>
                {
                    await ReactorTask.Completed;
                    volume.Rename(renamed);
                    return null;
                });
                continue;
            }
            if (wrong != last)
            {
                log.Warn(
                    $"volume '{volume.Spec.Name}': image {volume.Spec.Image} cannot be opened, and is tried again: "
                        + $"{wrong}");
            }
            last = wrong;
            await session.Reactor.Delay(RetryNanos);
        }
    }

    private async ReactorTask<bool> WatchAsync(VolumeSpec spec) => session.Mon.IsConnected
        && await session.Mon.WatchImageAsync(new ImageId(spec.ImageId), session.Reactor.NowNanos + OpenNanos);

    /// <summary>Finds the image or snapshot of a volume by its id.</summary>
    /// <returns>Its present name; null if that is the known one, or if the monitors give none.</returns>
    private async ReactorTask<ImageSpec?> FindRenamedAsync(VolumeSpec spec)
    {
        if (!await WatchAsync(spec) || !session.Mon.Map.TryGetImage(new ImageId(spec.ImageId), out ImageInfo? image)
            || !image.IsNamed)
        {
            return null;
        }
        ImageSpec now = spec.Image with { Image = image.Name };
        if (spec.SnapshotId != 0)
        {
            ControlReply reply = await new SnapshotAdmin(new MonCalls(session.Mon, OpenNanos))
                .ListAsync(new SnapshotListRequest { Image = spec.ImageId, Id = spec.SnapshotId });
            if (reply.SnapshotListResult?.Snapshots is not [{ Record: { } found }]) { return null; }
            now = now with { Snapshot = found.Name };
        }
        return now == spec.Image ? null : now;
    }

    /// <summary>Opens the volume's socket. A process that was killed may hold it for a moment.</summary>
    private async ReactorTask ListenAsync(VhostVolume volume)
    {
        string? last = null;
        while (!_isStopping && volume.Controller is { } controller && await ReactorCall.RunAsync(session.Reactor,
            volume.Core.Reactor, () => controller.Start()) is string wrong)
        {
            if (wrong != last) { log.Warn($"disk '{controller.Name}' is tried again: {wrong}"); }
            last = wrong;
            await session.Reactor.Delay(ListenNanos);
        }
    }

    private VhostVolume? TryGetVolume(string name)
    {
        if (_volumes.TryGetValue(name, out VhostVolume? volume)) { return volume; }
        if (!Guid.TryParseExact(name, "D", out Guid uuid) || uuid == Guid.Empty) { return null; }
        foreach (VhostVolume one in _volumes.Values)
        {
            if (UuidOf(one) == uuid) { return one; }
        }
        return null;
    }

    /// <summary>Returns the core with the fewest disks, in the mask if any core is.</summary>
    private int NextCore(ulong mask)
    {
        int best = 0;
        for (int i = 1; i < cores.Count; i++)
        {
            bool isIn = cores[i].IsIn(mask), isBestIn = cores[best].IsIn(mask);
            if (isIn == isBestIn ? cores[i].Disks < cores[best].Disks : isIn) { best = i; }
        }
        return best;
    }

    private string PathOf(string name)
    {
        string path = Path.Combine(folder, name);
        return Encoding.UTF8.GetByteCount(path) <= StreamAddress.UnixPathBytesMax ? path
            : throw new OperatorException(ExitCode.Usage,
                $"socket path '{path}' is longer than {StreamAddress.UnixPathBytesMax} bytes: choose a shorter name "
                    + $"or folder");
    }

    /// <summary>Saves a changed volume. Called on the volume's core.</summary>
    private async ReactorTask OnChangedAsync(VhostVolume volume) =>
        _ = await ReactorCall.RunAsync(volume.Core.Reactor, session.Reactor, async () =>
    {
        try { await SaveAsync(); }
        catch (OperatorException failure)
        {
            log.Error(
                $"volume '{volume.Spec.Name}': who has its image now could not be noted, and the next restart must "
                    + $"know: {failure.Message}");
        }
        return null;
    });

    /// <summary>Waits until the current state is on disk. Another thread writes the file,
    /// because this one serves guests.</summary>
    private async ReactorTask SaveAsync()
    {
        long mine = ++_changes;
        while (_saved < mine)
        {
            if (_isSaving)
            {
                await session.Reactor.Delay(Units.NanosPerMilli);
                continue;
            }
            _isSaving = true;
            long saving = _changes;
            byte[] text = VhostState.Describe(_volumes.Values, _controllers.Values);
            ReactorSignal<Exception?> done = new();
            _ = Task.Run(() =>
            {
                Exception? failure = null;
                try { VhostState.Save(StatePath, text); }
                catch (Exception wrong) when (wrong is IOException or UnauthorizedAccessException or OperatorException)
                {
                    failure = wrong;
                }
                session.Reactor.Post(new Later(() => done.Set(failure)));
            });
            Exception? wrong = await done;
            _isSaving = false;
            if (wrong is not null)
            {
                throw new OperatorException(ExitCode.Failed,
                    $"done, but {StatePath} cannot be written, so it is forgotten with the next restart: "
                        + $"{wrong.Message}");
            }
            _saved = saving;
        }
    }

    private Change Begin(string name) =>
        _isStopping ? throw new OperatorException(ExitCode.WrongState, "the process is stopping")
        : _busy.Add(name) ? new Change(_busy, name)
            : throw new OperatorException(ExitCode.WrongState, $"'{name}' is being changed at this moment: try again");

    private ReactorTask<string?> OnCoreAsync(VhostCore core, Func<ReactorTask<string?>> work) =>
        ReactorCall.RunAsync(session.Reactor, core.Reactor, work);

    private static async ReactorTask<string?> Quietly(ReactorTask work)
    {
        await work;
        return null;
    }

    private sealed class Later(Action work) : IRunnable
    {
        public void Run() => work();
    }

    private readonly struct Change(HashSet<string> busy, string name) : IDisposable
    {
        public void Dispose() => _ = busy.Remove(name);
    }
}
