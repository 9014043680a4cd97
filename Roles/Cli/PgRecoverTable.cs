using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text.Json;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Cli;

/// <summary>Prints what is left of PGs, and the plan for each.</summary>
internal static class PgRecoverTable
{
    public static void Write(List<PgRecoverPlan> plans, TextWriter output)
    {
        if (plans.Count == 0) { return; }
        TextTable table = new("PG", "OSD", "ROLE", "STATE", "REPLICA", ">LAST (TERM)", ">COMMIT", ">APPLIED",
            ">VOTES AS", ">OBJECTS", ">USED", ">NO LEADER FOR");
        foreach (PgRecoverPlan plan in plans)
        {
            foreach (PgRecoverMember member in plan.Members.OrderBy(one => one.Osd)) { AddRow(table, plan, member); }
        }
        table.WriteTo(output);
        foreach (PgRecoverPlan plan in plans) { output.WriteLine($"pg {plan.Pg}: {Sentence(plan)}"); }
        output.Flush();
    }

    public static void WriteOutcome(List<PgRecoverPlan> plans, TextWriter output)
    {
        if (plans.Count == 0) { output.WriteLine("no PG is without a majority or a leader: nothing to recover"); }
        foreach (PgRecoverPlan plan in plans)
        {
            if (plan.Outcome is not null) { output.WriteLine($"pg {plan.Pg}: {Sentence(plan)}"); }
        }
    }

    public static void WriteJson(Utf8JsonWriter json, List<PgRecoverPlan> plans)
    {
        json.WriteStartArray();
        foreach (PgRecoverPlan plan in plans)
        {
            json.WriteStartObject();
            json.WriteString("pg", plan.Pg.ToString());
            if (plan.From is { } from) { json.WriteNumber("from", from); } else { json.WriteNull("from"); }
            if (plan.IsUnknown) { json.WriteNull("done"); } else { json.WriteBoolean("done", plan.IsDone); }
            json.WriteBoolean("under_way", plan.IsUnderWay);
            json.WriteString("refusal", plan.Refusal);
            json.WriteBoolean("damaged", plan.IsDamaged);
            json.WriteBoolean("discard", plan.Discards);
            json.WriteNumber("lost_since_ms", plan.LostSinceMillis);
            json.WriteStartArray("members");
            foreach (PgRecoverMember member in plan.Members) { WriteMember(json, plan, member); }
            json.WriteEndArray();
            json.WriteEndObject();
        }
        json.WriteEndArray();
    }

    private static string Sentence(PgRecoverPlan plan)
    {
        if (plan.Refusal.Length > 0) { return plan.Refusal; }
        if (plan.IsUnderWay) { return "is under way already"; }
        if (plan.Discards)
        {
            return $"{(plan.IsDone ? "gives" : "would give")} up what only {plan.DivergedOn} has";
        }
        string verb = plan.IsDone ? "continues" : "would continue";
        string lost = plan.LostSinceMillis == 0 ? ""
            : $", which may lack all writes since {WallTime.Format(plan.LostSinceMillis)}";
        if (plan is { From: { } from, IsDamaged: true })
        {
            return $"{verb} from the DAMAGED replica on osd.{from}{lost}: {LossText(plan.Replicas[from])}";
        }
        return plan.From is { } osd ? $"{verb} from osd.{osd}{lost}"
            : plan.IsDone ? "begins again, empty" : "NOTHING is left of it: it would begin again, EMPTY";
    }

    private static string LossText(PgReplicaResult replica)
    {
        string entries = replica.LostEntries == 1 ? "entry is" : "entries are";
        string missing = replica.LostEntries == 0 ? "any number of entries may be"
            : $"{Number(replica.LostEntries)} {entries} known to be";
        return $"{missing} missing in its log, and other data may be older than "
            + "what was acknowledged; what cannot be read is an I/O error until it is written again or trimmed";
    }

    private static void AddRow(TextTable table, PgRecoverPlan plan, PgRecoverMember member)
    {
        PgReplicaResult? replica = plan.Replicas.GetValueOrDefault(member.Osd);
        string floor = replica is null || replica.FloorIndex == 0 ? "-"
            : $"{Number(replica.FloorIndex)} ({Number(replica.FloorTerm)})";
        table.Add(plan.Pg.ToString(), $"osd.{member.Osd}", member.Voter ? "voter" : "learner", StateOf(member),
            ReplicaText(member, replica) + (member.Aside is PgAside.None ? "" : $", {AsideText(member)}"),
            replica is null ? "?" : $"{Number(replica.LastIndex)} ({Number(replica.LastTerm)})",
            replica is null ? "?" : Number(replica.Commit),
            replica is null ? "?" : Number(replica.Applied), floor, replica is null ? "?" : Number(replica.Objects),
            replica is null ? "?" : SizeText.Format(replica.UsedBytes),
            replica is null or { HasLeader: true } ? "-" : $"{Number((ulong)replica.LeaderlessMs / 1000)} s");
    }

    private static string StateOf(PgRecoverMember member) => member.GivenUp ? "given up" : member.Up ? "up"
        : string.Create(CultureInfo.InvariantCulture, $"silent for {member.SilentMs / 1000} s");

    private static string ReplicaText(PgRecoverMember member, PgReplicaResult? replica) => !member.HasReplica ? "none"
        : replica is null ? "no answer" : member.Whole && replica.Whole ? "whole"
        : replica.Damaged ? "damaged" : "incomplete";

    private static string AsideText(PgRecoverMember member) =>
        member.Aside is PgAside.Diverged ? "diverged" : member.Aside is PgAside.Restored ? "restored" : "";

    private static void WriteMember(Utf8JsonWriter json, PgRecoverPlan plan, PgRecoverMember member)
    {
        json.WriteStartObject();
        json.WriteNumber("osd", member.Osd);
        json.WriteBoolean("voter", member.Voter);
        json.WriteBoolean("given_up", member.GivenUp);
        json.WriteBoolean("up", member.Up);
        json.WriteNumber("silent_ms", member.SilentMs);
        json.WriteBoolean("has_replica", member.HasReplica);
        json.WriteBoolean("whole", member.Whole);
        json.WriteString("aside", AsideText(member));
        if (plan.Replicas.TryGetValue(member.Osd, out PgReplicaResult? replica))
        {
            json.WriteNumber("last_index", replica.LastIndex);
            json.WriteNumber("last_term", replica.LastTerm);
            json.WriteNumber("commit", replica.Commit);
            json.WriteNumber("applied", replica.Applied);
            json.WriteNumber("floor_index", replica.FloorIndex);
            json.WriteNumber("floor_term", replica.FloorTerm);
            json.WriteNumber("objects", replica.Objects);
            json.WriteNumber("used_bytes", replica.UsedBytes);
            json.WriteNumber("leaderless_ms", replica.LeaderlessMs);
            json.WriteBoolean("damaged", replica.Damaged);
            json.WriteNumber("lost_entries", replica.LostEntries);
        }
        json.WriteEndObject();
    }

    private static string Number(ulong number) => number.ToString(CultureInfo.InvariantCulture);
}
