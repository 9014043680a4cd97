using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Access;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Cli.Servers;

/// <summary><c>fastblock host ls|rm</c>. The cluster has no record of a host: it is the name that its OSDs, its
/// monitor, its gateway and its key share.</summary>
internal static class HostCommand
{
    public static Command Create()
    {
        ManualCommand host = new("host", "List hosts, and remove one that is lost.");
        host.Subcommands.Add(new ManualCommand("ls", "List the hosts with their servers.", "fastblock host ls")
            .Does(parsed => ClusterSession.Run(parsed, ListAsync)));
        Argument<string> name = new("HOST") { Description = "As in 'fastblock host ls'." };
        Option<bool> force = new("--force")
        {
            Description = "Remove its OSDs before their data are backfilled, as long as every PG keeps a majority.",
        };
        Option<bool> running = new("--running")
        {
            Description = "Although its servers run, as on a stolen host. Its front ends lose their key at once.",
        };
        ManualCommand remove = new("rm",
            "Remove a host that is lost for good: its monitor, gateway, key and OSDs. One that runs does 'fastblock "
                + "leave'.", "fastblock host rm store3");
        remove.Arguments.Add(name);
        remove.Options.Add(force);
        remove.Options.Add(running);
        host.Subcommands.Add(remove.Does(parsed => ClusterSession.Run(parsed, session =>
            RemoveAsync(session, parsed.GetRequiredValue(name), parsed.GetValue(force), parsed.GetValue(running)))));
        return host;
    }

    private static async ReactorTask<List<Host>> FindAsync(ClusterSession session, string doing)
    {
        StatusResult status = (await session.AskAsync(new ControlRequest { Status = new() }, doing)).StatusResult;
        IReadOnlyList<AuthClient> clients = await AuthListCommand.AskAsync(session, doing);
        ClusterMap map = await session.MapAsync();
        SortedDictionary<string, Host> hosts = new(StringComparer.Ordinal);
        foreach (OsdInfo osd in map.Osds) { Of(osd.Host).Osds.Add(osd); }
        foreach (MonStatus mon in status.Mons.Where(mon => mon.Host.Length > 0)) { Of(mon.Host).Mons.Add(mon); }
        foreach (AuthClient client in clients.Where(client => (client.May & (ulong)AuthRight.Host) != 0))
        {
            if (HostClients.HostOf(client.Name) is { } name) { Of(name).HasKey = true; }
        }
        foreach (AuthClient client in clients.Where(client => client.May == (ulong)AuthRight.Work))
        {
            HostOfWorker(client.Name)?.HasWorkerKey = true;
        }
        foreach (GatewayInfo gateway in map.Fabrics.Gateways)
        {
            if (hosts.TryGetValue(gateway.Name, out Host? host)) { host.Gateway = gateway; }
        }
        MonCalls calls = session.Calls;
        ControlReply versions = await calls.AskAsync(new ControlRequest { Versions = new() }, doing);
        foreach (ServerVersion server in versions.VersionsResult.Servers.Where(server => server.Running))
        {
            if (RunTimeSettings.RoleOf(server.Name) is ("vhost" or "nbd") and var role
                && HostClients.HostOf(server.KeyName) is { } name)
            {
                _ = Of(name).FrontEnds.Add(role);
            }
            _ = HostOfWorker(server.KeyName)?.FrontEnds.Add("worker");
        }
        return [.. hosts.Values];

        Host Of(string name) => hosts.TryGetValue(name, out Host? known) ? known : hosts[name] = new Host(name);

        Host? HostOfWorker(string key) => hosts.GetValueOrDefault(HostClients.HostOfWorker(key) ?? "");
    }

