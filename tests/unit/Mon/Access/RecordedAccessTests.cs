using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using System.Text.RegularExpressions;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Access;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Config;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Unit.Mon.Access;

/// <summary>Goal: no change gives or takes access unnoticed. Every kind of peer sends every request in every mode of
/// authentication, and the monitor's decisions about access must be those of a recorded file.</summary>
public sealed partial class RecordedAccessTests
{
    private const string Allowed = "yes";
    private const int Columns = 120;

    private const string Head = """
        # Who may send which request to a monitor. RecordedAccessTests writes this file with FASTBLOCK_REWRITE=1.
        # Each changed line gives or takes access, or changes a refusal: review it so.
        #
        # Requests with equal answers stand together. Each answer is followed by the peers that get it. "yes" means
        # that the request reaches its decision. A refusal has the status PERMISSION, unless it names another.
        # KEY is the peer's name. Three pieces of advice are shortened:
        #   <add RIGHT>  an administrator can allow it with 'fastblock auth rights KEY --add RIGHT'
        #   <tenant>     a tenant's key works only with the images and clones of its pool, alice
        #   <recover>    if the last such key is lost, run 'fastblock auth recover' on a machine with a monitor

        """;

    private static readonly string Recorded = RepositoryFiles.PathOf("tests/unit/Mon/Access/testdata/answers.txt");

    private static readonly (AuthMode Mode, string Suffix)[] Modes =
        [(AuthMode.AuthRequired, ""), (AuthMode.AuthOptional, "/optional"), (AuthMode.AuthOff, "/off")];

    private static readonly Peer[] Peers = [.. Modes.SelectMany(mode =>
        AccessWorld.Callers.Select(one => new Peer(one.Label + mode.Suffix, mode.Mode, one.Caller)))];

    /// <summary>Records that a command might write, with null for one that it deletes.</summary>
    private static readonly (string Label, string Key, IMessage? Value)[] Changes =
    [
        ("a change of alice/y", MapKeys.Image(new(22)), AccessWorld.Image(22, 2, "renamed")),
        ("a new image in alice", MapKeys.Image(new(23)), AccessWorld.Image(23, 2, "new")),
        ("the labels of alice/y", StoreKeys.Labels(22, 0), new LabelRecord()),
        ("the counter of images", StoreKeys.NextImage, new LabelRecord()),
        ("the list of withdrawals", StoreKeys.Withdrawals, new LabelRecord()),
        ("a series", BackupKeys.Series(9), new SeriesRecord { Id = 9 }),
        ("a change of vol/gold", MapKeys.Image(new(3)), AccessWorld.Image(3, 1, "renamed")),
        ("a move of vol/gold to alice", MapKeys.Image(new(3)), AccessWorld.Image(3, 2, "gold")),
        ("the removal of bob/z", MapKeys.Image(new(31)), null),
        ("the labels of vol/gold", StoreKeys.Labels(3, 0), new LabelRecord()),
        ("the turn to restart", StoreKeys.Turn, new LabelRecord()),
    ];

    private readonly Dictionary<(string, AuthMode), AccessWorld> _worlds = [];

    private sealed record Peer(string Label, AuthMode Mode, Caller Caller);

    /// <param name="Answers">One for each of <see cref="Peers"/>.</param>
    private sealed record Row(string Label, string[] Answers);

    [Fact]
    public void The_answers_are_the_recorded_ones() => GeneratedParts.CheckFile(Recorded, Record());

    [Theory]
    [InlineData(nameof(SabotageKind.TenantNamesFree))]
    [InlineData(nameof(SabotageKind.TenantLiftsLimits))]
    [InlineData(nameof(SabotageKind.TenantChangesForeign))]
    [InlineData(nameof(SabotageKind.SubsystemOwnerIgnored))]
    public void A_check_that_is_switched_off_is_noticed(string defect)
    {
        Sabotage.Use(Enum.Parse<SabotageKind>(defect));
        try { Assert.NotEqual(File.ReadAllText(Recorded), Record()); }
        finally { Sabotage.Use(SabotageKind.None); }
    }

    [Fact]
    public void The_dispatcher_returns_each_refusal_and_changes_nothing()
    {
        foreach ((_, string variant, ControlRequest request) in AccessCases.All())
        {
            foreach (Peer peer in Peers)
            {
                MonFixture mon = WorldOf(variant, peer);
                if (mon.Commands.Access.WhyNot(request, peer.Caller) is not { } refusal) { continue; }
                Assert.Equal(refusal, mon.Commands.Evaluate(request, peer.Caller, mon.Now, mon.WallMillis));
            }
        }
    }

    private static MonVerdict? WhyNotChange(MonFixture mon, string name, IMessage? value, Caller caller)
    {
        MonChanges changes = new(mon.Store);
        if (value is null) { changes.Delete(name); }
        else { changes.Put(name, value.ToByteArray()); }
        return mon.Commands.Access.Find(caller) switch
        {
            Rights rights => new TenantGuard(mon.Facts).WhyNot(changes, rights),
            MonVerdict refusal => refusal,
        };
    }

