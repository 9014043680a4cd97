using System.Collections.Generic;
using System.CommandLine;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Setup.Steps;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Setup;

/// <summary><c>fastblock restart</c>: restarts this host's servers without a failed I/O.</summary>
internal static class RestartCommand
{
    public static Command Create()
    {
        Option<bool> force = new("--force")
        {
            Description = "Ask the cluster nothing, and wait for nothing. I/O may pause.",
        };
        Option<bool> newMonitors = new("--new-monitors")
        {
            Description = "Start the OSDs with that option, this once: after all monitors were lost.",
        };
        ManualCommand restart = new("restart",
            "Restart this host's monitor, OSDs and front ends, one at a time, when the cluster can spare them. Hosts "
                + "take turns. Waits as long as that takes, unless --timeout is given.",
            "fastblock restart", "fastblock restart --timeout 600");
        restart.Options.Add(force);
        restart.Options.Add(newMonitors);
        restart.Options.Add(ThisHost.RootOption);
        return restart.Does(parsed =>
        {
            string name;
            List<string> names;
            List<uint> old;
            using (ThisHost host = new(parsed, patience: null))
            {
                if (parsed.GetValue(newMonitors)) { AllowNewMonitors(host); }
                RollingRestart rolling = new(host);
                name = rolling.Name;
                names = rolling.Run(parsed.GetValue(force)).ConvertAll(server => server.Name);
                old = parsed.GetValue(force) ? [] : OldDisks.Find(host.Servers);
            }
            foreach (uint id in old) { OldDisks.Remake(parsed, id); }
            CommandOutput.Print(parsed.GetValue(CommonOptions.Json), json =>
            {
                json.WriteStartObject();
                json.WriteString("host", name);
                json.WriteStartArray("restarted");
                names.ForEach(json.WriteStringValue);
                json.WriteEndArray();
                json.WriteEndObject();
            }, output => output.WriteLine(
                $"{name} has restarted {(names.Count > 0 ? string.Join(", ", names) : "its servers")}."));
            return ExitCode.Ok;
        });
    }

    private static void AllowNewMonitors(ThisHost host)
    {
        if (!host.State.Exists)
        {
            throw new OperatorException(ExitCode.WrongState,
                "restart: this host was set up by hand: give --new-monitors to each 'fastblock osd'");
        }
        host.Servers.Osds().ForEach(host.Servers.AllowNewMonitors);
        // What an earlier run has restarted needs the option, too.
        NoteFile notes = new(host.Files.Restart) { ["DONE"] = "" };
        if (!notes.IsEmpty) { notes.Save(); }
    }
}