    private static async ReactorTask<ExitCode> ListAsync(ClusterSession session)
    {
        List<Host> hosts = await FindAsync(session, "host ls");
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartArray();
            foreach (Host host in hosts)
            {
                json.WriteStartObject();
                json.WriteString("name", host.Name);
                json.WriteString("state", host.State);
                json.WriteStartArray("mons");
                host.Mons.ForEach(mon => json.WriteNumberValue(mon.Id));
                json.WriteEndArray();
                json.WriteStartArray("osds");
                host.Osds.ForEach(osd => json.WriteNumberValue(osd.Id.Value));
                json.WriteEndArray();
                json.WriteNumber("size_bytes", host.SizeBytes);
                json.WriteBoolean("gateway", host.Gateway is not null);
                json.WriteBoolean("worker", host.FrontEnds.Contains("worker"));
                json.WriteEndObject();
            }
            json.WriteEndArray();
        }, output =>
        {
            TextTable table = new("HOST", "STATE", ">SIZE", "SERVERS");
            foreach (Host host in hosts)
            {
                table.Add(host.Name, host.State, SizeText.Format(host.SizeBytes), string.Join(", ",
                    host.Servers().Select(server => server.IsUp ? server.Name : $"{server.Name} (down)")));
            }
            table.WriteTo(output);
        });
        return ExitCode.Ok;
    }

    /// <summary>Each step may be repeated. The monitor goes before the key, by which it is known as this host's.
    /// </summary>
    private static async ReactorTask<ExitCode> RemoveAsync(ClusterSession session, string name, bool force,
        bool mayRun)
    {
        List<Host> hosts = await FindAsync(session, "host rm");
        if (!hosts.Exists(one => one.Name == name)) { await RequireNoStrayAsync(session, name); }
        Host host = hosts.Find(one => one.Name == name) ?? throw new OperatorException(ExitCode.NotFound,
            $"host rm: there is no host '{name}'{NearestName.Hint(name, hosts.ConvertAll(one => one.Name))}");
        if (!mayRun && host.Servers().Find(server => server.IsUp) is { Name: { } running })
        {
            throw new OperatorException(ExitCode.WrongState,
                $"host rm: {running} of {name} runs: 'fastblock leave' takes a working host out, on that host. "
                    + "If it is in other hands, give --running");
        }
        if (!force && !mayRun) { RequireNoKeeper(await session.MapAsync(), host); }
        foreach (MonStatus mon in host.Mons) { await AskAsync(new() { MonRemove = new() { Id = mon.Id } }); }
        if (host.Gateway is { IsAlive: false }) { await ForgetGatewayAsync(session, name); }
        // A leader from before workers would leave this key, which reads all images.
        if (host.HasWorkerKey)
        {
            await AskAsync(new() { AuthRemove = new() { Name = HostClients.WorkerNameOf(name) } });
        }
        if (host.HasKey) { await AskAsync(new() { AuthRemove = new() { Name = HostClients.NameOf(name) } }); }
        await AskAsync(new() { OsdMark = new() { Ids = { host.Osds.Select(osd => osd.Id.Value) } } });
        if (host.Gateway is { IsAlive: true } gateway && gateway.Client == HostClients.NameOf(name))
        {
            await ForgetGatewayAsync(session, name);
        }
        foreach (OsdInfo osd in host.Osds)
        {
            ControlRequest request = new() { OsdRemove = new() { Id = osd.Id.Value, Force = force, Running = mayRun } };
            ControlReply reply = await session.Calls.TryAsync(request);
            if (reply.Status is ControlStatus.StatusWrongState && !force && !osd.Up)
            {
                reply.Text = $"the data of osd.{osd.Id.Value} are not all backfilled on other hosts yet: repeat the "
                    + "command when 'fastblock health' no longer says PG_DEGRADED. That needs enough other hosts for "
                    + "all replicas: let one join, or give --force";
            }
            reply.Text = reply.Text.Replace("with --force --allow-data-loss",
                $"with 'fastblock osd rm {osd.Id.Value} --force --allow-data-loss'", StringComparison.Ordinal);
            ClusterSession.Require(reply, $"host rm: only OSDs of {name} are left");
        }
        await RequireNoStrayAsync(session, name);
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteString("removed", name);
            json.WriteEndObject();
        }, output => output.WriteLine($"{name} is removed. Wipe its disks if they ever turn up: they have its data"
            + (host.Mons.Count > 0 ? " and the cluster's secrets" : "")));
        return ExitCode.Ok;

        async ReactorTask AskAsync(ControlRequest request) => _ = await session.AskAsync(request, "host rm");
    }

    /// <summary>Without its key and monitor, the host could hardly bring these writes back.</summary>
    private static void RequireNoKeeper(ClusterMap map, Host host)
    {
        int pgs = map.Pgs.Count(pg => host.Osds.Exists(osd => osd.Id == pg.Keeper)
            && (pg.SecondCopy is not null || (map.TryGetPool(pg.Id.Pool, out PoolInfo? pool) && pool.HasPairs)));
        if (pgs == 0) { return; }
        throw new OperatorException(ExitCode.WrongState,
            $"host rm: {host.Name} has the only current copy of {pgs} PGs: bring it or its disks back until "
                + "'fastblock health' no longer says PG_ALONE. If they are destroyed, give --force");
    }

    /// <summary>Only the operator can tell a disk that was moved from one that a thief has renamed.</summary>
    private static async ReactorTask RequireNoStrayAsync(ClusterSession session, string name)
    {
        if ((await session.MapAsync()).Osds.Find(one => one.Host != name && one.WasOn(name)) is not { } osd) { return; }
        uint id = osd.Id.Value;
        throw new OperatorException(ExitCode.WrongState,
            $"host rm: osd.{id} of {name} is left: it now names '{osd.Host}' as its host. If you have moved it, "
                + $"confirm its host with 'fastblock osd move {id}' and --host. If it is in other hands: 'fastblock "
                + $"osd out {id}', then 'fastblock osd rm {id} --running'. Then repeat this command");
    }

    /// <summary>A gateway that has lost its key counts as running until the monitors miss it.</summary>
    private static async ReactorTask ForgetGatewayAsync(ClusterSession session, string name)
    {
        while (true)
        {
            ControlRequest request = new() { GatewayForget = new() { Name = name } };
            ControlReply reply = await session.Calls.TryAsync(request);
            if (reply.Status is not ControlStatus.StatusWrongState || session.LeftNanos < 2 * Units.NanosPerSecond)
            {
                ClusterSession.Require(reply, "host rm");
                return;
            }
            await session.Reactor.Delay(Units.NanosPerSecond);
        }
    }

    private sealed class Host(string name)
    {
        public string Name { get; } = name;
        public List<OsdInfo> Osds { get; } = [];
        public List<MonStatus> Mons { get; } = [];
        public GatewayInfo? Gateway { get; set; }

        /// <summary>Roles of the other front ends that run with the host's keys.</summary>
        public SortedSet<string> FrontEnds { get; } = new(StringComparer.Ordinal);

        public bool HasKey { get; set; }

        public bool HasWorkerKey { get; set; }

        public long SizeBytes => Osds.Aggregate(0L, (sum, osd) => Units.SaturatingAdd(sum, osd.SizeBytes));

        public string State => Servers() is var all && all.Count == 0 ? "empty"
            : all.TrueForAll(server => server.IsUp) ? "up" : all.Exists(server => server.IsUp) ? "degraded" : "down";

        public List<(string Name, bool IsUp)> Servers() =>
        [
            .. Mons.Select(mon => ($"mon.{mon.Id}", mon.InQuorum)),
            .. Osds.Select(osd => ($"osd.{osd.Id.Value}", osd.Up)),
            .. FrontEnds.Select(role => (role, true)),
            .. Gateway is null ? [] : ((string, bool)[])[("nvmf", Gateway.IsAlive)],
        ];
    }
}
