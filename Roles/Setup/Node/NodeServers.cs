using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Roles.Setup.Disks;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Setup.Node;

/// <summary>Keeps the servers running that the node's files name. Needs neither the API server nor the cluster.
/// </summary>
internal sealed class NodeServers(HostLayout files, string node, Log log)
{
    private const long PauseMinMillis = 2000, PauseMaxMillis = 30_000;

    private readonly DetachedServers _servers = new(files, node);
    private readonly NodeNotes _notes = new(files);
    private readonly NodeDisks _disks = new(files);
    private long _pauseMillis, _dueMillis;
    private string? _trouble;

    /// <summary>Starts the servers that do not run. The pause grows while some keep ending.</summary>
    /// <returns>Null, or the reason why one cannot start.</returns>
    public string? Step()
    {
        if (Environment.TickCount64 < _dueMillis) { return _trouble; }
        if (Stopped().Count == 0)
        {
            _pauseMillis = 0;
            return _trouble = null;
        }
        using IDisposable? hold = TryLock();
        // That command may have stopped them on purpose.
        if (hold is null) { return "stopped servers start when the command that changes this node has ended"; }
        _pauseMillis = Math.Clamp(2 * _pauseMillis, PauseMinMillis, PauseMaxMillis);
        _dueMillis = Environment.TickCount64 + _pauseMillis;
        // The servers start even if that fails.
        if (NodeLoop.TroubleOf(SecureMetrics) is { } why) { log.Warn($"the metrics get no new certificate: {why}"); }
        List<Server> stopped = Stopped();
        if (stopped.Remove(Server.Mon)) { Start(Server.Mon); }
        List<Server> lost = Locate(stopped.FindAll(server => server.IsOsd), out _trouble);
        stopped.FindAll(server => !lost.Contains(server)).ForEach(Start);
        return _trouble;
    }

    /// <summary>Follows stopped OSDs whose disks have other names now.</summary>
    /// <returns>Those that are not found, or whose disks hang.</returns>
    public List<Server> Locate(List<Server> osds, out string? why)
    {
        List<Server> lost = [];
        why = null;
        foreach (Server osd in osds)
        {
            if (NodeLoop.TroubleOf(() => Follow(osd)) is not { } trouble) { continue; }
            lost.Add(osd);
            why = why is null ? trouble : $"{why}; {trouble}";
        }
        return lost;
    }

    private string? Follow(Server osd)
    {
        Guid? cluster = _notes.Cluster;
        DeviceLabel? noted = null;
        string why = $"no disk has the label of {osd.Name}, or several have";
        try { noted = _disks.LabelOf(_servers.DeviceOf(osd)); }
        catch (OperatorException hang) { why = hang.Message; } // it may be another disk under the former name
        if (IsIts(noted)) { return null; }
        if (_disks.Labelled(hung: []).FindAll(disk => IsIts(disk.Label)) is [Disk only])
        {
            _servers.NoteDevice(osd, only.Path);
            return null;
        }
        // A process is known by its device, so two OSDs must not name the same one.
        if (noted is not null && noted.Cluster == cluster) { _servers.NoteDevice(osd, ""); }
        return why;

        bool IsIts(DeviceLabel? label) => label is not null && label.Cluster == cluster && label.NodeId == osd.Id;
    }

    /// <returns>Null, since only an exception is a trouble.</returns>
    private string? SecureMetrics()
    {
        if (HostMetrics.Secure(files) is { } advice) { log.Info(advice); }
        return null;
    }

    private IDisposable? TryLock()
    {
        try { return files.Lock(); }
        catch (OperatorException) { return null; }
    }

    private void Start(Server server)
    {
        log.Info($"starting {server.Name}");
        _servers.Start(server);
    }

    private List<Server> Stopped()
    {
        HostState state = new(files);
        if (state.Host != node || !File.Exists(files.Config) || _notes.IsErased) { return []; }
        // Links of udev belong to a package on the node itself.
        List<Server> all =
            [.. _servers.Osds().FindAll(osd => File.Exists(files.EnvironmentOf(osd))), .. state.FrontEnds];
        if (File.Exists(files.MonStore)) { all.Add(Server.Mon); }
        if (state.Worker is WorkerState.Enabled) { all.Add(Server.Worker); }
        return all.FindAll(server => !_servers.IsRunning(server));
    }
}
