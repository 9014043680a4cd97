using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Linux;
using Fastblock.Roles.Nbd;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Client;
using Xunit;

namespace Fastblock.Tests.E2e.Platforms.Nbd;

/// <summary>Goal: `nbd --all` serves 100 images and their snapshots at once, and lets real tools write only to images
/// that are free.</summary>
[Collection(E2eCollection.Name)]
public sealed class AllExportsTests : IDisposable
{
    private const int Images = 100, Bytes = 8192;

    private readonly VstartCluster _cluster = VstartCluster.Start("--size", "512M", "--pgs", "2");
    private readonly List<IDisposable> _open = [];
    private NbdServerProcess _server = null!;

    public void Dispose()
    {
        _open.ForEach(one => one.Dispose());
        _cluster.Dispose();
    }

    [Needs("nbdinfo", "nbdcopy", "qemu-img", "qemu-io")]
    public void Serves_100_images_and_100_snapshots_at_once()
    {
        Serve();
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(_server.Socket));
        string[] images = [.. Enumerable.Range(0, Images).Select(i => $"vol/i{i}")];
        string[] snapshots = Array.ConvertAll(images, image => $"{image}@s");
        foreach (string image in images) { Run($"image create {image} --size 1M"); }
        PlainNbdClient[] writers = Open(images);
        Assert.All(writers, (writer, i) => Assert.Equal(NbdError.None, writer.Write(Data(i))));
        foreach (string[] some in snapshots.Chunk(25)) { Run($"snap create {string.Join(' ', some)}"); }
        PlainNbdClient[] readers = Open(snapshots);
        Assert.All(writers, (writer, i) => Assert.Equal(NbdError.None, writer.Write(Data(Images + i))));

        JsonElement list = Shell.Run("nbdinfo", "--list", "--json", At("")).Json().GetProperty("exports");
        Assert.Equal(images.Concat(snapshots).Append("vol/demo").Order(StringComparer.Ordinal),
            list.EnumerateArray().Select(one => one.GetProperty("export-name").GetString()));
        Shell.Run("nbdcopy", At("vol/i7@s"), PathOf("7.raw")).Ok();
        Assert.Equal(Data(7), File.ReadAllBytes(PathOf("7.raw"))[..Bytes]);
        Assert.NotEqual(0, Write("vol/i7").Code);
        CopyWithTools();

