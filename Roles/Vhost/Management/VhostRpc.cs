using System;
using System.Collections.Generic;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Management;
using Fastblock.Roles.Vhost.Block;
using Fastblock.Roles.Vhost.Session;

namespace Fastblock.Roles.Vhost.Management;

/// <summary>The methods of the management socket. Names, parameters and results are those of SPDK's rpc.py, where they
/// mean the same here.</summary>
internal sealed class VhostRpc : IRpcMethods
{
    private const long MibBytes = Units.MiB;

    /// <summary>Longest wait: one day.</summary>
    private const long MaxWaitMillis = 86_400_000;

    /// <summary>Longest wait for the monitors, unless the caller tells its own.</summary>
    private const long MonitorNanos = 10 * Units.NanosPerSecond;

    private readonly VhostServer _server;
    private readonly SortedDictionary<string, Func<RpcParameters, ReactorTask<Action<Utf8JsonWriter>>>> _methods;

    public VhostRpc(VhostServer server)
    {
        _server = server;
        _methods = new(StringComparer.Ordinal)
        {
            ["bdev_enable_histogram"] = EnableHistogramAsync,
            ["bdev_fastblock_create"] = CreateBdevAsync,
            ["bdev_fastblock_delete"] = DeleteBdevAsync,
            ["bdev_fastblock_resize"] = ResizeBdevAsync,
            ["bdev_get_bdevs"] = GetBdevsAsync,
            ["bdev_get_histogram"] = GetHistogramAsync,
            ["bdev_get_iostat"] = GetIostatAsync,
            ["bdev_set_qos_limit"] = SetLimitsAsync,
            ["framework_get_reactors"] = GetReactorsAsync,
            ["rpc_get_methods"] = GetMethodsAsync,
            ["vhost_create_blk_controller"] = CreateControllerAsync,
            ["vhost_delete_controller"] = DeleteControllerAsync,
            ["vhost_get_controllers"] = GetControllersAsync,
        };
    }

    public async ReactorTask<Action<Utf8JsonWriter>?> CallAsync(string method, RpcParameters parameters) =>
        _methods.TryGetValue(method, out Func<RpcParameters, ReactorTask<Action<Utf8JsonWriter>>>? run)
            ? await run(parameters) : null;

    private async ReactorTask<Action<Utf8JsonWriter>> CreateBdevAsync(RpcParameters given)
    {
        string pool = ImageSpec.ParseName(given.RequiredText("pool_name"), "pool");
        ImageSpec spec = ImageSpec.ParseInPool(pool, given.RequiredText("image_name"));
        string name = given.Text("name") ?? spec.NameInPool.Replace('@', '.');
        long? poolId = given.Number("pool_id"), size = given.Number("image_size"),
            objectBytes = given.Number("object_size"), block = given.Number("block_size");
        string? monitor = given.Text("monitor_address");
        bool isReadOnly = given.Flag("readonly") || spec.Snapshot is not null, isIncoming = given.Flag("incoming");
        given.End();
        if (isReadOnly && isIncoming)
        {
            throw Refused("'incoming' is for volumes that are written to: read-only ones can be open on several hosts");
        }
        if (block is not (null or Units.SectorBytes or Units.BlockBytes))
        {
            throw Refused($"'block_size' must be 512 or 4096, not {block}");
        }
        if (monitor is { Length: > 0 } && !IsOurs(monitor))
        {
            throw Refused(
                $"this process talks to the monitors {string.Join(", ", _server.Session.Config.Cluster.Mons)}, not "
                    + $"to {monitor}");
        }
        long? deadline = _server.Session.Reactor.NowNanos + given.TimeoutNanos;
        await RequireImageAsync(spec, poolId, size, objectBytes, given.TimeoutNanos);
        await _server.CreateVolumeAsync(new VolumeSpec(name, spec, isReadOnly)
        {
            BlockBytes = (int)(block ?? Units.SectorBytes),
            IsIncoming = isIncoming,
        }, deadline - _server.Session.Reactor.NowNanos);
        return json => json.WriteStringValue(name);
    }

    private async ReactorTask<Action<Utf8JsonWriter>> DeleteBdevAsync(RpcParameters given)
    {
        string name = given.RequiredText("name");
        given.End();
        await _server.DeleteVolumeAsync(name);
        return True;
    }

    private async ReactorTask<Action<Utf8JsonWriter>> SetLimitsAsync(RpcParameters given)
    {
        VhostVolume volume = _server.VolumeOf(given.RequiredText("name"));
        IoLimits changed = RateLimits.Read(given.Number);
        given.End();
        if (changed == IoLimits.None) { throw Refused($"give at least one of {RateLimits.Names}"); }
        await _server.LimitAsync(volume, changed);
        return True;
    }

