using System.CommandLine;
using System.Text.Json;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Backups;

/// <summary><c>fastblock repo ...</c>: the places that hold backups.</summary>
internal static class RepoCommand
{
    public static Command Create() =>
        new ManualCommand("repo", "Manage repositories: the folders and S3 buckets that hold backups.")
        {
            RepoAddCommand.Create(), CreateList(), RepoRotateCommand.Create(), CreateRemove(),
        };

    public static void WriteFields(Utf8JsonWriter json, RepoRecord repo)
    {
        json.WriteString("repo", repo.Name);
        json.WriteString("location", repo.Location);
        json.WriteBoolean("encrypted", repo.Encrypted);
        json.WriteString("host", repo.Host);
    }

    private static ManualCommand CreateList()
    {
        ManualCommand list = new("ls", "List the cluster's repositories.", "fastblock repo ls");
        list.Aliases.Add("list");
        return list.Does(parsed => ClusterSession.Run(parsed, async session =>
        {
            BackupSetupResult setup = await BackupQueries.SetupAsync(session);
            CommandOutput.PrintList(session.Json, setup.Repos, (json, one) =>
            {
                WriteFields(json, one.Record);
                json.WriteNumber("series", one.Series);
                json.WriteNumber("stored_bytes", one.StoredBytes);
                json.WriteString("trouble", TroubleOf(setup, one) ?? "");
            }, new TextTable("REPO", "LOCATION", "ENCRYPTED", "HOST", ">SERIES", ">STORED", "STATE"), one =>
            [
                one.Record.Name, one.Record.Location, one.Record.Encrypted ? "yes" : "no",
                one.Record.Host.Length > 0 ? one.Record.Host : RepoAddCommand.AnyHost, $"{one.Series}",
                SizeText.Format(one.StoredBytes), TroubleOf(setup, one) ?? "ok",
            ]);
            return ExitCode.Ok;
        }));
    }

    private static string? TroubleOf(BackupSetupResult setup, RepoStatus repo) =>
        BackupQueries.WhyStalled(setup, repo) ?? (repo.SiteTrouble.Length > 0 ? repo.SiteTrouble : null);

    private static ManualCommand CreateRemove()
    {
        Argument<string> repo = CopyOptions.Named("REPO", "The repository's name.");
        ManualCommand remove = new("rm", "Let the cluster forget a repository and its key. The backups stay, and only "
            + "the repository file opens them.", "fastblock repo rm nas") { repo };
        return remove.Does(parsed => ClusterSession.Run(parsed, async session =>
        {
            string name = ImageSpec.ParseName(parsed.GetRequiredValue(repo), "repository");
            _ = await session.AskAsync(new() { RepoRemove = new() { Name = name } },
                $"repository '{name}' was not removed");
            CommandOutput.PrintObject(session.Json, json => json.WriteString("removed", name),
                $"repository '{name}' removed: its backups stay, so keep its repository file");
            return ExitCode.Ok;
        }));
    }
}
