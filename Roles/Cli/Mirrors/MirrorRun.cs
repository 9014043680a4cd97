using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Backups;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Mirrors;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Mirrors;

/// <summary>One run of a command about one mirrored volume.</summary>
internal sealed class MirrorRun(CopyRun run, ImageSpec spec)
{
    public CopyRun Copy => run;
    public ImageSpec Spec => spec;
    public string Name { get; } = spec.ToString();
    public ParseResult Parsed => run.Parsed;
    public ClusterMap Map => run.Calls.Mon.Map;
    public Guid Cluster => Map.Cluster!.Uuid;

    /// <summary>The series, if a command about a pool has chosen it; 0 = the name tells.</summary>
    public ulong Series { get; init; }

    /// <summary>Collects the results of a command about a pool; null = this run prints its own.</summary>
    public List<(string Text, Action<Utf8JsonWriter> Fields)>? Results { get; init; }

    /// <inheritdoc cref="CopyRun.Aftermath"/>
    public string Aftermath { get; set; } = "";

    public MirrorAdmin Admin { get; } = new(run.Calls, new MirrorImages(run.Calls, run.Links, run.Step().ImageOptions,
        ClientDescription.Of($"mirror {run.Parsed.CommandResult.Command.Name}"))
    { Copy = (source, write) => run.CopyAsync(source, write) });

    /// <summary>Lists the series that have the volume, also as a member of a group.</summary>
    public ReactorTask<List<SeriesStatus>> ListAsync() => BackupQueries.SeriesAsync(run.Step(), new() { Name = Name });

    /// <summary>Finds the volume's series. Of several it takes the mirrored one, and that of an image before that of a
    /// group.</summary>
    public async ReactorTask<SeriesStatus> FindAsync()
    {
        if (Series != 0) { return await Admin.FindAsync(Series); }
        List<SeriesStatus> all = await ListAsync();
        string? repo = Parsed.GetValue(MirrorOptions.Repo);
        all = all.FindAll(one => (repo ?? one.Repo) == one.Repo
            && (one.Record.Image == 0 || !Parsed.GetValue(MirrorOptions.Group)));
        all = Prefer(Prefer(all, one => one.Record.Role is not SeriesRole.Primary), MirrorList.IsMirrored);
        return Prefer(all.FindAll(one => one.Name == Name), one => one.Record.Image != 0) switch
        {
            [{ } only] => only,
            [] => throw new OperatorException(ExitCode.NotFound, all is [{ } group, ..] ? AdviceForMember(group)
                : $"there is no mirror '{Name}': 'fastblock mirror ls' lists them"),
            { } several => throw new OperatorException(ExitCode.Usage,
                $"'{Name}' is in the repositories {string.Join(", ", several.Select(one => one.Repo))}: give --repo"),
        };
    }

    /// <summary>Returns the items that meet a condition, or all if none does.</summary>
    public static List<T> Prefer<T>(List<T> all, Predicate<T> isBetter) =>
        all.Exists(isBetter) ? all.FindAll(isBetter) : all;

    /// <summary>Opens one of the cluster's repositories for some work.</summary>
    public async ReactorTask<T> WithRepoAsync<T>(string name, Func<Repository, ReactorTask<T>> work) =>
        await RepoSession.UseAsync(run.Reactor, await RepoSession.AccessAsync(run.Step(), name), work);

    /// <summary>Refuses a key that is no administrator's, before it fences anything.</summary>
    public static async ReactorTask RequireRightAsync(CopyRun run, string name)
    {
        ControlReply reply = await run.Calls.TryAsync(new() { MirrorChange = new() { CheckOnly = true } });
        if (reply.Status is not ControlStatus.StatusNotFound) { _ = MonCalls.Accepted(reply, $"mirror '{name}'"); }
    }

    /// <summary>Names the images that the end of a mirror has left unfinished, also in a warning.</summary>
    public async ReactorTask<List<string>> WarnOfUnfinishedAsync(IEnumerable<ulong> images)
    {
        ClusterMap map = await run.Step().MapAsync();
        List<string> names = [.. images.Where(id => map.TryGetImage(new(id), out ImageInfo? image)
            && image.Unfinished is not null).Select(id => map.FullName(new ImageId(id)))];
        foreach (string name in names)
        {
            Console.Error.WriteLine(
                $"fastblock: image '{name}' is unfinished: roll it back to a snapshot, or remove it");
        }
        return names;
    }

    /// <summary>Prints the result, whose JSON begins with the volume's name.</summary>
    public void Print(string text, Action<Utf8JsonWriter> fields)
    {
        if (Results is null) { CommandOutput.PrintObject(run.Json, WriteAll, text); }
        else { Results.Add((text, WriteAll)); }

        void WriteAll(Utf8JsonWriter json)
        {
            json.WriteString("name", Name);
            fields(json);
        }
    }

    public OperatorException WithAftermath(OperatorException error) => Aftermath.Length == 0 ? error
        : new OperatorException(error.Code, $"{error.Message}; {Aftermath}") { Reason = error.Reason };

    private string AdviceForMember(SeriesStatus group) => Map.TryGetImage(spec.Pool, spec.Image, out ImageInfo? image)
        && MirrorRules.FormerMember(group.Record, image.Id.Value) is not null
            ? $"'{Name}' has left the group '{group.Name}': 'fastblock mirror rm {Name}' frees it"
            : $"'{Name}' goes with its group: name '{group.Name}'";
}
