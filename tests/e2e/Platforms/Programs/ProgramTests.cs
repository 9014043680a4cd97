using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Platforms.Programs;

/// <summary>Goal: all that docs/operate/programs.md promises. Each test has a pool of its own.</summary>
[Collection(E2eCollection.Name)]
public sealed class ProgramTests(ProgramCluster rig) : IClassFixture<ProgramCluster>
{
    private static IEnumerable<Command> Below(Command command) =>
        command.Subcommands.SelectMany(sub => Below(sub).Prepend(sub));

    private void Do(params string[] lines) => Array.ForEach(lines, line => rig.Ok(line));

    private string Names(string line) => string.Join(' ', rig.Ok(line).AsArray().Select(row => $"{row!["name"]}"));

    [Fact]
    public void Every_command_answers_a_wrong_option_with_a_code() => Assert.All(Below(CommandTree.Root),
        command => rig.Fails($"{CommandText.PathOf(command)["fastblock ".Length..]} --no-such-option", 2, "usage"));

    [Theory]
    [InlineData("mon", "backup")]
    [InlineData("auth", "refresh")]
    public void An_empty_file_name_is_refused(string group, string command) =>
        rig.Cluster.Cli(group, command, "", "--json").Refused(2, "file is empty");

    /// <summary>Takes the first example that names no file, socket or host.</summary>
    [Fact]
    public void Every_command_about_images_has_a_code_without_monitors()
    {
        string mon = $"127.0.0.1:{TestPorts.Next()}";
        string[] lines = [.. Below(CommandTree.Root).OfType<ManualCommand>().SelectMany(command => command.Examples
            .Where(line => Regex.IsMatch(line, @"^fastblock (pool|image|snap|group|trash|subsystem)( -*\w[\w/@=-]*)+$"))
            .Take(1))];
        Assert.True(lines.Length > 40);
        Assert.All(lines, line =>
            rig.Fails($"{line["fastblock ".Length..]} --mon {mon} --timeout 0.02", 7, "no_connection"));
    }

    [Fact]
    public void Refusals_have_fine_codes()
    {
        Do("pool create f --pgs 1 --replicas 1", "image create f/a -s 8M", "snap create f/a@s", "subsystem create f",
            "image create f/h -s 8M", "image attach f/h --host one",
            "image create f/e -s 8M --encrypt --image-key DIR/e.key");
        foreach (string line in (string[])["image info X", "image rm X", "image resize X -s 1M", "image rename X z",
            "image label X a=b", "image limit X", "image fence X", "image export X DIR/out", "snap create X@s",
            "snap rm X@s", "snap ls X", "snap rollback X@s", "image clone X@s f/z", "nbd X --listen DIR/n.sock",
            "image attach X --host one", "image detach X --all", "subsystem add f X"])
        {
            rig.Fails(line.Replace("X", "none/a", StringComparison.Ordinal), 3, "no_pool");
            rig.Fails(line.Replace("X", "f/none", StringComparison.Ordinal), 3, "no_image");
        }
        Assert.All(["image info f/a@x", "snap rm f/a@x", "image clone f/a@x f/z", "image export f/a@x DIR/out",
            "nbd f/a@x --listen DIR/n.sock", "snap rollback f/a@x"], line => rig.Fails(line, 3, "no_snapshot"));
        Assert.All(["image rm f/a", "image resize f/a -s 9M", "image rename f/a z", "image label f/a a=b",
            "snap rm f/a@s", "snap rename f/a@s t"], line => rig.Fails($"{line} --id 99999999999", 5, "other_id"));
        rig.Fails("subsystem add none f/a", 3, "no_subsystem");
        rig.Fails("image create f/a -s 8M", 4, "exists");
        rig.Fails("image create f/a -s 9M --if-missing", 4, "differs");
        rig.Fails("snap create f/a@s f/e@s --if-missing", 4, "differs");
        rig.Fails("image rm f/a", 5, "has_snapshots");
        rig.Fails("image resize f/a -s 1M", 5, "would_shrink");
        rig.Fails("image rm vol/demo", 5, "in_use");
        rig.Fails("nbd vol/demo --listen DIR/n.sock", 5, "in_use");
        rig.Fails("image rm f/h", 5, "attached");
        rig.Fails("nbd f/h --listen DIR/n.sock", 5, "attached");
        rig.Fails("nbd f/e --listen DIR/n.sock", 8, "no_image_key");
        rig.Fails("image create f/e -s 8M --encrypt --image-key DIR/other.key --if-missing", 8, "no_image_key");
        Assert.False(File.Exists(Path.Combine(rig.Cluster.Root, "other.key")));
        Do("pool set f --max-provisioned 32M");
        Assert.Single(rig.Fails("image clone f/a@s f/c1 f/c2", 5, "quota_exceeded")["clones"]!.AsArray());
    }

    [Fact]
    public void Codes_pass_through_a_vhost_server()
    {
        string socket = Path.Combine(rig.Cluster.Root, "v.sock");
        rig.Cluster.Run("vhost", [Binary.Path, .. rig.Words("vhost --rpc-socket DIR/v.sock --socket-dir DIR")]);
        Shell.Until("the socket", () => File.Exists(socket), rig.Cluster.Logs);
        rig.Fails("vhost disk create d vol/none --rpc-socket DIR/v.sock", 3, "no_image");
        rig.Fails("vhost disk create d vol/demo --rpc-socket DIR/v.sock", 5, "in_use");
        rig.Cluster.Kill("vhost");
    }