    private async ReactorTask<Action<Utf8JsonWriter>> ResizeBdevAsync(RpcParameters given)
    {
        VhostVolume volume = _server.VolumeOf(given.RequiredText("name"));
        long mib = given.Number("new_size") ?? throw Refused("'new_size' is missing: the size in MiB");
        given.End();
        if (volume.Spec.Image.Snapshot is not null) { throw Refused("a snapshot keeps its size"); }
        if (mib is 0 or > ClusterLimits.MaxImageBytes / MibBytes)
        {
            throw Refused($"'new_size' {mib}: an image has 1 to {ClusterLimits.MaxImageBytes / MibBytes} MiB");
        }
        if (mib * MibBytes < volume.Device.SizeBytes)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"volume '{volume.Spec.Name}' has {SizeText.Format(volume.Device.SizeBytes)}; only 'fastblock image "
                    + $"resize --allow-shrink' makes an image smaller");
        }
        await _server.ResizeAsync(volume.Spec, mib * MibBytes, given.TimeoutNanos ?? MonitorNanos);
        return True;
    }

    private async ReactorTask<Action<Utf8JsonWriter>> CreateControllerAsync(RpcParameters given)
    {
        string name = given.RequiredText("ctrlr"), volume = given.RequiredText("dev_name");
        _ = given.Flag("packed_ring"); // the driver chooses: the disk offers both kinds
        string? transport = given.Text("transport");
        ulong cores = given.Text("cpumask") is { } mask ? RpcCores.Parse(mask) : 0;
        bool isReadOnly = given.Flag("readonly");
        given.End();
        if (transport is not (null or "vhost_user_blk"))
        {
            throw Refused($"'transport' must be vhost_user_blk, not {transport}");
        }
        if (isReadOnly && !_server.VolumeOf(volume).Spec.IsReadOnly)
        {
            throw Refused($"volume '{volume}' can be written: make a read-only one with bdev_fastblock_create");
        }
        await _server.CreateControllerAsync(name, volume, cores);
        return True;
    }

    private async ReactorTask<Action<Utf8JsonWriter>> DeleteControllerAsync(RpcParameters given)
    {
        string name = given.RequiredText("ctrlr");
        bool isForced = given.Flag("force");
        given.End();
        await _server.DeleteControllerAsync(name, isForced);
        return True;
    }

    private async ReactorTask<Action<Utf8JsonWriter>> GetControllersAsync(RpcParameters given)
    {
        string? name = given.Text("name");
        given.End();
        VhostController[] controllers = name is null ? [.. _server.Controllers] : [_server.ControllerOf(name)];
        List<(VhostController, SessionInfo?)> rows = [];
        foreach (VhostController one in controllers) { rows.Add((one, await _server.SessionOfAsync(one))); }
        return json => VhostRpcResults.Controllers(json, rows, _server.Cores);
    }

    private async ReactorTask<Action<Utf8JsonWriter>> GetBdevsAsync(RpcParameters given)
    {
        string? name = given.Text("name");
        long end = _server.Session.Reactor.NowNanos
            + (Math.Min(given.Number("timeout") ?? 0, MaxWaitMillis) * Units.NanosPerMilli);
        given.End();
        while (name is not null && !_server.HasVolume(name) && given.IsAwaited
            && _server.Session.Reactor.NowNanos < end)
        {
            await _server.Session.Reactor.Delay(10 * Units.NanosPerMilli);
        }
        IReadOnlyCollection<VhostVolume> volumes = name is null ? _server.Volumes : [_server.VolumeOf(name)];
        return json => VhostRpcResults.Bdevs(json, volumes, _server.UuidOf);
    }

    private async ReactorTask<Action<Utf8JsonWriter>> GetIostatAsync(RpcParameters given)
    {
        await ReactorTask.Completed;
        List<VhostVolume> volumes = [];
        if (given.Text("name") is { } one) { volumes.Add(_server.VolumeOf(one)); }
        foreach (string name in given.Texts("names") ?? []) { volumes.Add(_server.VolumeOf(name)); }
        if (volumes.Count == 0) { volumes.AddRange(_server.Volumes); }
        if (given.Flag("per_channel"))
        {
            throw Refused("'per_channel' must be false: there are only sums over all queues of a disk");
        }
        if (given.Text("reset_mode") is not (null or "none"))
        {
            throw Refused("'reset_mode' must be none: others read these counters, too, and they only grow");
        }
        given.End();
        long now = _server.Session.Reactor.NowNanos;
        return json => VhostRpcResults.Iostat(json, volumes, now);
    }

    /// <summary>Restarts the histogram at 0, with the requested buckets. The latencies
    /// are counted at all times.</summary>
    private async ReactorTask<Action<Utf8JsonWriter>> EnableHistogramAsync(RpcParameters given)
    {
        await ReactorTask.Completed;
        VhostVolume volume = _server.VolumeOf(given.RequiredText("name"));
        bool isOn = given.Flag("enable");
        string? kind = given.Text("opc");
        long? granularity = given.Number("granularity"), min = given.Number("min_nsec"), max = given.Number("max_nsec");
        given.End();
        if (kind is not null && !DiskHistogram.IsKind(kind))
        {
            throw Refused($"'opc' must be one of {string.Join(", ", DiskHistogram.KindNames)}, not {kind}");
        }
        if (granularity > DiskHistogram.GranularityMax)
        {
            throw Refused($"'granularity' must be 0 to {DiskHistogram.GranularityMax}, not {granularity}");
        }
        DiskHistogram all = new(), wanted = new()
        {
            Kind = kind,
            Granularity = (int)(granularity ?? all.Granularity),
            MinNanos = min ?? all.MinNanos,
            MaxNanos = max ?? all.MaxNanos,
        };
        if (wanted.MinNanos >= wanted.MaxNanos)
        {
            throw Refused($"'max_nsec' must be more than 'min_nsec', {wanted.MinNanos}");
        }
        if (isOn) { volume.Histogram = wanted.From(volume.Stats()); }
        return True;
    }

    private async ReactorTask<Action<Utf8JsonWriter>> GetHistogramAsync(RpcParameters given)
    {
        await ReactorTask.Completed;
        VhostVolume volume = _server.VolumeOf(given.RequiredText("name"));
        given.End();
        return json => VhostRpcResults.Histogram(json, volume);
    }

    private async ReactorTask<Action<Utf8JsonWriter>> GetReactorsAsync(RpcParameters given)
    {
        await ReactorTask.Completed;
        given.End();
        return json => VhostRpcResults.Reactors(json, _server.Cores);
    }

    private async ReactorTask<Action<Utf8JsonWriter>> GetMethodsAsync(RpcParameters given)
    {
        await ReactorTask.Completed;
        _ = given.Flag("current");
        _ = given.Flag("include_aliases");
        given.End();
        return json =>
        {
            json.WriteStartArray();
            foreach (string method in _methods.Keys) { json.WriteStringValue(method); }
            json.WriteEndArray();
        };
    }

    /// <summary>Creates the image if it does not exist and a size was given.</summary>
    private async ReactorTask RequireImageAsync(ImageSpec spec, long? poolId, long? size, long? objectBytes,
        long? timeoutNanos)
    {
        ClusterMap map = await _server.Session.MapOfAsync(spec, timeoutNanos ?? MonitorNanos);
        if (!map.TryGetPool(spec.Pool, out PoolInfo? pool))
        {
            throw new OperatorException(ExitCode.NotFound,
                $"there is no pool '{spec.Pool}'{_server.Session.Mon.Unseen($"--write {spec.Live}")}")
            { Reason = _server.Session.Mon.CodeOfMissing(spec.Pool) };
        }
        if (poolId is { } id && id != (long)pool.Id.Value)
        {
            throw Refused($"pool '{spec.Pool}' has the id {pool.Id.Value}, not {id}");
        }
        if (objectBytes is { } bytes && bytes != pool.ObjectBytes)
        {
            throw Refused($"objects of pool '{spec.Pool}' have {pool.ObjectBytes} bytes, not {bytes}");
        }
        if (size is not > 0) { return; }
        if (spec.Snapshot is not null) { throw Refused("'image_size' makes no sense with a snapshot"); }
        if (map.TryGetImage(pool.Id, spec.Image, out ImageInfo? known))
        {
            if (known.SizeBytes != size) { throw Refused($"image '{spec}' has {known.SizeBytes} bytes, not {size}"); }
            return;
        }
        _ = await _server.Session.Calls.Within(timeoutNanos ?? MonitorNanos).AskAsync(new ControlRequest
        {
            ImageCreate =
                new() { Pool = spec.Pool, Name = spec.Image, SizeBytes = size.Value, KnowsBands = Previous.Knows },
        }, $"image '{spec}' was not made");
        _ = await _server.Session.MapOfAsync(spec, timeoutNanos ?? MonitorNanos);
    }

    private bool IsOurs(string monitors)
    {
        foreach (string monitor in monitors.Split(','))
        {
            bool known = false;
            foreach (string ours in _server.Session.Config.Cluster.Mons) { known |= ours == monitor.Trim(); }
            if (!known) { return false; }
        }
        return true;
    }

    private static void True(Utf8JsonWriter json) => json.WriteBooleanValue(true);

    private static OperatorException Refused(string text) => new(ExitCode.Usage, text);
}
