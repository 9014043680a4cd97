using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using System.Threading.Tasks;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Each command by each kind of key, on one cluster. The commands run in this process: hundreds of processes
/// would take too long.</summary>
[Collection(E2eCollection.Name)]
public sealed class CommandRightsTests
{
    private const string Known = "read write manage see add admin";
    private const string Strangers = "none unknown other";
    private const string Nobody = "";

    /// <summary>A command asks no cluster, or is a server that a test of its own covers.</summary>
    private const string Offline = "-";

    /// <summary>A command line by which nothing of lasting effect happens, and the keys that may run it. All others get
    /// exit code 8; or 3 if the line begins with "?", since it names something that the others cannot see. With
    /// "??" the thing may not exist, so 3 is a refusal only with advice.</summary>
    private static readonly (string Line, string Who)[] Rows =
    [
        ("status", "see admin"),
        ("health", "see admin"),
        ("events", "see admin"),
        ("df", Known),
        ("top --once", Known),
        ("top osds --once", "see admin"),
        ("mon ls", "see admin"),
        ("mon stat", "see admin"),
        ("mon rm 99", "admin"),
        ("mon recover", "admin"),
        ("mon add --device FOLDER/mon --address 127.0.0.1:1 --size 1M", "admin"),
        ("mon backup FOLDER/backup", "admin"),
        ("host ls", "see admin"),
        ("host rm nowhere", "see admin"), // who sees the hosts hears that there is no such one
        ("osd ls", Known),
        ("osd tree", Known),
        ("osd in 99", "admin"),
        ("osd out 99", "admin"),
        ("osd reweight 99 1", "admin"),
        ("osd move 99 --host x", "admin"),
        ("osd rm 99", "admin"),
        ("osd grow 0", "admin"),
        ("osd remake 0 --check", "admin"),
        ("osd clear-mark 99", "admin"),
        ("osd mkfs --device FOLDER/osd --size 300M", "add admin"),
        ("cluster set norebalance", "admin"),
        ("osd default-shards 1", "admin"),
        ("cluster unset norebalance", "admin"),
        ("pool create vol", "admin"),
        ("pool ls", Known),
        ("pool parts vol", "manage admin"),
        ("pool set vol --replicas 1 --check", "admin"),
        ("pool limit vol --unset all", "admin"),
        ("pool rm nowhere", "admin"),
        ("image create vol/write --size 1M", "manage admin"),
        ("image ls", Known),
        ("?image info vol/read", "read manage admin"),
        ("?image du vol/read", "read manage admin"),
        ("?image watchers vol/read", "read manage admin"),
        ("?image fence vol/write", "write manage admin"),
        ("?image attach vol/write --host h", "manage admin"),
        ("?image detach vol/write --host h", "manage admin"),
        ("?image label vol/write k=v", "write manage admin"),
        ("?image key ls vol/read", "read manage admin"),
        // the image is not encrypted: who sees it hears that
        ("?image key add vol/read --new-key FOLDER/new", "read manage admin"),
        ("?image key rotate vol/read --new-key FOLDER/new", "read manage admin"),
        ("?image key rm vol/read 1", "read manage admin"),
        ("?image key export vol/read FOLDER/copy", "read manage admin"),
        ("image resize vol/write --size 16M", "manage admin"),
        ("image limit vol/write --unset all", "manage admin"),
        ("image rename vol/write write", "manage admin"),
        ("image rm vol/nowhere", "manage admin"),
        ("?snap create vol/read@s", "manage admin"),
        ("?snap ls vol/read", "read manage admin"),
        ("?snap trust vol/read", "read manage admin"), // without a mark, it only reads
        ("?snap rename vol/read@s s", "manage admin"),
        ("?snap lock vol/read@s --for 1d", "manage admin"),
        ("?snap schedule add vol/read --every 1s --keep 1", "manage admin"),
        ("??snap schedule pause vol/read", "manage admin"),
        ("??snap schedule resume vol/read", "manage admin"),
        ("snap schedule ls", Known),
        ("group create vol/g", "manage admin"),
        ("?group add vol/g vol/read", "manage admin"),
        ("group ls", Known),
        ("?group snap create vol/g@g", "manage admin"),
        ("?group snap ls vol/g", "read manage admin"),
        ("?group snap lock vol/g@g --for 1d", "manage admin"),
        ("?image diff vol/read@s", "read manage admin"),
        ("?image export vol/read@s FOLDER/raw", "read manage admin"),
        ("?image export-diff vol/read@s FOLDER/diff", "read manage admin"),
        ("?image cp vol/read@s vol/copy", "manage admin"),
        ("?image clone vol/read@s vol/clone", "manage admin"),
        ("?image children vol/read@s", "read manage admin"),
        ("?image flatten vol/clone", "manage admin"),
        ("?image set vol/write --writers 1", "manage admin"),
        ("?image import SHARED/admin.raw vol/imported", "manage admin"),
        ("?image import-diff SHARED/admin.diff vol/patched", "manage admin"),
        ("?snap rollback vol/read@s", "manage admin"),
        ("?group snap rollback vol/g@g", "manage admin"),
        ("image merge-diff", Offline),
        ("image check-diff", Offline),
        ("?snap rm vol/read@g", "manage admin"),
        ("?snap purge vol/write", "manage admin"),
        ("group rm vol/g", "manage admin"),
        ("?trash mv vol/read", "manage admin"),
        ("trash ls", Known),
        ("??snap schedule rm vol/read", "manage admin"),
        ("??group remove vol/g vol/write", "manage admin"),
        ("??group snap rm vol/g@none", "manage admin"),
        ("?group snap purge vol/g", "manage admin"),
        ("??trash restore vol/old", "manage admin"),
        ("?trash rm vol/older", "manage admin"),
        ("?trash purge vol", "read write manage see admin"), // each key empties the part that it sees
        ("repo add r SHARED/r --out SHARED/r.repo", "admin"),
        ("?repo rotate r --out SHARED/r2.repo", "admin"),
        ("repo ls", "see admin"),
        ("?backup plan add vol/write --to r", "admin"),
        ("backup plan ls", "see admin"),
        ("?backup now vol/write --to r", "manage admin"),
        ("backup status", Known),
        ("backup ls --repo r", "admin"),
        ("backup verify --repo r", "admin"),
        ("backup get vol/none /file FOLDER/file --repo r", "admin"),
        ("backup restore vol/write vol/back --repo r", "admin"),
        ("?backup plan rm vol/write", "admin"),
        ("backup rm vol/write --all --repo r", "admin"),
        ("repo rm r", "admin"),
        ("subsystem create s", "manage admin"),
        ("subsystem ls", Known),
        ("subsystem set s --pool vol", "admin"),
        ("?subsystem add s vol/read", "manage admin"),
        ("subsystem allow s any", "manage admin"),
        ("subsystem deny s any", "manage admin"),
        ("subsystem remove s 99", "manage admin"),
        ("subsystem forget gw99", "admin"),
        ("subsystem rm s", "manage admin"),
        ("mirror ls", Known), ("mirror add vol/none --from none", "admin"), ("mirror rm vol/none", "admin"),
        ("mirror test vol/none", "admin"), ("mirror demote vol/none", "admin"), ("mirror promote vol/none", "admin"),
        ("mirror rejoin vol/none", "admin"),
        ("session ls", Known),
        ("pg ls", Known),
        ("?pg map vol/read", "read manage admin"),
        ("?pg scrub 1.0", "admin"),
        ("pg recover 1.0", "admin"),
        ("auth add bob --may admin --out -", "admin"),
        ("token", "admin"),
        ("auth ls", Known),
        ("auth rights nobody --may admin", "admin"),
        ("auth rm nobody", "admin"),
        ("auth rotate nobody --out -", "admin"),
        ("auth status", "see admin"),
        ("auth enable --out -", Nobody),
        ("auth require --out -", "admin"),
        ("auth optional", Nobody),
        ("ok-to-stop osd.0", "see admin"),
        ("versions", "see admin"),
        ("config set osd.99 poll busy", "admin"),
        ("config unset osd poll", "admin"),
        ("config ls", "admin"),
        ("config show osd.99", "admin"),
        ("log level osd.0 info", "admin"),
        ("?bench rw vol/read --time 0.1", "read manage admin"),
        ("vstart", Offline), ("vstart stop", Offline), ("mon", Offline), ("mon mkfs", Offline), ("osd", Offline),
        ("nbd", Offline), ("vhost", Offline), ("vhost disk create", Offline), ("vhost disk ls", Offline),
        ("vhost disk resize", Offline), ("vhost disk rm", Offline), ("nvmf", Offline),
        ("bench ring", Offline), ("bench device", Offline), ("bench rpc", Offline), ("bench store", Offline),
        ("bench raft", Offline), ("bench scale", Offline), ("auth show", Offline), ("auth recover", Offline),
        ("mon alone", Offline), ("mon move", Offline), ("mon restore", Offline),
        ("auth refresh", Offline), // it reads the list of monitors, which every key may
        ("bench compare", Offline), // it runs 'bench rw'
        ("inspect", Offline), ("manual", Offline),
        ("complete", Offline), // it offers the names that the key may see, and never fails
        ("doctor", Offline), // it reports a refusal as something that it could not check
        ("inspect", Offline),
        ("fsck", Offline),
        ("csi chart", Offline), ("node", Offline), ("node ready", Offline), ("node erase", Offline),
        ("csi", Offline), ("csi manifests", Offline), ("csi probe", Offline), ("map serve", Offline),
        ("osd shared", Offline),
        ("proxmox setup", Offline), ("proxmox survey", Offline), ("proxmox prepare", Offline), // they need a node
        // they use the key of the service
        ("map", Offline), ("map boot", Offline), ("map ls", Offline), ("map shutdown", Offline), ("unmap", Offline),
        ("init", Offline), ("join", Offline), ("leave", Offline), ("restart", Offline), // they use the key of the host
        ("worker", Offline), ("worker enable", Offline), ("worker disable", Offline),
    ];