    [Fact]
    public void A_failure_after_a_result_is_one_document()
    {
        Assert.True(rig.Fails("ok-to-stop osd.0", 1, "failed").AsObject().Count > 1);
        Assert.NotNull(rig.Fails("snap create vol/demo@thaw --after false", 1, "failed")["id"]);
        Assert.NotNull(Assert.Single(rig.Fails("pg recover 1.0", 5, "wrong_state").AsArray())!["pg"]);
        Assert.Empty(rig.Ok("image diff vol/demo@thaw").AsArray());
    }

    [Fact]
    public void Odd_command_lines_have_a_code_and_show_no_secret()
    {
        string secret = new('A', 40);
        Assert.All(["@DIR/none", "none", "image", "image create vol/x -s", "image ls --limit 0", "image ls --after a",
            "image ls vol --all --limit 1", "image rm vol/x --id 0", "image label vol/x a", "image label vol/x a=1 a=2",
            "image label vol/x \"\n=1", "image create vol/x -s 1M --label"], line => rig.Fails(line, 2, "usage"));
        Assert.DoesNotContain(secret, $"{rig.Fails($"image info fastblock-key-1:{secret}", 2, "usage")}",
            StringComparison.Ordinal);
        rig.Cluster.Cli("image", "info", "vol/none", "--json", "false").Refused(3, "there is no image");
        Assert.Equal(3,
            Shell.Run("sh", ["-c", "\"$0\" \"$@\" >/dev/full", Binary.Path, .. rig.Words("image info vol/none")]).Code);
    }

    [Fact]
    public void An_argument_never_names_a_file_of_arguments()
    {
        File.WriteAllText(Path.Combine(rig.Cluster.Root, "words"), "vol/demo");
        _ = rig.Fails("image info @DIR/words", 2, "usage");
    }

    [Fact]
    public void An_image_that_the_key_cannot_see_is_not_called_gone()
    {
        Do("pool create k --pgs 1 --replicas 1", "image create k/a -s 1M", "image create k/b -s 1M",
            "auth add pool --manage k --out DIR/pool.key", "auth add one --manage k/a --out DIR/one.key");
        foreach (string line in (string[])["image info X", "image rm X", "snap rm X@s", "image detach X --all",
            "nbd X --listen DIR/n.sock"])
        {
            Assert.Equal(("no_image", "permission", "permission"),
                (CodeOf("k/none", "pool"), CodeOf("vol/demo", "pool"), CodeOf("k/b", "one")));

            string CodeOf(string image, string key) => ProgramCluster.CodeOf(
                rig.Run($"{line.Replace("X", image, StringComparison.Ordinal)} --key DIR/{key}.key"));
        }
    }

    [Fact]
    public void Lists_come_by_label_and_in_pages()
    {
        Do("pool create l --pgs 1 --replicas 1", "pool create l-2 --pgs 1 --replicas 1",
            "image create l/b -s 1M --label t=1 --label u=ü=@x", "image create --label t=2 l/a -s 1M",
            "image create l/ab -s 1M", "image create l-2/a -s 1M --label t=", "snap create l/a@y l/b@z --label t=3",
            "snap create l/a@x", "image label l/a@y v=4");
        Assert.Equal("ü=@x", $"{rig.Ok("image info l/b")["labels"]!["u"]}");
        Assert.Equal("""{"t":"3","v":"4"}""", rig.Ok("image info l/a@y")["labels"]!.ToJsonString());
        Assert.Equal("b a ab", Names("image ls l"));
        Assert.Equal("b", Names("image ls l --label t=1 --label u"));
        Assert.Equal("b", Names("image ls l --label t --after a --limit 1"));
        Assert.Equal("a ab", Names("image ls l --prefix a"));
        Assert.Equal("x y z", Names("snap ls l"));
        Assert.Equal("y", Names("snap ls l --after a@x --limit 1"));
        Assert.Equal("z", Names("snap ls l --label t=3 --prefix b@"));
        Assert.Equal("x", Names("snap ls l/a --limit 1"));
        Assert.Equal("y", Names("snap ls l/a --after x --label v"));
        List<string> seen = [""];
        while (seen.Count < 9 && rig.Ok($"image ls --label t --limit 1 --after {seen[^1]}").AsArray() is [{ } row])
        {
            seen.Add($"{row["pool"]}/{row["name"]}");
        }
        Assert.Equal(["", "l-2/a", "l/a", "l/b"], seen);
    }

    [Needs("strace")]
    public void A_command_that_is_killed_and_repeated_reaches_the_same_state()
    {
        Shell.RunOrSkip("strace", "-o", "/dev/null", "true");
        Do("pool create r --pgs 2 --replicas 1");
        new KilledCommands(rig).Run(Environment.GetEnvironmentVariable("FASTBLOCK_EVERY_KILL") is "1");
    }
}
