using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup;

/// <summary><c>fastblock join</c> makes this host a part of a cluster, with a token of <c>fastblock token</c>.
/// </summary>
internal static class JoinCommand
{
    public static Command Create()
    {
        Argument<string?> token = new("TOKEN")
        {
            Description = "As 'init' or 'token' has printed it; - reads it from stdin. Without it, a new host asks for "
                + "it, which keeps it out of the process list.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        ManualCommand join = new("join",
            "Add this host to a cluster. It gets its key, configuration, OSDs, and a monitor while there are fewer "
                + "than three. Repeat it to add disks, or when the host has got another address.",
            "fastblock join", "fastblock join - --disks free --yes",
            "fastblock join --disks /dev/nvme3n1", "fastblock join --disks /dev/sdc,/dev/sdd --class archive");
        join.Arguments.Add(token);
        HostOptions.AddTo(join);
        return join.Does(parsed =>
        {
            HostOptions wishes = HostOptions.Of(parsed);
            string? text = parsed.GetValue(token);
            KeyFile? given = text is null ? null : JoinToken.Read(text == "-" ? ThisHost.ReadLine() : text);
            using ThisHost host = new(parsed, HostSetup.Patience);
            Run(host, wishes, given ?? AskForToken(host)).Print();
            return ExitCode.Ok;
        });
    }

    public static Command CreateToken()
    {
        Option<string?> replaces = new("--replace")
        {
            Description = "Make the token for a host of the cluster that has lost its key or its monitor. A lost key "
                + "ends when the token is used.",
            HelpName = "HOST",
        };
        Option<bool> noMonitor = new("--no-monitor")
        {
            Description = "The host may not run a monitor, and so never gets the cluster's secrets.",
        };
        ManualCommand token = new("token", "Print a token with which one host can join, within an hour.",
            "fastblock token", "fastblock token | ssh store2 fastblock join - --disks free --yes");
        token.Options.Add(replaces);
        token.Options.Add(noMonitor);
        token.Options.Add(ThisHost.RootOption);
        return token.Does(parsed =>
        {
            HostLayout files = ThisHost.FilesOf(parsed);
            if (!files.IsSystem && !File.Exists(files.Config))
            {
                throw new OperatorException(ExitCode.NotFound, $"token: {files.Config} does not exist");
            }
            ClusterCalls cluster = new(() => ThisHost.ConfigOf(parsed, files, null), "token",
                CommonOptions.TimeoutOf(parsed), null);
            string text = JoinToken.Make(cluster, files, parsed.GetValue(replaces) ?? "", parsed.GetValue(noMonitor));
            CommandOutput.Print(parsed.GetValue(CommonOptions.Json), json =>
            {
                json.WriteStartObject();
                json.WriteString("token", text);
                json.WriteEndObject();
            }, output => output.WriteLine(text));
            return ExitCode.Ok;
        });
    }

    /// <returns>Null if the host has a key already, or nobody is there to answer.</returns>
    private static KeyFile? AskForToken(ThisHost host)
    {
        bool hasKey = host.State.Exists && ThisHost.KeyIn(host.Files.HostKey) is not null;
        if (hasKey || Console.IsInputRedirected) { return null; }
        Console.Error.Write("Token, as 'fastblock init' or 'fastblock token' has printed it: ");
        Console.Error.Flush();
        return JoinToken.Read(ThisHost.ReadLine());
    }

