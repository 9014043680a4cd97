using System.CommandLine;
using System.IO;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli;

/// <summary><c>fastblock mon recover</c>: gives monitors whose store is older than the cluster the newest map from the
/// OSDs (docs/design/monitors.md, "Stale stores").</summary>
internal static class MonRecoverCommand
{
    public static Command Create()
    {
        Option<bool> check = new("--check") { Description = "Only show what the store lacks." };
        Option<bool> force = new("--force")
        {
            Description = "Although other monitors are missing, or no OSD has a whole newer map: those are lost.",
        };
        Option<bool> withoutOsds = new("--without-osds")
        {
            Description = "Although most OSDs have not come: those are lost for good.",
        };
        Option<bool> withoutLast = new("--without-last-changes")
        {
            Description = "Although a newer map may exist: its changes are lost.",
        };
        Option<uint[]> keep = new("--keep-osd")
        {
            Description = "An OSD that you have added since the restore: it stays, with its replicas. May be repeated.",
            HelpName = "ID",
        };
        Option<uint[]> drop = new("--drop-osd")
        {
            Description = "An OSD that you had removed, or that is lost: it goes, with its replicas. May be repeated.",
            HelpName = "ID",
        };
        ManualCommand recover = new("recover",
            "Let monitors that were started on an old copy of their device take the newest map over from the OSDs, "
                + "and go on.",
            "fastblock mon recover --check", "fastblock mon recover");
        recover.Options.Add(check);
        recover.Options.Add(force);
        recover.Options.Add(withoutOsds);
        recover.Options.Add(withoutLast);
        recover.Options.Add(keep);
        recover.Options.Add(drop);
        return recover.Does(parsed => ClusterSession.Run(parsed, session => RunAsync(session, new MonRecoverRequest
        {
            CheckOnly = parsed.GetValue(check),
            Force = parsed.GetValue(force),
            WithoutOsds = parsed.GetValue(withoutOsds),
            WithoutLastChanges = parsed.GetValue(withoutLast),
            KeepOsds = { parsed.GetValue(keep) ?? [] },
            DropOsds = { parsed.GetValue(drop) ?? [] },
        })));
    }

    private static async ReactorTask<ExitCode> RunAsync(ClusterSession session, MonRecoverRequest wish)
    {
        if (wish.KeepOsds.Count > 0
            && await AskAsync(session, new(wish) { CheckOnly = true }) is { KnownEpoch: > 0, KeepsOsds: false })
        {
            throw new OperatorException(ExitCode.WrongState, "mon recover: the leading monitor is older than 0.4.0, "
                + "and would drop the OSDs of --keep-osd: restart the monitors with this version");
        }
        MonRecoverResult result = await AskAsync(session, wish);
        string[] kept = result.Done ? [.. wish.KeepOsds.Select(id => $"osd.{id}")] : [];
        CommandOutput.Print(session.Json, json => WriteJson(json, result, kept), output =>
        {
            WriteText(output, result);
            if (kept.Length > 0) { output.WriteLine($"kept from the old store: {string.Join(", ", kept)}"); }
        });
        return ExitCode.Ok;
    }

    private static async ReactorTask<MonRecoverResult> AskAsync(ClusterSession session, MonRecoverRequest wish) =>
        (await session.AskAsync(new ControlRequest { MonRecover = wish }, "mon recover")).MonRecoverResult;

    internal static void WriteText(TextWriter output, MonRecoverResult result)
    {
        if (result.KnownEpoch == 0)
        {
            output.WriteLine(
                $"nothing to do: no server has named a newer map than that of the monitors, epoch {result.Epoch}");
            return;
        }
        if (result.OsdEpoch == 0)
        {
            output.WriteLine(
                $"no OSD has a newer map than the monitors: images that were made since epoch {result.Epoch} are lost");
            output.WriteLine(result.Done ? "done: the monitors continue from their own map"
                : "nothing was done: without --check the monitors continue from their own map");
            return;
        }
        output.WriteLine(
            $"the monitors' store lacks the cluster's map of epoch {result.KnownEpoch}; "
                + $"osd.{result.Osd} has the map of epoch {result.OsdEpoch}");
        if (result.OsdEpoch < result.KnownEpoch)
        {
            output.WriteLine(
                "what changed between these two is lost: look for images and pools that were made, removed or "
                    + "resized last");
        }
        foreach (string line in result.Missing)
        {
            output.WriteLine($"  {(result.Done ? "was missing" : "missing")}: {line}");
        }
        foreach (string line in result.Gone) { output.WriteLine($"  removed since, or made on the old store: {line}"); }
        if (result.Gone.Count > 0) { output.WriteLine("  the recovery deletes the data of such images"); }
        foreach (string line in result.Losses) { output.WriteLine($"  INCOMPLETE: {line}"); }
        foreach (string line in result.Mixed) { output.WriteLine($"  MIXED DATA: {line}"); }
        foreach (string name in result.LostKeys)
        {
            output.WriteLine($"  lost for good: KEYS of image {name}; only its exported data key opens it");
        }
        output.WriteLine(result.Done ? "done: the monitors continue from that map"
            : "nothing was done: without --check they continue from that map");
    }

    private static void WriteJson(Utf8JsonWriter json, MonRecoverResult result, string[] kept)
    {
        json.WriteStartObject();
        json.WriteBoolean("behind", result.KnownEpoch > 0);
        json.WriteBoolean("done", result.Done);
        json.WriteNumber("epoch", result.Epoch);
        json.WriteNumber("known_epoch", result.KnownEpoch);
        json.WriteNumber("osd", result.Osd);
        json.WriteNumber("osd_epoch", result.OsdEpoch);
        json.WriteStartArray("missing");
        foreach (string line in result.Missing) { json.WriteStringValue(line); }
        json.WriteEndArray();
        json.WriteStartArray("removed_since");
        foreach (string line in result.Gone) { json.WriteStringValue(line); }
        json.WriteEndArray();
        CommandOutput.WriteStrings(json, "mixed", result.Mixed);
        CommandOutput.WriteStrings(json, "incomplete", result.Losses);
        CommandOutput.WriteStrings(json, "kept", kept);
        json.WriteStartArray("lost_keys");
        foreach (string name in result.LostKeys) { json.WriteStringValue(name); }
        json.WriteEndArray();
        json.WriteEndObject();
    }
}
