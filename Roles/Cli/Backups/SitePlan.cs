using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Backups;

/// <summary>What the restore of a pool or a site, or the switch of a site, will do, and what it cannot. A refused step
/// stops no other.</summary>
internal sealed class SitePlan(CopyRun run)
{
    /// <summary>Names of one kind that the text shows. JSON has all.</summary>
    private const int MaxNamed = 8;

    /// <summary>The kind of step that is always shown in full.</summary>
    public const string Privileged = "clients with rights to the whole cluster";

    private readonly List<(string Kind, string Name, Func<ReactorTask> Run)> _steps = [];

    /// <summary>What was not restored although it should be. The command then fails.</summary>
    public List<string> Failures { get; } = [];

    /// <summary>True if a setting is among the failures. Finished images would never get it.</summary>
    public bool LacksSettings { get; private set; }

    /// <summary>What the operator has to know or do.</summary>
    public List<string> Notes { get; } = [];

    /// <summary>Images that lived, and have no backup in this repository.</summary>
    public List<string> Unprotected { get; } = [];

    /// <summary>Images of a mirrored site that have no counterpart here.</summary>
    public List<string> LeftBehind { get; } = [];

    /// <summary>Images whose names are taken, as by an earlier run.</summary>
    public List<string> Kept { get; } = [];

    public bool IsEmpty => !Shown.Any();

    private IEnumerable<(string Kind, string Name)> Shown =>
        _steps.Where(step => step.Kind.Length > 0).Select(step => (step.Kind, step.Name)).Distinct();

    /// <param name="kind">In the plural. Steps run in the order in which they are added.</param>
    public void Add(string kind, string name, Func<ReactorTask> step) => _steps.Add((kind, name, step));

    /// <summary>Adds a step that is one request. It is made when its turn comes, since it may name new ids.</summary>
    public void Ask(string kind, string name, Func<ControlRequest> request) =>
        Add(kind, name, async () => _ = await run.Calls.AskAsync(request(), "refused"));

    /// <summary>Adds a step that only reads, and is not shown. Its failure ends the command.</summary>
    public void Refresh(Func<ReactorTask> step) => Add("", "", step);

    /// <summary>Notes a volume that is not restored.</summary>
    public void Fail(string text) => Failures.Add(text);

    public void FailSetting(string text)
    {
        Failures.Add(text);
        LacksSettings = true;
    }

    /// <summary>Refuses a command that could not ask.</summary>
    public static void RequireTerminal(ParseResult parsed)
    {
        if (parsed.GetValue(SiteRestore.Yes) || !Console.IsInputRedirected) { return; }
        throw new OperatorException(ExitCode.Usage,
            "there is no terminal to ask for a confirmation: nothing was done; --yes does it without asking");
    }

    /// <param name="outcome">What the failure says.</param>
    public void RequireSettings(string outcome)
    {
        if (!LacksSettings || run.Parsed.GetValue(SiteRestore.Partial)) { return; }
        throw new OperatorException(ExitCode.WrongState, $"{outcome}, since some settings cannot be restored: mend "
            + "what the lines above name, and repeat the command, or go on without them with --partial");
    }

    /// <param name="outcome">What a refusal says.</param>
    public async ReactorTask ConfirmAsync(string question, string outcome)
    {
        if (run.Parsed.GetValue(SiteRestore.Yes)) { return; }
        RequireTerminal(run.Parsed);
        Console.Error.Write($"{question} [y/N] ");
        string? answer = await run.BlockAsync(Console.ReadLine);
        if (answer?.Trim().ToUpperInvariant() is "Y" or "YES") { return; }
        throw new OperatorException(ExitCode.Failed, outcome);
    }

    public async ReactorTask RunAsync()
    {
        foreach ((string kind, string name, Func<ReactorTask> step) in _steps)
        {
            int failures = Failures.Count;
            await (kind.Length == 0 ? step() : TryAsync($"{kind}: {name}", step));
            LacksSettings |= Failures.Count > failures;
        }
    }

    /// <summary>Notes a refusal. Without an answer, the outcome is unknown, and the command has to be
    /// repeated.</summary>
    public async ReactorTask TryAsync(string subject, Func<ReactorTask> step)
    {
        try { await step(); }
        catch (OperatorException error) when (error.Code is not (ExitCode.Timeout or ExitCode.NoConnection))
        {
            Fail($"{subject}: {error.Message}");
        }
    }

    public void WriteText(TextWriter output)
    {
        foreach (IGrouping<string, string> kind in Shown.GroupBy(step => step.Kind, step => step.Name))
        {
            WriteNames(output, kind.Key, [.. kind]);
        }
        WriteNames(output, "images that exist, and stay as they are", Kept);
        WriteNames(output, "images without a backup in this repository", Unprotected);
        WriteNames(output, "images that were not promoted here", LeftBehind);
        Notes.ForEach(note => output.WriteLine($"  note: {note}"));
        Failures.ForEach(failure => output.WriteLine($"  cannot be restored: {failure}"));
    }

    public void WriteFields(Utf8JsonWriter json)
    {
        json.WriteStartArray("steps");
        foreach ((string kind, string name) in Shown)
        {
            json.WriteStartObject();
            json.WriteString("kind", kind);
            json.WriteString("name", name);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        CommandOutput.WriteStrings(json, "kept", Kept);
        CommandOutput.WriteStrings(json, "without_backup", Unprotected);
        CommandOutput.WriteStrings(json, "notes", Notes);
        CommandOutput.WriteStrings(json, "failures", Failures);
    }

    private static void WriteNames(TextWriter output, string kind, List<string> names)
    {
        if (names.Count == 0) { return; }
        int shown = kind == Privileged ? names.Count : Math.Min(names.Count, MaxNamed);
        string more = shown < names.Count ? $", and {names.Count - shown} more" : "";
        output.WriteLine($"  {kind}: {string.Join(", ", names.Take(shown))}{more}");
    }
}
