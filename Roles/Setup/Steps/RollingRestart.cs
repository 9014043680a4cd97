using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>Restarts the servers of a host one after the other, in its turn (docs/operate/upgrade.md).</summary>
internal sealed class RollingRestart(ThisHost host)
{
    /// <summary>Time in which NVMe hosts connect again to a gateway that was gone.</summary>
    private const int ReconnectSeconds = 15;

    /// <summary>The health codes that a restart causes, and that end by themselves. No others are waited for.</summary>
    private static readonly string[] Passing =
        ["MON_DOWN", "PG_NO_QUORUM", "PG_INACTIVE", "PG_UNKNOWN", "PG_DEGRADED"];

    private readonly NoteFile _notes = new(host.Files.Restart);
    private readonly HostServers _servers = host.Servers;

    /// <summary>Codes that the cluster had before: a host that is dead elsewhere must not prevent an upgrade.</summary>
    private List<string>? _before;

    private ClusterCalls Cluster => host.Cluster;

    /// <summary>Name of this host in the cluster.</summary>
    public string Name => host.State.Exists ? host.State.Host : HostName.Full;

    /// <param name="isForced">True to ask the cluster nothing.</param>
    /// <returns>The servers that were started or restarted.</returns>
    public List<Server> Run(bool isForced)
    {
        if (host.State.Leaving.Length > 0)
        {
            throw new OperatorException(ExitCode.WrongState,
                "restart: this host is leaving: 'fastblock leave' finishes that, or with --cancel ends it");
        }
        _ = Cluster.Config(); // no server is stopped for a configuration with which it would not start
        // A server that was told to stop by a command that was killed must not be mistaken for one that runs.
        if (_servers.Running().Find(server => server.Name == _notes["STOPPING"]) is { } ending)
        {
            _servers.Stop(ending);
        }
        List<Server> running = _servers.Running(), stopped = Stopped(running);
        Server? unfinished = _notes.WordsOf("RENEWING") is [string role, .. string[] instance]
            ? new Server(role, string.Concat(instance)) : null;
        if (running.Count + stopped.Count == 0 && unfinished is null)
        {
            if (!isForced) { OtherFrontEnds.TellLockouts(host); }
            throw new OperatorException(ExitCode.NotFound, "restart: no server of this host runs"
                + (_servers is SystemdServers ? " as a unit of the package"
                    : " that 'fastblock init' or 'join' has made"));
        }
        // Otherwise the configuration stays as it is until nothing can be refused any more.
        bool securesAtOnce = isForced || running.Count == 0;
        if (securesAtOnce) { _ = SecureMetrics(); }
        Resume();
        // They need no turn, and the cluster may need them.
        if (stopped.Contains(Server.Mon)) { _servers.Start(Server.Mon); }
        ClusterMap? map = isForced ? null : TryMap();
        if (!isForced)
        {
            List<Server> known = _servers.Osds();
            if (map is not null) { host.ForgetRemovedOsds(map); }
            List<Server> gone = known.FindAll(osd => !_servers.Osds().Contains(osd));
            _ = running.RemoveAll(gone.Contains);
            _ = stopped.RemoveAll(gone.Contains);
            if (unfinished is not null && gone.Contains(unfinished)) { NoteRenewing(unfinished = null, 0); }
        }
        // A gateway that starts would refuse its hosts before they are named.
        stopped.FindAll(server => server != Server.Nvmf).ForEach(_servers.Start);
        if (!isForced)
        {
            OtherFrontEnds.TellLockouts(host);
            foreach (Server server in running.Where(one => one.IsOsd || one == Server.Mon))
            {
                DeviceFile.RequireDurable(_servers.DeviceOf(server), "restart: nothing was stopped");
            }
            if (running.Union(stopped).Contains(Server.Nvmf)) { NvmeLockouts.RequireNone(host, Name); }
            UpgradeCheck.RequireSocketGroup(host, running);
        }
        if (stopped.Contains(Server.Nvmf)) { _servers.Start(Server.Nvmf); }
        foreach (Server server in running.Union(stopped).Where(server => IsUnknown(server, map)).ToArray())
        {
            ClusterCalls.Tell($"{server.Name} is passed over: the cluster does not have it. If it was removed, stop "
                + (server.IsOsd ? $"it, and delete {host.Files.EnvironmentOf(server)}"
                    : $"it, and rename {_servers.DeviceOf(server)}, which may have changes of a split brain"));
            _ = running.Remove(server);
            _ = stopped.Remove(server);
        }
        if (unfinished is not null && IsUnknown(unfinished, map)) { NoteRenewing(unfinished = null, 0); }
        if (unfinished is not null)
        {
            bool wasDown = !running.Contains(unfinished);
            Finish(unfinished, wasDown, isForced);
            if (wasDown && !stopped.Contains(unfinished)) { stopped.Add(unfinished); }
        }
        List<Server> due = running.FindAll(server => Array.IndexOf(_notes.WordsOf("DONE"), server.Name) < 0);
        due.Sort(Server.Compare);
        List<Server> failed = isForced ? []
            : stopped.FindAll(server => !HasStarted(server, server == unfinished ? null : map));
        if (isForced) { due.ForEach(server => Renew(server, 0)); }
        else
        {
            ClusterMap present = Cluster.Map();
            host.NoteMonitors(present);
            if (due.Count > 0 && !present.Cluster!.HasOwnLevel)
            {
                UpgradeCheck.Require(Cluster.Ask(new ControlRequest { Versions = new() }).VersionsResult);
                MarkedSnapshots.RequireNone(Cluster.Read(MarkedSnapshots.FindOpenAsync));
            }
            if (!securesAtOnce && SecureMetrics())
            {
                Resume();
                // Those that have started before lack the new setting, too.
                due = [.. running.Union(stopped).Except(failed)];
                due.Sort(Server.Compare);
            }
            using RestartTurn turn = new(Cluster, Name, Guid.Parse(_notes["HOLDER"]));
            if (due.Count > 0) { Cluster.Until("the turn", turn.WhyNotAsync); }
            foreach (Server server in due) { Restart(server, turn); }
        }
        _notes.Delete();
        return failed.Count == 0 ? [.. stopped.Union(due)] : throw new OperatorException(ExitCode.Failed,
            $"restart: all is done but the start of {string.Join(", ", failed.ConvertAll(server => server.Name))}");
    }