        Assert.All(readers, (reader, i) => Assert.Equal(Data(i), reader.Read(Bytes)));
        Assert.All(writers, (writer, i) => Assert.Equal(Data(Images + i), writer.Read(Bytes)));
        Assert.Equal(Images + 1, Owned()); // vstart serves vol/demo
        Stop("gets vol/i7 read-only");
        Assert.Equal(1, Owned());
    }

    [Needs("nbdinfo", "qemu-io")]
    public void Follows_the_cluster_and_writes_only_to_free_images()
    {
        Serve();
        Run("image create vol/a --size 1M");
        PlainNbdClient[] early = Open("vol/a");
        early[0].Read(Bytes);
        Write("vol/a").Ok();
        Assert.Equal(1 << 20, SizeOf("vol/a"));
        Assert.Equal(NbdError.EPERM, early[0].Write(Data(1)));

        Run("image rename vol/a vol/b");
        Run("image create vol/a --size 2M");
        Run("image resize vol/b --size 3M");
        Assert.Equal((2 << 20, 3 << 20), (SizeOf("vol/a"), SizeOf("vol/b")));
        Write("vol/b").Ok();
        Assert.Equal(5, early[0].Read(Bytes)[0]);
        Assert.Equal(0, Open("vol/a")[0].Read(Bytes)[0]);
        Run("image rm vol/a");
        Assert.NotEqual(0, Shell.Run("nbdinfo", "--size", At("vol/a")).Code);
        Run("image create vol/a --size 4M");
        Assert.Equal(4 << 20, SizeOf("vol/a"));

        Run("image attach vol/a --host h1 --read-only");
        Run("subsystem create db --allow any");
        Run("subsystem add db vol/b");
        Run($"image create vol/e --size 1M --encrypt --image-key {PathOf("e.key")}");
        foreach (string image in (string[])["vol/a", "vol/b", "vol/demo", "vol/e"])
        {
            Assert.NotEqual(0, Write(image).Code);
        }
        Stop("another connection has written", "attached to host h1", "volume of subsystem", "is owned by",
            "does not get vol/e");

        Run("image create vol/r --size 1M");
        Run($"auth add tool --read vol/r --write vol/e --write vol/b --out {PathOf("tool.key")}");
        Serve("--key", PathOf("tool.key"), "--image-key", PathOf("e.key"));
        Assert.Equal(3,
            Shell.Run("nbdinfo", "--list", "--json", At("")).Json().GetProperty("exports").GetArrayLength());
        Write("vol/e").Ok();
        foreach (string image in (string[])["vol/a", "vol/b", "vol/r"]) { Assert.NotEqual(0, Write(image).Code); }
        Stop("--read vol/a", "volume of subsystem", "--write vol/r");

        Serve("--read-only");
        Assert.Equal(NbdError.EPERM, Open("vol/r")[0].Write(Data(1)));
        _cluster.Cli("nbd", "--all").Refused(2, "needs --socket");
        _cluster.Cli("nbd", "--all", "--socket", PathOf("s"), "--take-over").Refused(2, "takes no --take-over");
    }

    private static byte[] Data(int seed) => ClientBench.Pattern(Bytes, seed + 1);

    /// <summary>A script without a pause: each step needs the one before to have let go.</summary>
    private void CopyWithTools()
    {
        using (FileStream file = File.Create(PathOf("disk.raw")))
        {
            file.SetLength(512 << 20);
            for (int i = 0; i < 4; i++)
            {
                file.Position = i * (128L << 20);
                file.Write(ClientBench.Pattern(1 << 20, i + 1));
            }
        }
        Run("image create vol/x --size 512M");
        Run("image create vol/y --size 512M");
        Shell.Run("nbdcopy", "--connections=4", "--threads=4", PathOf("disk.raw"), At("vol/x")).Ok();
        Run("snap create vol/x@mon");
        Write("vol/x").Ok();
        JsonElement dirty = Assert.Single(
            Shell.Run("nbdinfo", "--json", "--map=qemu:dirty-bitmap:mon", At("vol/x")).Json().EnumerateArray(),
            extent => extent.GetProperty("type").GetInt32() == 1);
        Assert.Equal((0, 4096), (dirty.GetProperty("offset").GetInt32(), dirty.GetProperty("length").GetInt32()));
        Shell.Run("qemu-img", "convert", "-n", "-f", "raw", "-O", "raw", At("vol/x@mon"), At("vol/y")).Ok();
        Shell.Run("qemu-img", "compare", "-f", "raw", "-F", "raw", PathOf("disk.raw"), At("vol/y")).Ok();
        Shell.Run("nbdcopy", At("vol/x@mon"), At("vol/y")).Ok();
        Run("image rm vol/y");
        Run("snap rm vol/x@mon");
    }

    private void Serve(params string[] options) => _open.Add(_server = NbdServerProcess.StartAll(_cluster, options));

    /// <summary>Requires a clean end, and these texts in the log.</summary>
    private void Stop(params string[] reasons)
    {
        _ = Libc.kill(_server.Process.Id, ChildProcess.SIGTERM);
        Shell.Until("the server to end", () => _server.Process.HasExited);
        Assert.True(_server.Process.ExitCode == 0, _server.Said);
        Assert.All(reasons, text => Assert.True(_server.Said.Contains(text, StringComparison.Ordinal), _server.Said));
    }

    private PlainNbdClient[] Open(params string[] exports)
    {
        PlainNbdClient[] clients = Array.ConvertAll(exports, export => new PlainNbdClient(_server.Socket, export));
        _open.AddRange(clients);
        Assert.All(clients, client => Assert.True(client.Begin() > 0));
        return clients;
    }

    private int Owned() => _cluster.Cli("image", "ls", "vol", "--json").Json().EnumerateArray()
        .Count(image => image.GetProperty("owned").GetBoolean());

    private int SizeOf(string export) => Shell.Run("nbdinfo", "--size", At(export)).Json().GetInt32();

    private CommandResult Write(string export) =>
        Shell.Run("qemu-io", "-f", "raw", "-c", "write -P 5 0 4k", At(export));

    private void Run(string command) => _cluster.Cli(command.Split(' ')).Ok();

    private string At(string export) => $"nbd+unix:///{export}?socket={_server.Socket}";

    private string PathOf(string name) => Path.Combine(_cluster.Root, name);
}
