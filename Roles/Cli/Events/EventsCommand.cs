using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Globalization;
using System.IO;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Events;

/// <summary><c>fastblock events</c>: prints the cluster's event log (docs/operate/events.md).</summary>
internal static class EventsCommand
{
    private const int DefaultCount = 50;

    /// <summary>Time between two questions for new events, and the wait for each answer.</summary>
    private const long FollowNanos = Units.NanosPerSecond, AnswerNanos = 5 * Units.NanosPerSecond;

    private static readonly string[] TimeFormats =
    [
        "yyyy-MM-dd", "yyyy-MM-dd HH:mm", "yyyy-MM-dd HH:mm:ss", "yyyy-MM-dd HH:mm:ss 'UTC'", "yyyy-MM-dd'T'HH:mm:ssK",
    ];

    public static Command Create()
    {
        Option<bool> follow = new("--follow", "-f")
        {
            Description = "Also print new events, until Ctrl-C. With --json, each is an object on one line.",
        };
        Option<string?> since = new("--since")
        {
            Description = "Only events of the last 90s, 10m, 2h or 7d, or from a time in UTC: 2025-03-01 17:05.",
            HelpName = "TIME",
        };
        Option<int?> count = new("--count", "-n")
        {
            Description = $"Only the newest N events. Without it: {DefaultCount}, or all with --since.",
            HelpName = "N",
        };
        ManualCommand events = new("events", "Show what has happened in the cluster, when, and at whose command.",
            "fastblock events", "fastblock events --since 2h", "fastblock events --follow --json");
        foreach (Option option in (Option[])[follow, since, count]) { events.Options.Add(option); }
        return events.Does(parsed =>
        {
            string? from = parsed.GetValue(since);
            long sinceMillis = from is null ? 0 : ParseSince(from, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
            int most = parsed.GetValue(count) ?? (from is null ? DefaultCount : int.MaxValue);
            if (most < 0) { throw new OperatorException(ExitCode.Usage, $"--count {most}: must be 0 or more"); }
            return ClusterSession.Run(parsed, session => RunAsync(session, sinceMillis, most, parsed.GetValue(follow)));
        });
    }

    /// <returns>Milliseconds since 1970.</returns>
    internal static long ParseSince(string text, long nowMillis)
    {
        if (DurationText.TryParse(text, out long millis) && !char.IsDigit(text[^1])) { return nowMillis - millis; }
        return DateTimeOffset.TryParseExact(text, TimeFormats, CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal, out DateTimeOffset time) ? time.ToUnixTimeMilliseconds()
            : throw new OperatorException(ExitCode.Usage,
                $"--since '{text}': write an age such as 90s, 10m, 2h or 7d, or a time such as '2025-03-01 17:05'");
    }

    internal static string LineOf(EventRecord one) =>
        $"{WallTime.Format(one.AtMs)}  {LevelOf(one).ToUpperInvariant(),-5} {one.Code,-17} {one.Text}"
        + (one.By.Length > 0 ? $" (by {one.By})" : "")
        + (one.LeftOut > 0 ? $" (after {one.LeftOut} changes that were left out)" : "");

    private static string LevelOf(EventRecord one) =>
        one.Level is HealthLevel.HealthOk ? "info" : one.Level is HealthLevel.HealthWarn ? "warn" : "error";

    private static async ReactorTask<ExitCode> RunAsync(ClusterSession session, long sinceMillis, int most,
        bool follows)
    {
        List<EventRecord> events = [];
        EventsRequest request = new() { SinceMs = sinceMillis };
        ControlReply reply = await FetchAsync(session, request, most, events, session.LeftNanos);
        ClusterSession.Require(reply, "events");
        if (!follows)
        {
            CommandOutput.Print(session.Json, json =>
            {
                json.WriteStartArray();
                foreach (EventRecord one in events) { WriteJson(json, one); }
                json.WriteEndArray();
            }, output => WriteText(output, events));
            return ExitCode.Ok;
        }
        for (bool hadAnswer = true; StandardStreams.IsOutputRead();)
        {
            bool hasAnswer = reply.EventsResult is not null;
            if (hasAnswer)
            {
                request.After = reply.EventsResult!.Newest;
                if (!session.Json) { WriteText(Console.Out, events); }
                else { events.ForEach(one => CommandOutput.PrintJsonLine(json => WriteJson(json, one))); }
                Console.Out.Flush();
            }
            else if (reply.Status is ControlStatus.StatusPermission) { ClusterSession.Require(reply, "events"); }
            else if (hadAnswer) { Console.Error.WriteLine($"fastblock: events: {reply.Text}; still trying"); }
            hadAnswer = hasAnswer;
            events.Clear();
            await session.Reactor.Delay(FollowNanos);
            reply = await FetchAsync(session, request, int.MaxValue, events, AnswerNanos);
        }
        return ExitCode.Ok;
    }

    /// <summary>Fetches the newest events page by page, and puts them into a list, the oldest first.</summary>
    /// <returns>The first answer, or the first refusal.</returns>
    private static async ReactorTask<ControlReply> FetchAsync(ClusterSession session, EventsRequest wanted, int most,
        List<EventRecord> events, long timeoutNanos)
    {
        ControlReply? first = null;
        ControlReply last = await session.Calls.Within(timeoutNanos).PagesAsync(Page(wanted.Before), reply =>
        {
            if (reply.EventsResult is not { } result) { return null; }
            first ??= reply;
            if (most > 0) { events.AddRange(result.Events); }
            return result.More && events.Count < most && result.Events.Count > 0 ? Page(events[^1].Number) : null;
        });
        if (last.EventsResult is null) { return last; }
        events.Reverse();
        return first!;

        ControlRequest Page(ulong before) =>
            new() { Events = new(wanted) { Before = before, Count = (uint)Math.Max(1, most - events.Count) } };
    }

    private static void WriteText(TextWriter output, List<EventRecord> events)
    {
        foreach (EventRecord one in events) { output.WriteLine(LineOf(one)); }
    }

    private static void WriteJson(Utf8JsonWriter json, EventRecord one)
    {
        json.WriteStartObject();
        json.WriteNumber("number", one.Number);
        json.WriteNumber("time_ms", one.AtMs);
        json.WriteString("level", LevelOf(one));
        json.WriteString("code", one.Code);
        json.WriteString("text", one.Text);
        json.WriteString("by", one.By);
        json.WriteNumber("left_out", one.LeftOut);
        json.WriteEndObject();
    }
}