    /// <returns>True if the configuration has changed.</returns>
    private bool SecureMetrics()
    {
        if (HostMetrics.Secure(host.Files) is not { } advice) { return false; }
        ClusterCalls.Tell(advice);
        return true;
    }

    /// <summary>True for an OSD or monitor that was removed, or is newer than restored monitors. It will not come
    /// up.</summary>
    private bool IsUnknown(Server server, ClusterMap? map) => (server.IsOsd || server == Server.Mon) && map is not null
        && (LabelOf(server)?.NodeId ?? server.Id) is { } id
        && !(server.IsOsd ? map.TryGetOsd(new OsdId(id), out _) : map.Cluster!.Mons.Any(mon => mon.Id.Value == id));

    /// <returns>Null if the monitors do not answer soon: servers that do not run are started all the same.</returns>
    private ClusterMap? TryMap()
    {
        try
        {
            return (Cluster with { Timeout = TimeSpan.FromSeconds(5) }).Map();
        }
        catch (OperatorException)
        {
            return null;
        }
    }

    /// <summary>Starts the server that an earlier run has not seen come back. What kept it down may hit the next one,
    /// too, so a failure ends the command.</summary>
    private void Finish(Server server, bool wasDown, bool isForced)
    {
        try
        {
            if (_servers is SystemdServers) { SystemdServers.StartOnce(server); }
            _ = ulong.TryParse(_notes["BOOTS"], NumberStyles.None, CultureInfo.InvariantCulture, out ulong boots);
            if (!isForced) { Await(server, wasDown ? boots : 0); }
        }
        catch (OperatorException failure) when (failure.Code is ExitCode.Failed)
        {
            throw new OperatorException(ExitCode.Failed, $"restart: no other server is stopped until {server.Name} is "
                + $"back. If it is gone for good, delete {host.Files.Restart}. {failure.Message}");
        }
        NoteRenewing(null, 0);
    }

