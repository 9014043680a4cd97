using System;
using System.Buffers;
using System.CommandLine;
using System.Globalization;
using System.IO;
using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Watch;

/// <summary>Asks the monitors again and again, and prints each answer. A terminal is drawn over, and keeps its modes:
/// any signal may end the process. Files and pipes get one answer after the other.</summary>
internal sealed class LiveView(string command, long intervalNanos)
{
    private const double DefaultSeconds = 2;
    private const int Output = 1;

    /// <summary>Time after which the old figures make way for the notice that the monitors are silent.</summary>
    private const long AnswerNanos = 3 * Units.NanosPerSecond;

    public static readonly Option<double?> Interval = new("--interval")
    {
        Description = "Seconds between two refreshes (default 2).",
        HelpName = "SECONDS",
    };

    /// <param name="advice">Says how to make the command live.</param>
    /// <returns>Null if the command is to print once.</returns>
    public static LiveView? Of(ParseResult parsed, string command, bool isLive, string advice)
    {
        double? seconds = parsed.GetValue(Interval);
        if (seconds is not (null or (>= 0.1 and <= 3600)))
        {
            throw new OperatorException(ExitCode.Usage, "--interval must be between 0.1 and 3600 seconds");
        }
        return isLive ? new LiveView(command, (long)((seconds ?? DefaultSeconds) * Units.NanosPerSecond))
            : seconds is null ? null
            : throw new OperatorException(ExitCode.Usage, $"--interval has no effect on a single answer: {advice}");
    }

    /// <summary>Runs until the output is closed. Only the first request, or a lost right, ends it with an
    /// error.</summary>
    /// <param name="request">Gets the number of lines that the answer may fill; 0 = any.</param>
    public async ReactorTask<ExitCode> RunAsync(ClusterSession session, Func<int, ControlRequest> request,
        Action<Utf8JsonWriter, ControlReply> json, Action<TextWriter, ControlReply> text)
    {
        long answeredMillis = 0;
        for (bool isFirst = true; ; isFirst = false)
        {
            bool isTerminal = Terminal.TryGetSize(Output, out int lines, out int columns);
            ControlReply reply = await session.Calls.Within(isFirst ? session.LeftNanos : AnswerNanos)
                .TryAsync(request(isTerminal ? Math.Max(1, lines - 3) : 0));
            if (isFirst || reply.Status is ControlStatus.StatusPermission) { ClusterSession.Require(reply, command); }
            long now = session.Reactor.Clock.WallMillis;
            bool isOk = reply.Status is ControlStatus.StatusOk;
            answeredMillis = isOk ? now : answeredMillis;
            string silence = $"no answer since {WallTime.Format(answeredMillis)}: {reply.Text}";
            string frame = "";
            if (!session.Json)
            {
                using StringWriter page = new(CultureInfo.InvariantCulture);
                page.WriteLine($"fastblock {command}, {WallTime.Format(now)}{(isTerminal ? " (Ctrl-C ends it)" : "")}");
                page.WriteLine();
                if (isOk) { text(page, reply); } else { page.WriteLine(silence); }
                frame = isTerminal ? Drawn(page.ToString(), lines, isOk ? columns : int.MaxValue) : $"{page}\n";
            }
            else if (isOk) { frame = JsonLine(writer => json(writer, reply)); }
            else { Console.Error.WriteLine($"fastblock: {command}: {silence}"); }
            byte[] bytes = Encoding.UTF8.GetBytes(frame);
            // Console ignores a closed pipe: 'fastblock top | head' would never end.
            if (StandardStreams.Write(Output, bytes, waits: true) < bytes.Length) { return ExitCode.Ok; }
            await session.Reactor.Delay(Math.Max(0, session.Reactor.Clock.NowNanos - session.Reactor.NowNanos)
                + intervalNanos);
        }
    }

    /// <summary>Returns the codes that draw a text over the screen, without flicker and without scrolling.</summary>
    internal static string Drawn(string text, int lines, int columns)
    {
        StringBuilder codes = new("\e[H");
        string[] all = text.TrimEnd('\n').Split('\n');
        for (int i = 0; i < Math.Min(all.Length, lines - 1); i++)
        {
            _ = codes.Append(all[i], 0, Math.Min(all[i].Length, columns - 1)).Append("\e[K\n");
        }
        return codes.Append("\e[J").ToString();
    }

    private static string JsonLine(Action<Utf8JsonWriter> write)
    {
        ArrayBufferWriter<byte> buffer = new();
        JsonWriterOptions options = new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };
        using (Utf8JsonWriter writer = new(buffer, options)) { write(writer); }
        return Encoding.UTF8.GetString(buffer.WrittenSpan) + "\n";
    }
}