    private static HostReport Run(ThisHost host, HostOptions wishes, KeyFile? token)
    {
        HostLayout files = host.Files;
        KeyFile? own = host.State.Exists ? ThisHost.KeyIn(files.HostKey) : null;
        bool isMember = own is not null && File.Exists(files.Config);
        KeyFile any = token ?? own ?? throw new OperatorException(ExitCode.Usage,
            "join: give a token. 'fastblock token' prints one, on a host with an administrator's key. "
                + "In a cluster that was built by hand or by vstart, 'fastblock osd mkfs' adds an OSD");
        if (isMember ? any.Cluster != own!.Cluster : host.State.IsFounder)
        {
            throw new OperatorException(ExitCode.WrongState,
                "join: this host belongs to another cluster: 'fastblock leave' takes it out of that one");
        }
        HostSetup setup = new(host, wishes);
        setup.Begin(any.Cluster, () => NetworkOf(wishes, any, isMember),
            $"{(isMember ? "is in" : "joins")} cluster {any.Cluster}");
        List<string> mons = [.. any.Mons];
        if (isMember)
        {
            // The monitor asks these addresses, too: all others may have moved.
            if (host.GivenMons is { } given)
            {
                MonsFile.Write(files.Mons,
                    [.. given, .. MonsFile.Read(files.Mons).FindAll(known => !given.Contains(known))]);
            }
            try
            {
                setup.StartMonitor();
            }
            catch (OperatorException)
            {
                // The cluster may have removed this monitor. Otherwise the next start of it reports the failure.
            }
            mons = token is null && MonsFile.Read(files.Mons) is { Count: > 0 } present ? present : mons;
        }
        mons = host.GivenMons ?? mons;
        KeyFile key = host.EnsureKey(any);
        ControlRequest request = setup.JoinRequest(key, setup.Propose(null));
        ControlReply reply = Redeem(host, token, key, mons, request, mayBeKnown: own is not null, out bool isDoubtful);
        bool isUnknown = own is null ? reply.Status is not (ControlStatus.StatusOk or ControlStatus.StatusTimeout)
            : reply.Status is ControlStatus.StatusPermission or ControlStatus.StatusExists;
        if (isUnknown && !isMember && !isDoubtful)
        {
            // The cluster does not know the key, so nothing is left of this attempt.
            HostLayout.Delete(files.HostKey);
            if (host.State.Worker is WorkerState.Offered) { HostLayout.Delete(files.WorkerKey); }
            host.State.Delete();
        }
        ClusterSession.Require(reply, "join");
        host.RenewKey(key);
        setup.Configure(reply.HostJoinResult.Settings, mons);
        ClusterCalls cluster = host.ClusterWith(key, files.HostKey, mons);
        cluster.Until("the monitors", async session =>
        {
            ControlRequest question = new() { ClusterFlags = new() { OnlyServers = true } };
            if ((await ClusterCalls.TryAsync(session, question)).Status is ControlStatus.StatusPermission)
            {
                return "they do not know the new key yet";
            }
            ClusterMap map = await cluster.MapAsync(session);
            Guid? store = ThisHost.LabelOf(host.Servers.DeviceOf(Server.Mon))?.Device;
            if (map.Cluster!.FindMon(mon => mon.Store == store) is { } moved && host.MonitorIn(map) != moved
                && host.Servers.Running().Contains(Server.Mon))
            {
                return $"they do not know the new address of mon.{moved.Id.Value} yet";
            }
            host.NoteMonitors(map);
            return null;
        });
        if (reply.HostJoinResult.MonAddress == host.State.MonAddress)
        {
            setup.AddMonitor(mayAdd: !reply.HostJoinResult.NoNewMonitor);
        }
        return setup.Finish(reply.HostJoinResult);
    }

    /// <summary>Uses the token. If the token is gone, this very host may have used it: then the cluster knows its key.
    /// </summary>
    /// <param name="mayBeKnown">True if an earlier run has made the key.</param>
    /// <param name="isDoubtful">True if the key was refused, but a monitor that is down may know it.</param>
    private static ControlReply Redeem(ThisHost host, KeyFile? token, KeyFile key, List<string> mons,
        ControlRequest request, bool mayBeKnown, out bool isDoubtful)
    {
        isDoubtful = false;
        if (token is not null)
        {
            ControlReply first = host.ClusterWith(token, "TOKEN", mons).TryKey(request.Clone(), out _);
            bool isOpen = first.Status is ControlStatus.StatusPermission or ControlStatus.StatusTimeout
                || (first.Status is ControlStatus.StatusNoConnection && mayBeKnown);
            if (!isOpen) { return first; }
        }
        ControlReply reply = host.ClusterWith(key, host.Files.HostKey, mons).TryKey(request, out isDoubtful);
        if (reply.Status is ControlStatus.StatusPermission)
        {
            reply.Text = token is null
                ? $"the cluster does not know this host's key {host.Files.HostKey}: give a token, that of 'fastblock "
                    + $"token --replace {host.State.Host}' if 'host ls' still lists it. 'fastblock leave --force' "
                    + "stops the servers of a host that was removed"
                : "the cluster does not take this token: it has been used, is older than an hour, or is for another "
                    + "cluster. 'fastblock token' prints a new one";
        }
        else if (reply.Status is ControlStatus.StatusNoConnection && token is not null)
        {
            reply.Status = ControlStatus.StatusTimeout; // the token may have been used: the key must stay
        }
        return reply;
    }

    private static HostNetwork NetworkOf(HostOptions wishes, KeyFile token, bool isMember)
    {
        if (wishes.Network is { } named) { return HostNetwork.Named(named, "--network", ListenPlace.Own()); }
        foreach (string mon in token.Mons)
        {
            if (NetAddress.TryParse(mon, 0, out NetAddress? address) && LocalRoute.SourceTo(address) is { } source
                && HostNetwork.Around(source, ListenPlace.Own()) is { } network)
            {
                return network;
            }
        }
        if (isMember) { return HostNetwork.Only(ListenPlace.Own()); } // it may have the only monitor itself
        throw new OperatorException(ExitCode.NoConnection,
            $"join: this host has no route to the monitors at {string.Join(", ", token.Mons)}");
    }
}