    private void NoteRenewing(Server? server, ulong boots)
    {
        _notes["RENEWING"] = $"{server?.Role} {server?.Instance}".Trim();
        _notes["BOOTS"] = boots.ToString(CultureInfo.InvariantCulture);
        _notes.Save();
    }

    /// <summary>Waits for a server that did not run. A dead disk must not prevent the upgrade of the others.</summary>
    /// <param name="before">The map before the start. An OSD that has just died is still up in it.</param>
    private bool HasStarted(Server server, ClusterMap? before)
    {
        try
        {
            Await(server, server.IsOsd ? before?.Osds.Find(osd => osd.Id.Value == server.Id)?.Boots ?? 0 : 0);
        }
        catch (OperatorException failure) when (failure.Code is ExitCode.Failed)
        {
            ClusterCalls.Tell(failure.Message);
            return false;
        }
        NoteDone(server, "started");
        return true;
    }

    /// <summary>Lists the servers that should run and do not. With systemd, these were stopped on purpose.</summary>
    private List<Server> Stopped(List<Server> running)
    {
        if (_servers is SystemdServers || !host.State.Exists) { return []; }
        List<Server> all = [.. _servers.Osds(), .. host.State.FrontEnds];
        if (host.State.Worker is WorkerState.Enabled) { all.Add(Server.Worker); }
        if (File.Exists(_servers.DeviceOf(Server.Mon))) { all.Insert(0, Server.Mon); }
        return all.FindAll(server => !running.Contains(server));
    }

    /// <summary>Goes on with the notes of a restart that has not finished, unless the executable or the configuration
    /// has changed since.</summary>
    private void Resume()
    {
        string version =
            $"{File.GetLastWriteTimeUtc(OwnExecutable.Path).Ticks}-{new FileInfo(OwnExecutable.Path).Length}"
            + $"-{File.GetLastWriteTimeUtc(host.Files.Config).Ticks}";
        if (_notes["VERSION"] != version) { (_notes["VERSION"], _notes["DONE"]) = (version, ""); }
        if (!Guid.TryParse(_notes["HOLDER"], out _)) { _notes["HOLDER"] = Guid.NewGuid().ToString(); }
        _notes["STOPPING"] = "";
        if (_notes["DONE"].Length > 0) { ClusterCalls.Tell($"an earlier run has restarted {_notes["DONE"]}"); }
        _notes.Save();
    }

    private void NoteDone(Server server, string done)
    {
        _notes["DONE"] = $"{_notes["DONE"]} {server.Name}".Trim();
        _notes.Save();
        ClusterCalls.Tell($"{server.Name} is {done}");
    }

    private void Restart(Server server, RestartTurn turn)
    {
        ulong boots = 0;
        int gateways = 0;
        Cluster.Until($"the moment to stop {server.Name}", async session =>
        {
            session.Mon.Widen(); // for the gateways
            ClusterMap map = await Cluster.MapAsync(session);
            uint? id = IdOf(server, map);
            boots = server.IsOsd && map.TryGetOsd(new OsdId(id!.Value), out OsdInfo? osd) ? osd.Boots : 0;
            gateways = map.Fabrics.Gateways.Count;
            // The turn is asked for last: it must not have ended while the other questions took long.
            return await WhyNotHealthyAsync(session)
                ?? (id is null ? null : await WhyNotStopAsync(session, server, id.Value))
                ?? await turn.WhyNotAsync(session);
        });
        Renew(server, boots);
        Await(server, boots);
        NoteRenewing(null, 0);
        Cluster.Until($"the cluster to be as healthy as before {server.Name} stopped", WhyNotHealthyAsync);
        if (server == Server.Nvmf && gateways > 1)
        {
            ClusterCalls.Tell(
                $"waiting {ReconnectSeconds} s for NVMe hosts to connect again, before another gateway stops");
            Thread.Sleep(TimeSpan.FromSeconds(ReconnectSeconds));
        }
        NoteDone(server, "restarted");
    }

