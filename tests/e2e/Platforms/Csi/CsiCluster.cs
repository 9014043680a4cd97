using System;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Linux;
using Fastblock.Tests.E2e.Kit;

namespace Fastblock.Tests.E2e.Platforms.Csi;

/// <summary>The cluster of one class of tests, with the keys that the manual names and a controller.</summary>
public sealed class CsiCluster : IDisposable
{
    public CsiCluster()
    {
        try
        {
            Cli("pool", "create", Claims.Pool, "--replicas", "1", "--pgs", "2", "--failure-domain", "osd");
            Cli("auth", "add", "controller", "--manage", Claims.Pool, "--out", PathOf("controller.secret"));
            Cli("auth", "add", "node", "--write", Claims.Pool, "--out", PathOf("node.secret"));
            Controller = StartController();
        }
        catch
        {
            Cluster.Dispose();
            throw;
        }
    }

    internal VstartCluster Cluster { get; } = VstartCluster.Start("--osds", "1", "--size", "2G", "--pgs", "1");

    internal CsiDriver Controller { get; }

    public void Dispose()
    {
        Controller.Dispose();
        Cluster.Dispose();
    }

    internal string PathOf(string name) => Path.Combine(Cluster.Root, name);

    internal CsiDriver StartController(params string[] options) =>
        new(Cluster, ["--controller", "--key", PathOf("controller.secret"), .. options]);

    internal JsonElement Cli(params string[] words) => Cluster.Cli([.. words, "--json", "--timeout", "120"]).Json();

    /// <summary>Runs commands of qemu-io on a volume that is not attached.</summary>
    internal void Io(string volume, params string[] commands) => WhileExported([volume],
        uri => Shell.Run("qemu-io", ["-f", "raw", .. commands.SelectMany(one => (string[])["-c", one]), uri]).Ok());

    /// <param name="words">The volume, and options of its export.</param>
    /// <param name="use">Gets the URI of the export.</param>
    internal void WhileExported(string[] words, Action<string> use)
    {
        string socket = PathOf(Path.GetRandomFileName());
        using Process server = Shell.Start(Binary.Path, ["nbd", .. words, "--socket", socket,
            "--metrics", "127.0.0.1:0", "--config", PathOf("fastblock.toml")]);
        try
        {
            Shell.Until($"an export of {words[0]}", () => File.Exists(socket) || server.HasExited);
            use($"nbd+unix:///?socket={socket}");
        }
        finally
        {
            if (!server.HasExited) { _ = Libc.kill(server.Id, ChildProcess.SIGTERM); }
            server.WaitForExit();
        }
    }

    /// <summary>Waits until no image with the prefix is left, not even a retired one or one in the trash.</summary>
    internal void UntilGone(string prefix)
    {
        Shell.Until($"the images {prefix}* to go", () => !All().Contains($"\"{prefix}", StringComparison.Ordinal), All);

        string All() => $"{Cli("image", "ls", Claims.Pool, "--all")}{Cli("trash", "ls")}";
    }
}
