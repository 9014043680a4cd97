using System;
using System.CommandLine;
using System.IO;
using System.Threading;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Setup.Manual;

/// <summary><c>fastblock complete</c>: answers the scripts in Roles/Setup/files/completion.</summary>
internal static class CompleteCommand
{
    /// <summary>The line that lets the shell offer files.</summary>
    internal const string Files = "<files>";

    /// <summary>Time for the cluster's answer, unless the line has --timeout.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(300);

    public static Command Create()
    {
        Argument<string> line = new("LINE") { Description = "The command line up to the cursor." };
        ManualCommand complete = new("complete",
            "List the words that can end a command line, for the completion in bash, zsh and fish. Names from the "
                + "cluster are left out if it needs more than 0.3 s, or than --timeout in the line.",
            "fastblock complete \"fastblock image info vol/\"");
        complete.Arguments.Add(line);
        return complete.Does(parsed =>
        {
            Command root = parsed.RootCommandResult.Command;
            Completion completion = new(root, parsed.GetRequiredValue(line));
            string[] repo = completion.Repo is null ? [] : ["--repo", completion.Repo];
            completion.Find(withClients => TryAsk(
                root.Parse([.. completion.CommonWords, "backup", "ls", .. repo], CommandRun.Parser), completion,
                withClients));
            CommandOutput.Print(parsed.GetValue(CommonOptions.Json), writer =>
            {
                writer.WriteStartObject();
                writer.WriteBoolean("files", completion.TakesFiles);
                writer.WriteStartArray("words");
                foreach ((string word, _) in completion.Words) { writer.WriteStringValue(word); }
                writer.WriteEndArray();
                writer.WriteEndObject();
            }, output =>
            {
                if (completion.TakesFiles) { output.WriteLine(Files); }
                foreach ((string word, string about) in completion.Words)
                {
                    output.WriteLine(about.Length > 0 ? $"{word}\t{about}" : word);
                }
            });
            return ExitCode.Ok;
        });
    }

    /// <summary>Asks on a thread of its own: a name server or a key file may hang, and the terminal must not.</summary>
    private static ClusterNames? TryAsk(ParseResult parsed, Completion completion, bool withClients)
    {
        if (parsed.Errors.Count > 0) { return null; }
        double seconds = parsed.GetResult(CommonOptions.Timeout) is { Implicit: false }
            ? parsed.GetValue(CommonOptions.Timeout) : Patience.TotalSeconds;
        if (seconds is not (> 0 and <= 86_400)) { return null; }
        TimeSpan limit = TimeSpan.FromSeconds(seconds);
        ClusterNames? names = null;
        Thread asker = new(() =>
        {
            try
            {
                names = completion.BackupsOf is { } saved ? AskRepo(parsed, saved)
                    : AskCluster(parsed, completion, withClients, limit);
            }
            catch (Exception failure) when (failure is OperatorException or IOException or UnauthorizedAccessException)
            {
                names = null; // the command itself will say what is wrong
            }
        })
        { IsBackground = true };
        asker.Start();
        return asker.Join(limit) ? names : null;
    }

    private static ClusterNames? AskCluster(ParseResult parsed, Completion completion, bool withClients, TimeSpan limit)
    {
        ClusterNames? names = null;
        _ = ClusterSession.Run(CommonOptions.ConfigOf(parsed), json: false, limit, async session =>
        {
            names = new ClusterNames(await session.MapAsync(), []);
            await names.AskAsync(session.Snapshots, completion.WantsGroups, completion.SnapshotsOf);
            if (completion.WantsRepos) { await names.AskReposAsync(session.Calls); }
            if (!withClients) { return ExitCode.Ok; }
            ControlReply reply = await session.Calls.TryAsync(new ControlRequest { AuthList = new AuthListRequest() });
            foreach (AuthClient client in reply.AuthListResult?.Clients ?? []) { names.Clients.Add(client.Name); }
            return ExitCode.Ok;
        });
        return names;
    }

    private static ClusterNames AskRepo(ParseResult parsed, string saved)
    {
        ClusterNames names = new(new ClusterMap(), []);
        _ = RepoSession.Run(parsed, async (repo, _) =>
        {
            await names.AskBackupsAsync(repo, saved);
            return ExitCode.Ok;
        });
        return names;
    }
}
