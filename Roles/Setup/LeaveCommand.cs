using System.Collections.Generic;
using System.CommandLine;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Setup;

/// <summary><c>fastblock leave</c>: takes this host out of its cluster.</summary>
internal static class LeaveCommand
{
    public static Command Create()
    {
        Option<bool> force = new("--force")
        {
            Description = "Only stop the servers and delete the configuration, for a cluster that is gone. The cluster "
                + "is not asked, and the disks keep their data.",
        };
        Option<bool> cancel = new("--cancel")
        {
            Description = "Stay in the cluster after a leave that has not finished: puts the OSDs in again.",
        };
        ManualCommand leave = new("leave",
            "Move this host's data to the others, and remove its OSDs, monitor, key and configuration. Waits as long "
                + "as that takes, unless --timeout is given.",
            "fastblock leave", "fastblock leave --yes --timeout 3600");
        foreach (Option option in (Option[])[ThisHost.YesOption, cancel, force, ThisHost.RootOption])
        {
            leave.Options.Add(option);
        }
        return leave.Does(parsed =>
        {
            bool stays = parsed.GetValue(cancel);
            if (stays && parsed.GetValue(force))
            {
                throw new OperatorException(ExitCode.Usage, "leave: give --cancel or --force, not both");
            }
            using ThisHost host = new(parsed, patience: null);
            string name = host.State.Exists ? host.State.Host : throw new OperatorException(ExitCode.NotFound,
                "leave: this host is in no cluster: it has left, or has not joined by 'fastblock init' or 'join'");
            HostRemoval removal = new(host);
            List<Server> osds = [];
            if (stays) { removal.Cancel(); }
            else if (parsed.GetValue(force))
            {
                host.Confirm($"{name} stops its servers and forgets its cluster, which is not told");
                removal.Forget(keepsStore: true);
            }
            else { osds = removal.Run(); }
            CommandOutput.Print(host.Json, json =>
            {
                json.WriteStartObject();
                json.WriteString("host", name);
                json.WriteBoolean("left", !stays);
                json.WriteStartArray("removed_osds");
                foreach (Server osd in osds) { json.WriteNumberValue(osd.Id!.Value); }
                json.WriteEndArray();
                json.WriteEndObject();
            }, output => output.WriteLine($"{name} {(stays ? "stays in" : "has left")} its cluster."));
            removal.Notes.ForEach(ClusterCalls.Tell);
            return ExitCode.Ok;
        });
    }
}