    [Fact]
    public void Every_command_has_a_row()
    {
        HashSet<string> known = [.. Rows.Select(row => PathOf(row.Line.TrimStart('?')))];
        SortedSet<string> missing = new(StringComparer.Ordinal);
        Collect(CommandTree.Root, "");
        Assert.True(missing.Count == 0, $"say who may run: {string.Join(", ", missing)}");

        void Collect(Command command, string path)
        {
            bool isKnown = known.Contains(path);
            if (command.Action is not null && path.Length > 0 && !isKnown) { missing.Add(path); }
            foreach (Command sub in command.Subcommands) { Collect(sub, $"{path} {sub.Name}".Trim()); }
        }
    }

    [Fact]
    public void Each_command_does_for_each_kind_of_key_what_the_table_says()
    {
        using VstartCluster cluster = VstartCluster.Start("--osds", "1", "--size", "1G", "--pgs", "1");
        DirectoryInfo folder = Directory.CreateTempSubdirectory("fbkeys");
        TextWriter output = Console.Out, errors = Console.Error;
        try
        {
            string config = Path.Combine(cluster.Root, "fastblock.toml");
            Dictionary<string, string> keys = MakeKeys(cluster, folder.FullName);
            List<string> wrong = [];
            Console.SetOut(TextWriter.Null);
            Console.SetError(TextWriter.Null);
            foreach ((string line, string who) in Rows)
            {
                if (who == Offline) { continue; }
                // those who may do nothing here, side by side; then the others, one after another
                _ = Parallel.ForEach(keys.Where(key => !MayRun(who, key.Key)), key => Check(key.Key, key.Value));
                foreach ((string kind, string key) in keys.Where(key => MayRun(who, key.Key))) { Check(kind, key); }

                void Check(string kind, string key)
                {
                    if (who == Nobody && kind == "admin") { return; } // would change how the cluster treats the others
                    string command = line.TrimStart('?').Replace("SHARED", folder.FullName, StringComparison.Ordinal)
                        .Replace("FOLDER/", $"{folder.FullName}/{kind}.", StringComparison.Ordinal);
                    ExitCode code = Run($"{command} --config {config} --key {key} --timeout 10", out string said);
                    bool isRefused = code is ExitCode.Permission || (code is ExitCode.NotFound && line[0] == '?'
                        && !Strangers.Contains(kind, StringComparison.Ordinal)
                        && (line[1] != '?' || Advises(said, kind, key)));
                    if (MayRun(who, kind) == isRefused || code is ExitCode.Timeout or ExitCode.NoConnection
                        || (isRefused && !Advises(said, kind, key)))
                    {
                        lock (wrong) { wrong.Add($"{kind}: {line}: {code}: {said}"); }
                    }
                }
            }
            Assert.True(wrong.Count == 0, string.Join("\n", wrong));
            FollowAdvice(config, keys, folder.FullName);
            string[] versions = ["versions", "--json", "--config", config, "--key"];
            Assert.Matches("key_name\": ?\"[a-z]", Shell.Fastblock([.. versions, keys["admin"]]).Ok().Output);
            Assert.DoesNotMatch("key_name\": ?\"[a-z]", Shell.Fastblock([.. versions, keys["see"]]).Ok().Output);
        }
        finally
        {
            Console.SetOut(output);
            Console.SetError(errors);
            folder.Delete(recursive: true);
        }
    }