    /// <summary>Stops a server, and starts it from the executable that is installed now. systemd finishes that even if
    /// this process is killed.</summary>
    private void Renew(Server server, ulong boots)
    {
        NoteRenewing(server, boots);
        if (_servers is SystemdServers)
        {
            SystemdServers.Restart(server);
            return;
        }
        _notes["STOPPING"] = server.Name;
        _notes.Save();
        _servers.Stop(server);
        _notes["STOPPING"] = "";
        _notes.Save();
        _servers.Start(server);
    }

    private void Await(Server server, ulong bootsBefore)
    {
        if (!server.IsOsd && server != Server.Mon) { ServerWaits.ForFrontEnd(host, server); }
        else if ((LabelOf(server)?.NodeId ?? server.Id) is not { } id) { return; }
        else if (server.IsOsd) { ServerWaits.ForOsd(host, server, id, bootsBefore); }
        else { ServerWaits.ForMonitor(host, id); }
    }

    private DeviceLabel? LabelOf(Server server) => ThisHost.LabelOf(_servers.DeviceOf(server));

    /// <returns>Null for a front end.</returns>
    private uint? IdOf(Server server, ClusterMap map)
    {
        if (!server.IsOsd && server != Server.Mon) { return null; }
        if ((LabelOf(server)?.NodeId ?? server.Id) is { } id) { return id; }
        foreach (MonInfo mon in server.IsOsd ? [] : map.Cluster!.Mons)
        {
            if (LocalRoute.IsOwn(mon.Address)) { return mon.Id.Value; }
        }
        throw new OperatorException(ExitCode.NotFound, $"restart: {_servers.DeviceOf(server)} does not tell which "
            + $"server {server.Unit} runs: set FASTBLOCK_DEVICE in {host.Files.EnvironmentOf(server)}");
    }

    private static async ReactorTask<string?> WhyNotStopAsync(ClusterSession session, Server server, uint id)
    {
        OkToStopRequest request = new();
        (server.IsOsd ? request.Osds : request.Mons).Add(id);
        ControlReply reply = await ClusterCalls.TryAsync(session, new ControlRequest { OkToStop = request });
        ClusterSession.Require(reply, "restart");
        return WhyWait(reply.OkToStopResult, server.Name);
    }

    /// <summary>Judges whether a server may restart. Obstacles that no wait would end are only shown.</summary>
    public static string? WhyWait(OkToStopResult result, string server)
    {
        bool waits = result.Verdict is StopVerdict.StopWait;
        foreach (StopObstacle obstacle in result.Obstacles)
        {
            if (!waits) { ClusterCalls.Tell($"while {server} restarts: {obstacle.Text}"); }
            else if (!obstacle.Lasting) { return obstacle.Text; }
        }
        return waits ? "the monitors say so" : null;
    }

    /// <returns>Null unless the cluster has a passing trouble that it did not have at first.</returns>
    private async ReactorTask<string?> WhyNotHealthyAsync(ClusterSession session)
    {
        ControlReply reply = await Cluster.AskAsync(session, new ControlRequest { Health = new HealthRequest() });
        List<HealthItem> items = [.. reply.HealthResult.Items];
        items = items.FindAll(item => Array.IndexOf(Passing, item.Code) >= 0);
        if (items.Find(item => item.Code == "PG_UNKNOWN") is { } unknown) { return unknown.Summary; }
        _before ??= items.ConvertAll(item => item.Code);
        return items.Find(item => !_before.Contains(item.Code)) is { } fresh ? $"{fresh.Code}: {fresh.Summary}" : null;
    }
}
