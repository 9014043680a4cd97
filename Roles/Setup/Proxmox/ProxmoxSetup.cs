using System;
using System.Collections.Generic;
using System.Text;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Proxmox;

/// <summary>One run of 'proxmox setup': survey, plan, found, join, prepare the nodes, add pool and storage. It notes no
/// progress. Each step does what is missing, so a run on any node finishes one that was killed.</summary>
internal sealed class ProxmoxSetup(SetupWishes wishes, PveCluster pve, Founding founding, HostLayout files)
{
    private const string Doing = "proxmox setup";

    /// <summary>What is left for the operator.</summary>
    private readonly List<string> _warnings = [];

    public void Run(bool asJson)
    {
        List<Machine> machines = wishes.MachinesIn(pve);
        SameVersion.Require(pve.Self, machines, wishes.Package);
        List<Member> members = machines.ConvertAll(machine => new Member(machine, Survey.Read(machine.Name,
            machine.Step("the survey", Machine.Line("fastblock", "proxmox", "survey", wishes.DisksOf(machine))))));
        // Read after the surveys: a rival stores the key before it lets a second node join.
        KeyFile? key = founding.Key();
        SetupPlan plan = new(wishes, pve, founding, members, key is null ? null : FirstMap(key, members));
        plan.Show(Console.Error);
        if (!wishes.IsConfirmed) { Confirm(); }
        key ??= founding.Found(plan.Founder!.Machine,
            Machine.Line(["fastblock", "init", .. plan.OptionsOf(plan.Founder)]));
        ClusterCalls cluster = ClusterOf(key, members);
        foreach (Member member in plan.Members) { Join(cluster, member, plan); }
        pve.Online.ForEach(Prepare);
        if (plan.Replicas is { } replicas) { AddPool(cluster, plan.Storage.Pool, replicas); }
        AddStorage(cluster, plan.Storage);
        Report(asJson, key, plan.Storage, pve.Online.FindAll(node => IsActive(node, plan.Storage)));
    }

    private ClusterCalls ClusterOf(KeyFile key, List<Member> members)
    {
        // The key knows only the first monitor.
        List<string> mons = [.. key.Mons];
        foreach (Member member in members.FindAll(member => member.Survey.Cluster == key.Cluster.ToString()))
        {
            mons.InsertRange(0, member.Survey.Mons.FindAll(mon => !mons.Contains(mon)));
        }
        KeyPlaces places = new KeyPlaces { Mons = mons }.With(new FoundKey(key, founding.KeyPath, IsNamed: true));
        return new ClusterCalls(
            () => new FastblockConfig { Cluster = new ClusterConfig { Mons = mons, KeyPlaces = places } }, Doing,
            wishes.Timeout, HostSetup.Patience);
    }

    private ClusterMap FirstMap(KeyFile key, List<Member> members)
    {
        try { return ClusterOf(key, members).Map(); }
        catch (OperatorException silence) when (silence.Code is ExitCode.NoConnection or ExitCode.Timeout)
        {
            throw new OperatorException(silence.Code, $"{Doing}: cluster {key.Cluster} was founded earlier, and does "
                + $"not answer: {silence.Message}. Start its monitors, and check the firewall. Only if it has ended "
                + $"for good, move {founding.Folder} away");
        }
    }

    private static void Confirm()
    {
        Console.Error.Write("Go on? [y/N] ");
        Console.Error.Flush();
        string answer = ThisHost.ReadLine();
        if (Console.IsInputRedirected) { Console.Error.WriteLine(); }
        if (answer.ToUpperInvariant() is "Y" or "YES") { return; }
        throw new OperatorException(ExitCode.Failed, $"{Doing}: nothing was set up; --yes goes on without asking");
    }

    /// <summary>Only a token lets a host add a monitor, so members get one, too, while monitors are lacking.</summary>
    private void Join(ClusterCalls cluster, Member member, SetupPlan plan)
    {
        bool needsToken = !member.Survey.HasJoined || HostClients.LacksMonitors(cluster.Map().Cluster!);
        string line = Machine.Line(["fastblock", "join", .. plan.OptionsOf(member)]);
        _ = member.Machine.Step("'fastblock join'", needsToken ? $"{line} -" : line,
            needsToken ? Encoding.UTF8.GetBytes($"{JoinToken.Make(cluster, files, "")}\n") : null);
    }

