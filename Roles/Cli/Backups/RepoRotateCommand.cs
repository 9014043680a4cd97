using System.CommandLine;
using System.IO;
using System.Linq;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Google.Protobuf;

namespace Fastblock.Roles.Cli.Backups;

/// <summary><c>fastblock repo rotate</c>. It writes the new repository file, then the key's marker, then the cluster's
/// record. So nothing is encrypted with a key that no file has, and a repetition takes the key from the file.</summary>
internal static class RepoRotateCommand
{
    public static Command Create()
    {
        Argument<string> repo = CopyOptions.Named("REPO", "The repository's name.");
        Option<string> file = new("--out")
        {
            Description = "The new repository file. It opens all backups, and the old one no later backup.",
            HelpName = "FILE",
            Required = true,
        };
        ManualCommand rotate = new("rotate", "Give a repository a new key, for all that is written from now on.",
            "fastblock repo rotate nas --out nas-2.repo") { repo, file };
        return rotate.Does(parsed =>
        {
            string name = ImageSpec.ParseName(parsed.GetRequiredValue(repo), "repository");
            string path = parsed.GetRequiredValue(file);
            return path is "" or "-" ? throw new OperatorException(ExitCode.Usage, "--out needs a file")
                : CopyRun.Run(parsed, run => RunAsync(run, name, path));
        });
    }

    private static async ReactorTask<ExitCode> RunAsync(CopyRun run, string name, string path)
    {
        await RepoAddCommand.RequireRightAsync(run, $"repository '{name}' keeps its key");
        RepoRecord record = BackupQueries.RepoOf(await BackupQueries.SetupAsync(run.Step()), name).Record;
        RepoAccess old = await RepoSession.AccessAsync(run.Step(), name);
        if (WhyNot(old, await run.Step().LayoutAsync()) is { } why)
        {
            throw new OperatorException(ExitCode.WrongState, $"repository '{name}' keeps its key: {why}");
        }
        RepoAccess? filed = await run.BlockAsync(() => ReadEarlier(path, old));
        RepoAccess access = WithNewKey(old, filed?.Key);
        _ = await RepoSession.UseAsync(run.Reactor, access, async repo =>
        {
            await RepoIdentity.RequireAsync(repo, writes: true);
            if (filed is null) { await run.BlockAsync(() => SecretPlace.WriteSecret(path, RepoFile.TextOf(access))); }
            else { await run.BlockAsync(() => DurableFile.SyncFolderOf(path)); }
            run.Aftermath = $"keep {path}, and repeat the command";
            await RepoIdentity.MarkKeyAsync(repo);
            return true;
        });
        _ = await run.Calls.AskAsync(new() { RepoAdd = new() { Repo = record, Access = access } },
            "the workers did not get the new key");
        run.Aftermath = "";
        CommandOutput.PrintObject(run.Json, json =>
        {
            RepoCommand.WriteFields(json, record);
            json.WriteString("file", path);
        }, $"repository '{name}' has a new key\n"
            + $"keep a copy of {path} outside the cluster: the old file opens no later backup\n"
            + $"other clusters that use it need 'fastblock repo add {name} --from {ShellText.Quote(path)}'");
        return ExitCode.Ok;
    }

    private static string? WhyNot(RepoAccess access, ClusterMap map)
    {
        if (access.Key.IsEmpty) { return "it is not encrypted"; }
        if (!map.Cluster!.HasOwnLevel) { return "the cluster's upgrade is not complete"; }
        return access.FormerKeys.Count < RepoKeys.MaxFormer ? null
            : $"it has had {RepoKeys.MaxFormer} keys, which is the limit";
    }

    /// <param name="key">Null = a random one.</param>
    private static RepoAccess WithNewKey(RepoAccess old, ByteString? key)
    {
        byte[] drawn = new byte[RepoFile.KeyBytes];
        KernelSecrets.Instance.Fill(drawn);
        return new RepoAccess(old) { Key = key ?? ByteString.CopyFrom(drawn), FormerKeys = { old.Key } };
    }

    /// <returns>The file of an earlier run; null if there is no file.</returns>
    private static RepoAccess? ReadEarlier(string path, RepoAccess old)
    {
        RepoAddCommand.RequireApart(path, old);
        if (!Path.Exists(path)) { return null; }
        OperatorException taken =
            new(ExitCode.Exists, $"{path} exists, and is not overwritten: give --out another file");
        // The owner of a foreign file would choose the new key.
        if (Libc.stat(path, out FileStatus status) != 0 || !status.IsRegularFile || status.Owner != Libc.geteuid())
        {
            throw taken;
        }
        RepoAccess filed;
        try { filed = RepoFile.Read(path); }
        catch (OperatorException error) when (error.Code is ExitCode.Usage) { throw taken; }
        bool isNext = filed.FormerKeys.SequenceEqual(RepoKeys.All(old));
        bool isDone = old.FormerKeys.Count > 0 && RepoKeys.All(filed).SequenceEqual(RepoKeys.All(old));
        if (filed.Uuid == old.Uuid && isDone)
        {
            throw new OperatorException(ExitCode.Exists,
                $"{path} has the present key, so its rotation is complete. For a further one, give --out another file");
        }
        return filed.Uuid == old.Uuid && isNext ? filed : throw taken;
    }
}