    /// <summary>True if a refusal names the key file, and the command that ends the refusal. Each known client has the
    /// name of its kind.</summary>
    private static bool Advises(string said, string kind, string key) =>
        said.Contains(kind == "none" ? "--key FILE" : $"key file {key}", StringComparison.Ordinal)
        && said.Contains(Strangers.Contains(kind, StringComparison.Ordinal) ? "'fastblock auth add'"
            : $"'fastblock auth rights {kind} --add --", StringComparison.Ordinal);

    /// <summary>Images that a key cannot see. The advised command gives the right, and takes none away.</summary>
    private static void FollowAdvice(string config, Dictionary<string, string> keys, string folder)
    {
        string Said(ExitCode code, string line, string kind)
        {
            ExitCode got = Run($"{line} --config {config} --key {keys[kind]}", out string said);
            Assert.True(got == code, $"{line}: {got}: {said}");
            return said;
        }

        const string Write = "bench rw vol/read --rw randwrite --time 0.1";
        string hidden = Said(ExitCode.NotFound, $"nbd vol/read --listen {folder}/s", "write");
        Assert.True(Advises(hidden, "write", keys["write"]), hidden);
        Assert.Equal(hidden.Replace("read", "none", StringComparison.Ordinal),
            Said(ExitCode.NotFound, $"nbd vol/none --listen {folder}/s", "write"));
        _ = Said(ExitCode.Ok, Regex.Match(hidden, "'fastblock (auth rights [^']+)'").Groups[1].Value, "admin");
        _ = Said(ExitCode.Ok, Write, "write");
        _ = Said(ExitCode.Ok, "image info vol/write", "write");

        _ = Said(ExitCode.Ok, "auth rights read --add --read *", "admin");
        foreach (string kind in (string[])["read", "admin"])
        {
            string absent = Said(ExitCode.NotFound, "image info vol/none", kind);
            Assert.DoesNotContain("key", absent, StringComparison.Ordinal);
        }
    }