    private void Prepare(Machine node)
    {
        string left = node.Step("the start of the map service", "fastblock proxmox prepare");
        if (left.Length > 0) { _warnings.Add($"on {node.Name}, {left}"); }
    }

    private void AddPool(ClusterCalls cluster, string pool, int replicas) =>
        Ensure(() => cluster.Map().TryGetPool(pool, out _), "'fastblock pool create'", ["fastblock", "pool", "create",
            pool, "--replicas", $"{replicas}", "--key", founding.KeyPath, .. wishes.TimeoutWords]);

    private void AddStorage(ClusterCalls cluster, PveStorage storage)
    {
        ClusterMap map = cluster.Read(session => session.MapAsync());
        if (pve.Storages().Contains(storage)) { return; }
        string[] add = ["pvesm", "add", storage.Type, storage.Name, "--pool", storage.Pool,
            "--content", "images,rootdir"];
        _ = map.TryGetPool(storage.Pool, out PoolInfo? pool);
        foreach (ImageInfo image in map.Images)
        {
            if (image.Pool != pool?.Id || !image.IsNamed || image.Name.Split('-')[0] is not ("vm" or "base"))
            {
                continue;
            }
            throw new OperatorException(ExitCode.WrongState, $"{Doing}: {storage.Pool}/{image.Name} may belong to "
                + "another Proxmox cluster, and removing a guest here could delete it. Choose another --pool. If the "
                + $"disks are this cluster's, run '{Machine.Line(add)}'");
        }
        Ensure(() => pve.Storages().Contains(storage), "'pvesm add'", add);
    }

    /// <summary>Runs a command on this node, unless its result is there.</summary>
    private void Ensure(Func<bool> isDone, string what, string[] command)
    {
        if (isDone()) { return; }
        try { _ = pve.Self.Step(what, Machine.Line(command)); }
        catch (OperatorException)
        {
            if (!isDone()) { throw; }
            ClusterCalls.Tell("another setup has done that meanwhile");
        }
    }

    /// <summary>Has a node use the storage through the plug-in. The operator may have disabled it there.</summary>
    private static bool IsActive(Machine node, PveStorage storage)
    {
        string line = Machine.Line("pvesm", "status", "--storage", storage.Name);
        foreach (string row in node.Run($"'{line}'", line).Output.Split('\n'))
        {
            if (row.Split(' ', StringSplitOptions.RemoveEmptyEntries)
                is [_, PveStorage.OwnType, ("active" or "disabled") and string state, ..])
            {
                return state == "active";
            }
        }
        throw new OperatorException(ExitCode.Failed, $"{Doing}: the storage '{storage.Name}' is not active on "
            + $"{node.Name}: see '{line}' there. Only the .deb has the plug-in");
    }

    private void Report(bool asJson, KeyFile key, PveStorage storage, List<Machine> active)
    {
        List<string> nodes = active.ConvertAll(node => node.Name);
        _warnings.AddRange(pve.Offline.ConvertAll(node => $"{node} is offline, and was left out"));
        CommandOutput.PrintObject(asJson, json =>
        {
            json.WriteString("cluster", key.Cluster);
            json.WriteString("storage", storage.Name);
            json.WriteString("pool", storage.Pool);
            CommandOutput.WriteStrings(json, "nodes", nodes);
            json.WriteString("admin_key", founding.KeyPath);
            CommandOutput.WriteStrings(json, "warnings", _warnings);
        }, $"The storage '{storage.Name}' is active on {(nodes.Count > 0 ? string.Join(", ", nodes) : "no node")}.\n"
            + $"Commands that change the cluster need --key {founding.KeyPath}. Keep a copy in a safe place."
            + string.Concat(_warnings.ConvertAll(warning => $"\nWarning: {warning}.")));
    }
}