    private MonFixture WorldOf(string variant, Peer peer)
    {
        if (!_worlds.TryGetValue((variant, peer.Mode), out AccessWorld? world))
        {
            world = _worlds[(variant, peer.Mode)] = new AccessWorld(variant, peer.Mode);
        }
        return world.Mon;
    }

    private IEnumerable<Row> Ask()
    {
        foreach ((string label, string variant, ControlRequest request) in AccessCases.All())
        {
            yield return RowOf(label, variant,
                (mon, caller) => TextOf(mon.Commands.Access.WhyNot(request, caller), caller));
        }
        foreach ((string label, string name, IMessage? value) in Changes)
        {
            yield return RowOf($"a command that writes {label}", AccessWorld.Usual,
                (mon, caller) => TextOf(WhyNotChange(mon, name, value, caller), caller));
        }
        yield return RowOf("the view of the map, by its signature", AccessWorld.Usual,
            (mon, caller) => $"'{mon.Commands.Access.ViewOf(caller).Signature}'");
    }

    private Row RowOf(string label, string variant, Func<MonFixture, Caller, string> ask) =>
        new(label, Array.ConvertAll(Peers, peer => ask(WorldOf(variant, peer), peer.Caller)));

    private static string TextOf(MonVerdict? refusal, Caller caller)
    {
        if (refusal?.Reply is not { } reply) { return Allowed; }
        string text = caller.HasKey ? reply.Text.Replace(caller.Name, "KEY", StringComparison.Ordinal) : reply.Text;
        text = AdviceToAdd().Replace(text, "<add $1>")
            .Replace("a tenant's key works only with the images and clones of its pool, alice", "<tenant>",
                StringComparison.Ordinal)
            .Replace("if the last such key is lost, run 'fastblock auth recover' on a machine with a monitor",
                "<recover>", StringComparison.Ordinal);
        return reply is { Status: ControlStatus.StatusPermission, Code: 0 } ? text
            : $"{reply.Status} {reply.Code}: {text}";
    }

    [GeneratedRegex("an administrator can allow it with 'fastblock auth rights KEY --add (.*?)'(?=;|$)")]
    private static partial Regex AdviceToAdd();

    private string Record()
    {
        Row[] rows = [.. Ask()];
        StringBuilder text = new(Head);
        _ = text.Append("\nrequests that need a ticket\n");
        AppendWrapped(text, "   ", AccessCases.All().Where(one => Attempts.NeedTickets(one.Request))
            .Select(one => one.Label.Split(' ')[0]).Distinct().Order(StringComparer.Ordinal));
        List<int> shown = AppendPeers(text, rows);
        foreach (IGrouping<string, Row> equal in rows.GroupBy(row => string.Join('\n', row.Answers)))
        {
            _ = text.Append('\n');
            AppendWrapped(text, "*", equal.Select(row => $"{row.Label};"));
            AppendAnswers(text, equal.First(), shown);
        }
        return text.ToString();
    }

    /// <summary>Lists the peers that need no mention below: they get another peer's answers, or always the same
    /// refusal.</summary>
    /// <returns>The numbers of the other peers.</returns>
    private static List<int> AppendPeers(StringBuilder text, Row[] rows)
    {
        List<int> shown = [];
        _ = text.Append("\npeers with equal answers; keys are required unless a mode follows the name\n");
        foreach (IGrouping<string, int> equal in Enumerable.Range(0, Peers.Length)
            .GroupBy(peer => string.Join('\n', rows.Select(row => row.Answers[peer]))))
        {
            int first = equal.First();
            AppendWrapped(text, $"  {Peers[first].Label} =", equal.Skip(1).Select(peer => Peers[peer].Label));
            string answer = rows[0].Answers[first];
            // The last row has the views.
            if (answer != Allowed && rows[..^1].All(row => row.Answers[first] == answer))
            {
                _ = text.Append("    sees ").Append(rows[^1].Answers[first]).Append(", and always gets: ")
                    .Append(answer).Append('\n');
            }
            else { shown.Add(first); }
        }
        return shown;
    }

    private static void AppendAnswers(StringBuilder text, Row row, List<int> peers)
    {
        IGrouping<string, int>[] answers = [.. peers.GroupBy(peer => row.Answers[peer])];
        IGrouping<string, int> commonest = answers.MaxBy(answer => answer.Count())!;
        foreach (IGrouping<string, int> answer in answers.Where(answer => answer != commonest))
        {
            AppendWrapped(text, $"  {answer.Key} <-", answer.Select(peer => Peers[peer].Label));
        }
        AppendWrapped(text, $"  {commonest.Key} <-", [answers.Length == 1 ? "all" : "all others"]);
    }

    private static void AppendWrapped(StringBuilder text, string start, IEnumerable<string> words)
    {
        string line = start;
        foreach (string word in words)
        {
            if (line.Length + 1 + word.Length > Columns)
            {
                _ = text.Append(line).Append('\n');
                line = start is "*" ? start : "     ";
            }
            line += $" {word}";
        }
        _ = text.Append(line).Append('\n');
    }
}
