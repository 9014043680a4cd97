using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Cli.Access;

/// <summary><c>fastblock auth refresh</c>: writes the cluster's present monitors and authority into key files. The keys
/// themselves stay.</summary>
internal static class AuthRefreshCommand
{
    private static readonly Option<string?> NewCluster = new("--new-cluster")
    {
        Description = "Point the files to the cluster into which theirs was restored. That restore prints this value.",
        HelpName = "ID:AUTHORITY",
    };

    public static Command Create()
    {
        Argument<string[]> files = new("FILE") { Description = "Key files.", Arity = ArgumentArity.OneOrMore };
        ManualCommand refresh = new("refresh",
            "Write the present monitors into key files, and the cluster's authority if all monitors were lost.",
            "fastblock auth refresh /srv/safe/*.key", "fastblock auth refresh vm1.key --mon 10.0.0.4");
        refresh.Arguments.Add(files);
        refresh.Options.Add(NewCluster);
        return refresh.Does(parsed => parsed.GetValue(NewCluster) is { } cluster
            ? Move(parsed, parsed.GetRequiredValue(files), cluster) : Refresh(parsed, parsed.GetRequiredValue(files)));
    }

    /// <summary>Returns the command that points a key file of a lost cluster to this one; empty = it uses no keys.
    /// </summary>
    public static string MoveLineOf(ClusterInfo cluster) => cluster.Authority.IsNone ? ""
        : $"fastblock auth refresh FILE --mon {string.Join(',', MonsFile.MembersOf(cluster))} {NewCluster.Name} "
            + $"{cluster.Uuid}:{Convert.ToHexStringLower(cluster.Authority.ToBytes())}";

    /// <summary>Rewrites each file once the new cluster has let its key in.</summary>
    private static ExitCode Move(ParseResult parsed, string[] paths, string text)
    {
        (Guid uuid, PublicKey authority) = ParseCluster(text);
        FastblockConfig config = CommonOptions.ConfigOf(parsed);
        if (config.Cluster.KeyPlaces is not { Mons: not null } places)
        {
            throw new OperatorException(ExitCode.Usage, $"{NewCluster.Name} needs --mon, with the new monitors");
        }
        List<string> refused = [];
        foreach (string path in paths)
        {
            KeyFile key =
                KeyReader.Read(path, out _) with { Cluster = uuid, Authority = authority, Mons = places.Mons };
            KeyPlaces own = places.With(new FoundKey(key, path, IsNamed: true));
            try { Move(parsed, config with { Cluster = config.Cluster with { KeyPlaces = own } }, path, key); }
            catch (OperatorException error) when (error.Code is ExitCode.Permission) { refused.Add(error.Message); }
        }
        return refused.Count == 0 ? ExitCode.Ok : throw new OperatorException(ExitCode.Permission,
            $"{refused.Count} of the files stay as they are: {string.Join("; ", refused)}");
    }

    private static void Move(ParseResult parsed, FastblockConfig config, string path, KeyFile key) =>
        _ = ClusterSession.Run(config, parsed.GetValue(CommonOptions.Json), CommonOptions.TimeoutOf(parsed),
            async session =>
        {
            List<string> mons = MonsFile.MembersOf((await session.LayoutAsync()).Cluster!);
            Rewrite(path, key with { Mons = mons });
            CommandOutput.PrintObject(session.Json, json => CommandOutput.WriteStrings(json, "mons", mons),
                $"{path} names cluster {key.Cluster} at {string.Join(", ", mons)}");
            return ExitCode.Ok;
        });

    private static (Guid Uuid, PublicKey Authority) ParseCluster(string text) =>
        text.Trim().Split(':') is [string id, { Length: 2 * PublicKey.SizeBytes } digits]
        && Guid.TryParse(id, out Guid uuid)
        && digits.All(char.IsAsciiHexDigit) && PublicKey.TryRead(Convert.FromHexString(digits), out PublicKey authority)
            ? (uuid, authority) : throw new OperatorException(ExitCode.Usage,
                $"{NewCluster.Name} needs the whole text that 'fastblock backup restore --all' has printed");

    private static ExitCode Refresh(ParseResult parsed, string[] paths) =>
        ClusterSession.Run(ConfigOf(parsed, paths[0]),
            parsed.GetValue(CommonOptions.Json), CommonOptions.TimeoutOf(parsed), async session =>
        {
            ClusterInfo cluster = (await session.LayoutAsync()).Cluster!;
            List<(string Path, KeyFile Key)> keys = [];
            foreach (string path in paths)
            {
                KeyFile key = KeyReader.Read(path, out _);
                keys.Add(key.Cluster == cluster.Uuid ? (path, key) : throw new OperatorException(ExitCode.WrongState,
                    $"auth refresh: {path} is for cluster {key.Cluster}, not for {cluster.Uuid}: no file is changed"));
            }
            // Only monitors that have proved who they are may name the authority.
            bool isProved = session.Keys.Key is not null && !cluster.Authority.IsNone;
            List<string> mons = MonsFile.MembersOf(cluster);
            foreach ((string path, KeyFile key) in keys)
            {
                Rewrite(path, key with { Mons = mons, Authority = isProved ? cluster.Authority : key.Authority });
            }
            CommandOutput.Print(session.Json, json =>
            {
                json.WriteStartObject();
                json.WriteStartArray("mons");
                mons.ForEach(json.WriteStringValue);
                json.WriteEndArray();
                json.WriteEndObject();
            }, output => keys.ForEach(one => output.WriteLine($"{one.Path} names {string.Join(", ", mons)}")));
            return ExitCode.Ok;
        });

    /// <summary>A machine without any other key uses that of the first file.</summary>
    private static FastblockConfig ConfigOf(ParseResult parsed, string first)
    {
        FastblockConfig config = CommonOptions.ConfigOf(parsed);
        if (config.Cluster.KeyPlaces is not { Named: null, Keys.Count: 0 } places) { return config; }
        KeyPlaces own = new() { Named = first, Mons = places.Mons, AreMonsOfConfig = places.AreMonsOfConfig };
        return config with { Cluster = config.Cluster with { KeyPlaces = own } };
    }

    /// <summary>Replaces the file behind a name, with its owner and mode.</summary>
    private static void Rewrite(string name, KeyFile key)
    {
        string path = new FileInfo(name).ResolveLinkTarget(returnFinalTarget: true)?.FullName ?? name;
        string draft = $"{path}.{Environment.ProcessId}";
        if (Libc.stat(path, out FileStatus old) != 0 || !old.IsRegularFile)
        {
            throw new OperatorException(ExitCode.Usage, $"auth refresh: {name} is no file that can be replaced");
        }
        try
        {
            DurableFile.WriteDraft(draft, System.Text.Encoding.UTF8.GetBytes(KeyText.ToPem(key)),
                File.GetUnixFileMode(path));
            if (Libc.lchown(draft, old.Owner, old.Group) != 0)
            {
                throw OperatorException.FromErrno(Libc.LastErrno, $"auth refresh: {name} cannot keep its owner");
            }
            DurableFile.Rename(draft, path);
        }
        finally { _ = Libc.unlink(draft); }
    }
}