    private static Dictionary<string, string> MakeKeys(VstartCluster cluster, string folder)
    {
        cluster.Cli("image", "create", "vol/read", "--size", "16M").Ok();
        cluster.Cli("image", "create", "vol/write", "--size", "16M").Ok();
        foreach (string name in (string[])["vol/old", "vol/older"])
        {
            cluster.Cli("image", "create", name, "--size", "1M").Ok();
            cluster.Cli("trash", "mv", name, "--grace", "1d").Ok();
        }
        Dictionary<string, string> keys = new()
        {
            ["none"] = "none",
            ["unknown"] = Add("gone", "--manage", "*"),
            ["other"] = Path.Combine(folder, "other.key"),
            ["read"] = Add("read", "--read", "vol/read"),
            ["write"] = Add("write", "--write", "vol/write"),
            ["manage"] = Add("manage", "--manage", "vol"),
            ["see"] = Add("see", "--may", "see-status"),
            ["add"] = Add("add", "--may", "add-osds"),
            ["admin"] = Add("bob", "--may", "admin"),
        };
        cluster.Cli("auth", "rm", "gone").Ok();
        KeyFile known = KeyReader.Read(keys["admin"], out _);
        KeyReader.Write(keys["other"], KeyText.ToPem(known with
        {
            Cluster = Guid.NewGuid(),
            Authority = SigningKey.Create(KernelSecrets.Instance).Public,
        }));
        return keys;

        string Add(string name, string option, string value)
        {
            string file = Path.Combine(folder, $"{name}.key");
            cluster.Cli("auth", "add", name, option, value, "--out", file).Ok();
            return file;
        }
    }

    private static bool MayRun(string who, string kind) => who.Split(' ').Contains(kind);

    private static ExitCode Run(string line, out string said)
    {
        said = "";
        ParseResult parsed = CommandTree.Root.Parse(line);
        Assert.Empty(UsageErrors.Describe(parsed));
        try
        {
            return (ExitCode)parsed.Invoke(new InvocationConfiguration { EnableDefaultExceptionHandler = false });
        }
        catch (OperatorException refusal)
        {
            said = refusal.Message;
            return refusal.Code;
        }
    }

    /// <summary>The command without its arguments.</summary>
    private static string PathOf(string line)
    {
        Command at = CommandTree.Root;
        string path = "";
        foreach (string word in line.Split(' '))
        {
            if (at.Subcommands.FirstOrDefault(sub => sub.Name == word) is not { } next) { break; }
            (at, path) = (next, $"{path} {word}".Trim());
        }
        return path;
    }
}
