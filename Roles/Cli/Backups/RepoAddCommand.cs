using System;
using System.CommandLine;
using System.IO;
using System.Linq;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Google.Protobuf;

namespace Fastblock.Roles.Cli.Backups;

/// <summary><c>fastblock repo add</c>. It writes the repository file, then the repository, then the cluster's record.
/// So no backup exists without a stored key, and a repetition takes the key from the file.</summary>
/// <param name="from">The file of an existing repository; null = none is given.</param>
internal sealed class RepoAddCommand(CopyRun run, string name, BackupSetupResult setup, string? from)
{
    public const string AnyHost = "any";

    private static readonly Argument<string?> Place = new("FOLDER")
    {
        Description = "A folder, or s3://BUCKET/PREFIX. An existing repository needs it only if it has moved.",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private static readonly Option<string?> From = new("--from")
    {
        Description = "Add or change the existing repository that this repository file opens.",
        HelpName = "FILE",
    };

    private static readonly Option<string?> Out = new("--out")
    {
        Description = "The repository file to write; for a new repository REPO.repo by default. No other is replaced.",
        HelpName = "FILE",
    };

    private static readonly Option<bool> Plain = new("--plain") { Description = "Do not encrypt the backups." };

    private static readonly Option<string?> Host = new("--host")
    {
        Description = "Only the worker on this host uses it. By default this host for a local disk, else 'any'.",
        HelpName = "HOST",
    };

    private readonly RepoRecord? _old = setup.Repos.FirstOrDefault(one => one.Record.Name == name)?.Record;
    private readonly string? _place = run.Parsed.GetValue(Place), _from = from;

    private bool IsNew => _place is not null && _from is null;

    private string? OutPath => run.Parsed.GetValue(Out) ?? (IsNew ? $"{name}.repo" : null);

    public static Command Create()
    {
        Argument<string> repo = CopyOptions.Named("REPO", "A name for the repository.");
        ManualCommand add = new("add", "Make a repository, add an existing one, or change its address or credentials.",
            "fastblock repo add nas /mnt/backup --out nas.repo",
            "fastblock repo add safe s3://bucket/site1 --endpoint https://s3.example.com --credentials s3.env",
            "fastblock repo add safe --from safe.repo",
            "fastblock repo add safe --credentials new.env --out safe.repo");
        return add.With([repo, Place], [Out, From, Plain, Host, .. RepoAddress.Options]).Does(parsed =>
        {
            string name = ImageSpec.ParseName(parsed.GetRequiredValue(repo), "repository");
            if (parsed.GetValue(Out) is "" or "-")
            {
                throw new OperatorException(ExitCode.Usage, "--out needs a file");
            }
            return CopyRun.Run(parsed, async run =>
            {
                await RequireRightAsync(run, $"repository '{name}' was not added");
                BackupSetupResult setup = await BackupQueries.SetupAsync(run.Step());
                RepoAddCommand command = new(run, name, setup, parsed.GetValue(From));
                command.Print(await command.RunAsync());
                return ExitCode.Ok;
            });
        });
    }

    /// <summary>Throws unless the key is an administrator's.</summary>
    public static async ReactorTask RequireRightAsync(CopyRun run, string refused)
    {
        // An empty request is called invalid only if this key may add repositories.
        ControlReply trial = await run.Calls.TryAsync(new() { RepoAdd = new() });
        if (trial.Status is not ControlStatus.StatusInvalid) { ClusterSession.Require(trial, refused); }
    }

    /// <summary>Throws if a repository file would lie in its repository.</summary>
    public static void RequireApart(string path, RepoAccess access)
    {
        if (access is { Folder.Length: > 0, Key.IsEmpty: false }
            && RepoFolder.IsIn(Path.GetFullPath(path), access.Folder))
        {
            throw new OperatorException(ExitCode.Usage,
                $"{path} would put the key beside the backups: give --out a file outside of {access.Folder}");
        }
    }

    public async ReactorTask<RepoRecord> RunAsync()
    {
        RepoAccess before = await FindAccessAsync();
        if (OutPath is null && _from is not null && before.Ca.Contains("PRIVATE KEY", StringComparison.Ordinal))
        {
            Notice.Tell($"{_from} has a private key among its certificates: add --out with that file to remove it");
        }
        before.Ca = CertificateText.Clean(before.Ca);
        RepoAccess access = await run.BlockAsync(() => RepoAddress.Apply(run.Parsed, _place, before));
        RepoAccess? filed = await run.BlockAsync(() => ReadOut(access));
        if (filed is not null && IsNew)
        {
            (access.Uuid, access.Key) = (filed.Uuid, filed.Key);
            access.FormerKeys.AddRange(filed.FormerKeys);
        }
        RequireOwnName(access);

        using IObjectStore store = ObjectStores.Open(run.Reactor, access);
        Repository repo = new(run.Reactor, store, access, new RepoOptions());
        bool makes = IsNew && _old is null; // a known one is never made again: its mount may be missing
        await (makes ? MakeAsync(repo, filed) : RepoIdentity.RequireAsync(repo, writes: true));
        await ProbeAsync(repo);
        if (!makes) { await run.BlockAsync(() => WriteOut(access, filed)); }

        RepoRecord record = new()
        {
            Name = name,
            Uuid = access.Uuid,
            Location = ObjectStores.LocationOf(access),
            Encrypted = !access.Key.IsEmpty,
            Host = await run.BlockAsync(() => ChooseHost(access)),
        };
        _ = await run.Calls.AskAsync(new() { RepoAdd = new() { Repo = record, Access = access } },
            $"repository '{name}' was not added");
        if (OutPath is null && !access.Equals(before))
        {
            Notice.Tell("the repository file has the old address or credentials: repeat the command with --out FILE");
        }
        Notice.Tell(BackupQueries.WhyNoWorker(setup, record));
        return record;
    }

    /// <summary>Draws the identity of a new repository, or reads that of an existing one.</summary>
    private async ReactorTask<RepoAccess> FindAccessAsync()
    {
        bool isPlain = run.Parsed.GetValue(Plain);
        if (IsNew)
        {
            byte[] key = new byte[RepoFile.KeyBytes];
            KernelSecrets.Instance.Fill(key);
            return new() { Uuid = UuidBytes.ToBytes(Guid.NewGuid()), Key = ByteString.CopyFrom(isPlain ? [] : key) };
        }
        if (_from is null && _old is null)
        {
            throw new OperatorException(ExitCode.Usage,
                "give a folder or s3://BUCKET/PREFIX for a new repository, or --from FILE for an existing one");
        }
        if (isPlain) { throw new OperatorException(ExitCode.Usage, "--plain is only for a new repository"); }
        return _from is not null ? await run.BlockAsync(() => RepoFile.Read(_from))
            : (await run.Calls.AskAsync(new() { RepoAccess = new() { Name = name } }, "repo add")).RepoAccess;
    }

    private void RequireOwnName(RepoAccess access)
    {
        if (setup.Repos.FirstOrDefault(one => (one.Record.Name == name) != (one.Record.Uuid == access.Uuid))
            is { } other)
        {
            throw new OperatorException(ExitCode.Exists, $"the cluster has repository '{other.Record.Name}' in "
                + $"{other.Record.Location} already: to change it, give that name, and --from with its file");
        }
    }

    /// <summary>Reads the file that is to be written, and throws unless it is of this repository.</summary>
    /// <returns>Null if there is none.</returns>
    private RepoAccess? ReadOut(RepoAccess access)
    {
        if (OutPath is not { } path) { return null; }
        RequireApart(path, access);
        if (!Path.Exists(path)) { return null; }
        OperatorException taken = new(ExitCode.Exists, $"{path} exists, and is not the file of this repository: "
            + "it is not overwritten; give --out another file");
        RepoAccess filed;
        if (Libc.stat(path, out FileStatus status) != 0 || !status.IsRegularFile) { throw taken; }
        if (IsNew && status.Owner != Libc.geteuid())
        {
            // Its owner would choose the key of the new repository.
            throw new OperatorException(ExitCode.Exists, $"{path} exists, and belongs to another user: give --out "
                + "another file, or add its repository with --from");
        }
        try { filed = RepoFile.Read(path); }
        catch (OperatorException error) when (error.Code is ExitCode.Usage) { throw taken; }
        return (IsNew ? PlaceOf(filed) == PlaceOf(access) : (filed.Uuid, filed.Key) == (access.Uuid, access.Key))
            ? filed : throw taken;

        static (string, string, bool) PlaceOf(RepoAccess one) =>
            (ObjectStores.LocationOf(one), one.Endpoint, one.Key.IsEmpty);
    }

    private void WriteOut(RepoAccess access, RepoAccess? filed)
    {
        if (OutPath is not { } path) { return; }
        if (filed is null) { SecretPlace.WriteSecret(path, RepoFile.TextOf(access)); }
        else if (filed.Equals(access)) { DurableFile.SyncFolderOf(path); }
        else
        {
            DurableFile.Write(path, $"{path}.{Guid.NewGuid():N}", RepoFile.TextOf(access),
                UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }
    }

    private async ReactorTask MakeAsync(Repository repo, RepoAccess? filed)
    {
        if (repo.Access.Folder.Length > 0) { await run.BlockAsync(() => RepoFolder.Make(repo.Access.Folder)); }
        await RepoIdentity.CreateAsync(repo, storeKey: () => run.BlockAsync(() => WriteOut(repo.Access, filed)));
        run.Aftermath = $"keep {OutPath}, and repeat the command";
    }

    /// <summary>Tries each operation. Reading is enough for a repository that no plan uses.</summary>
    private async ReactorTask ProbeAsync(Repository repo)
    {
        try
        {
            if (!await RepoIdentity.TryEachOperationAsync(repo))
            {
                Notice.Tell($"{repo.Store.Location} refuses deletions, so expired backups keep their space");
            }
            else if (repo.Store is S3Store { KeepsVersions: true })
            {
                Notice.Tell($"{repo.Store.Location} keeps old versions, so expired backups free their space only if "
                    + "a lifecycle rule deletes noncurrent versions");
            }
        }
        catch (StoreException error) when (error.Fault is StoreFault.Denied or StoreFault.Full && !IsNew
            && !setup.Plans.Any(plan => plan.Record.Repo == _old?.Id))
        {
            Notice.Tell($"the repository takes no writes, so it serves only restores and mirrors: {error.Message}");
        }
    }

    /// <returns>Empty if all workers may use the repository.</returns>
    private string ChooseHost(RepoAccess access)
    {
        string folder = access.Folder;
        if (folder.Length > 0)
        {
            Notice.Tell(RepoFolder.WhyClosed(folder));
            Notice.Tell(!RepoFolder.IsOnRoot(folder) ? null
                : $"{folder} is on the root file system, so the backups are lost with this host");
        }
        if (run.Parsed.GetValue(Host) is { } given) { return given == AnyHost ? "" : given; }
        if (_old?.Location == ObjectStores.LocationOf(access)) { return _old.Host; }
        if (folder.Length == 0 || !RepoFolder.IsLocal(folder)) { return ""; }
        string?[] names =
            [HostClients.HostOf(run.Step().Keys.Key?.File.Name ?? ""), HostName.Full, Environment.MachineName];
        string? own = Array.Find(names,
            host => setup.Workers.Any(one => one.Host.Equals(host, StringComparison.OrdinalIgnoreCase)));
        Notice.Tell(own is not null ? null : $"{folder} is on a local disk, and no worker of this host is known: if "
            + $"other hosts have workers, start one here, and run 'fastblock repo add {name} --host HOST'");
        return own ?? "";
    }

    private void Print(RepoRecord record) => CommandOutput.PrintObject(run.Json, json =>
    {
        RepoCommand.WriteFields(json, record);
        json.WriteString("file", OutPath);
        json.WriteBoolean("existed", _old is not null);
    }, $"repository '{name}' {(_old is null ? "added" : "updated")}: {record.Location}, "
        + $"{(record.Encrypted ? "" : "not ")}encrypted"
        + (record.Host.Length > 0 ? $", only for the worker on {record.Host}" : "")
        + (OutPath is null ? "" : $"\nkeep a copy of {OutPath} outside the cluster: a new cluster needs it"));
}
