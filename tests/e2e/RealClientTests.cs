using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Http;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text.RegularExpressions;
using Fastblock.Native.Base;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Fastblock.Tests.Unit.Tls;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Other people's NBD clients against one cluster: what they write they must read, byte by byte.</summary>
[Collection(E2eCollection.Name)]
public sealed class RealClientTests : IClassFixture<RealClientTests.OneCluster>
{
    private const string Image = "vol/demo";
    private readonly VstartCluster _cluster;

    public RealClientTests(OneCluster shared) => _cluster = shared.Cluster;

    [Needs("nbdinfo")]
    public void Nbdinfo_sees_size_and_abilities()
    {
        string text = Shell.Run("nbdinfo", _cluster.NbdUri).Ok().Output;
        foreach (string ability in (string[])["can_trim: true", "can_zero: true", "can_fua: true", "can_flush: true",
            "can_multi_conn: false", "is_read_only: false", "base:allocation"])
        {
            Assert.Contains(ability, text, StringComparison.Ordinal);
        }
        Assert.Contains("structured", text, StringComparison.OrdinalIgnoreCase);
        long size = _cluster.Cli("image", "info", Image, "--json").Json().GetProperty("size_bytes").GetInt64();
        Assert.Equal(size,
            long.Parse(Shell.Run("nbdinfo", "--size", _cluster.NbdUri).Ok().Output, CultureInfo.InvariantCulture));
    }

    /// <summary>By default, and with connections that are dealt out to two cores.</summary>
    [NeedsTheory("nbdcopy")]
    [InlineData("vol/nbdcopy")]
    [InlineData("vol/nbdcopy2", "--core-mask", "0x3", "--writing-connections", "4")]
    public void Nbdcopy_brings_512_MiB_in_and_out_unchanged(string image, params string[] options)
    {
        using TemporaryFile source = TemporaryFile.Random(512L << 20), back = TemporaryFile.Empty();
        _cluster.Cli("image", "create", image, "--size", "512M").Ok();
        using NbdServerProcess server = NbdServerProcess.Start(_cluster, image, options);
        Shell.Run("nbdcopy", source.Path, server.Uri).Ok();
        Shell.Run("nbdcopy", server.Uri, back.Path).Ok();
        Assert.Equal(source.Digest(), back.Digest());
    }

    [Needs("qemu-img")]
    public void Qemu_img_converts_in_and_compares_equal()
    {
        using TemporaryFile source = TemporaryFile.Random(64L << 20);
        _cluster.Cli("image", "create", "vol/qemu", "--size", "64M").Ok();
        using NbdServerProcess server = NbdServerProcess.Start(_cluster, "vol/qemu");
        Shell.Run("qemu-img", "convert", "-n", "-f", "raw", "-O", "raw", source.Path, server.Uri).Ok();
        CommandResult same = Shell.Run("qemu-img", "compare", "-f", "raw", "-F", "raw", source.Path, server.Uri).Ok();
        Assert.Contains("Images are identical", same.Output, StringComparison.Ordinal);
    }

    [Needs("nbdcopy", "nbdinfo", "qemu-img", "openssl")]
    public void Libnbd_and_qemu_prove_who_they_are_by_certificates_and_secrets()
    {
        using TlsFiles files = new();
        using TemporaryFile source = TemporaryFile.Random(20L << 20), back = TemporaryFile.Empty();
        _cluster.Cli("image", "create", "vol/tls", "--size", "20M").Ok();
        using NbdServerProcess server = NbdServerProcess.Start(_cluster, "vol/tls", "--core-mask", "0x3", "--tls",
            "require", "--tls-dir", files.Folder);
        string place = $"/vol/tls?socket={server.Socket}";
        Shell.Run("nbdcopy", source.Path, $"nbds+unix://{place}&tls-certificates={files.Folder}").Ok();
        Shell.Run("nbdcopy", $"nbds+unix://{TlsFiles.PskName}@{place}&tls-psk-file={files.At("keys.psk")}", back.Path)
            .Ok();
        Assert.Equal(source.Digest(), back.Digest());
        Assert.Contains("with TLS",
            Shell.Run("nbdinfo", $"nbds+unix://{place}&tls-certificates={files.Folder}").Ok().Output,
            StringComparison.Ordinal);
        foreach (string keys in (string[])["tls-creds-x509", $"tls-creds-psk,username={TlsFiles.PskName}"])
        {
            CommandResult same = Shell.Run("qemu-img", "compare", "--image-opts", "--object",
                $"{keys},id=t,endpoint=client,dir={files.Folder}", $"driver=file,filename={source.Path}",
                $"driver=nbd,path={server.Socket},export=vol/tls,tls-creds=t,tls-hostname=localhost").Ok();
            Assert.Contains("Images are identical", same.Output, StringComparison.Ordinal);
        }
        CommandResult plain = Shell.Run("qemu-img", "info", server.Uri);
        Assert.Contains("this server talks only over TLS", plain.Error, StringComparison.Ordinal);
    }

    /// <summary>Goal: an encrypted image is served again after a crash with nobody there. No secret shows.</summary>
    [Needs("nbdcopy")]
    public void An_encrypted_image_comes_back_by_the_setting()
    {
        using TemporaryFile source = TemporaryFile.Random(16L << 20);
        string keys = Directory.CreateDirectory(Path.Combine(_cluster.Root, "keys")).FullName;
        _cluster.Cli("image", "create", "vol/secret", "--size", "16M", "--encrypt", "--image-key", keys).Ok();
        CommandResult refused = _cluster.Cli("bench", "rw", "vol/secret", "--rw", "read", "--time", "1");
        Assert.Equal(8, refused.Code);
        Assert.Contains("--image-key", refused.Error, StringComparison.Ordinal);
        using NbdServerProcess first = NbdServerProcess.Start(_cluster, "vol/secret", "--image-key", keys);
        Shell.Run("nbdcopy", source.Path, first.Uri).Ok();
        using NbdServerProcess again = first.KillAndStartAgain();
        Assert.Equal(source.Digest(), again.Digest(), ignoreCase: true);
        string secret = File.ReadAllLines(Path.Combine(keys, "vol", "secret"))[1].Split(' ')[1];
        Assert.Equal(64, secret.Length);
        Assert.DoesNotContain(secret, File.ReadAllText($"/proc/{again.Process.Id}/cmdline"), StringComparison.Ordinal);
        Assert.DoesNotContain(secret, _cluster.Logs(), StringComparison.Ordinal);
        _cluster.Cli("image", "rm", "vol/secret"); // refused while it is served: the key stays
        Assert.Single(_cluster.Cli("image", "key", "ls", "vol/secret", "--json").Json().EnumerateArray());
    }

    /// <summary>Goal: each key that an image has opens the same data in each server, and no other key does.</summary>
    [Needs("nbdcopy", "setpriv")]
    public void Keys_of_an_encrypted_image_change_and_every_server_keeps_them_secret()
    {
        const string Name = "vol/keys";
        string At(string name) => Path.Combine(_cluster.Root, $"{name}.imagekey");
        CommandResult Read(string key) =>
            _cluster.Cli("bench", "rw", Name, "--rw", "read", "--time", "0.1", "--image-key", At(key));
        using TemporaryFile source = TemporaryFile.Random(1L << 20);
        _cluster.Cli("image", "create", Name, "--size", "1M", "--encrypt", "--image-key", At("first")).Ok();
        using (NbdServerProcess writer = NbdServerProcess.Start(_cluster, Name, "--image-key", At("first")))
        {
            Shell.Run("nbdcopy", source.Path, writer.Uri).Ok();
        }
        string added = _cluster.Cli("image", "key", "add", Name, "--image-key", At("first"), "--new-key", At("added"),
            "--json").Json().GetProperty("added").GetRawText();
        string last = _cluster.Cli("image", "key", "rotate", Name, "--image-key", At("first"), "--new-key", At("last"),
            "--json").Json().GetProperty("added").GetRawText();
        _cluster.Cli("image", "key", "export", Name, At("safe"), "--image-key", At("added")).Ok();
        _cluster.Cli("image", "key", "rm", Name, added, "--image-key", At("added")).Refused(8, $"without key {added}");
        _cluster.Cli("image", "key", "rm", Name, added).Ok();
        _cluster.Cli("image", "key", "rm", Name, last).Refused(5, "last");
        Assert.Equal((8, 8), (Read("first").Code, Read("added").Code));
        using (NbdServerProcess reader = NbdServerProcess.Start(_cluster, Name, "--image-key", At("safe")))
        {
            Assert.Equal(source.Digest(), reader.Digest(), ignoreCase: true);
        }

        string[] secrets = [.. ((string[])["last", "safe"]).Select(key => File.ReadAllLines(At(key))[1].Split(' ')[1])];
        void AssertSecret(int pid, string written)
        {
            Assert.False(MayDumpCore(pid));
            string shown = written + File.ReadAllText($"/proc/{pid}/cmdline");
            Assert.All(secrets, secret => Assert.DoesNotContain(secret, shown, StringComparison.OrdinalIgnoreCase));
        }

        string start = Environment.IsPrivilegedProcess ? "setpriv --regid 1 --clear-groups" : "";
        using (VhostProcess vhost = VhostProcess.By(start, _cluster, "--image-key", At("last")))
        {
            Assert.True(MayDumpCore(vhost.Pid));
            vhost.Disk("create", "one", Name).Ok();
            string disks = File.ReadAllText(vhost.SocketOf(".disks.json"));
            Assert.Contains("keys", disks, StringComparison.Ordinal);
            AssertSecret(vhost.Pid, disks + vhost.Log);
        }
        const string Nqn = "nqn.2026-01.io.fastblock:keys";
        using NvmfProcess gateway =
            NvmfProcess.By(start, _cluster, "a", Name, "--nqn", Nqn, "--image-key", At("last"));
        List<SocketWire> wires = [];
        try
        {
            HostController host = HostController.Connect(() =>
            {
                wires.Add(new SocketWire(new IPEndPoint(IPAddress.Loopback, gateway.Port)));
                return wires[^1];
            }, HostName.Number(1), Nqn, keepAliveMillis: 0);
            Assert.Equal(File.ReadAllBytes(source.Path)[..4096],
                host.Queues[0].Run(NvmeCommand.Read(1, 0, 8)).Ok().Received);
        }
        finally { wires.ForEach(wire => wire.Dispose()); }
        AssertSecret(gateway.Pid, gateway.Log);
    }

    /// <summary>Goal: nobody who names a key for an image writes it in the clear.</summary>
    [Fact]
    public void A_key_that_is_named_for_a_plain_image_refuses_it()
    {
        const string Name = "vol/plain";
        string folder = Path.Combine(_cluster.Root, "named"), all = Path.Combine(folder, "default");
        _ = Directory.CreateDirectory(Path.Combine(folder, "vol"));
        File.WriteAllText(all, "a passphrase");
        _cluster.Cli("image", "create", Name, "--size", "1M").Ok();
        _cluster.Cli("nbd", Name, "--socket", $"{folder}.sock", "--image-key", all).Refused(8, "not encrypted");
        _cluster.Cli("nvmf", Name, "--listen", $"127.0.0.1:{TestPorts.Next()}", "--image-key", all)
            .Refused(8, "not encrypted");
        string[] bench = ["bench", "rw", Name, "--rw", "read", "--time", "0.1", "--image-key", folder];
        _cluster.Cli(bench).Ok();
        _cluster.Cli([.. bench[..^1], ""]).Refused(2, "empty");
        File.Copy(all, Path.Combine(folder, Name));
        _cluster.Cli(bench).Refused(8, "not encrypted");
    }

    /// <summary>Goal: a program that stores keys by the image's name loses none unnoticed.</summary>
    [Fact]
    public void A_repeated_create_wraps_no_key_and_a_rename_warns()
    {
        string program = Path.Combine(_cluster.Root, "store");
        File.WriteAllText(program,
            "#!/bin/sh\ncase $1 in wrap) test -e $0.key || cat >$0.key; echo $2 ;; *) cat $0.key ;; esac\n");
        Shell.Run("chmod", "+x", program).Ok();
        string[] create = ["image", "create", "vol/stored", "--size", "1M", "--encrypt", "--image-key", program];
        Assert.Contains("the program", _cluster.Cli(create).Ok().Output, StringComparison.Ordinal);
        _cluster.Cli(create).Refused(4, "already");
        _cluster.Cli("image", "key", "export", "vol/stored", $"{program}.safe", "--image-key", program).Ok();
        Assert.Contains("key program", _cluster.Cli("image", "rename", "vol/stored", "moved").Ok().Error,
            StringComparison.Ordinal);
    }

    /// <summary>Goal: a key program that hangs holds up its own image alone, and the health names it.</summary>
    [Fact]
    public void A_key_program_that_hangs_is_named_and_holds_up_no_other_image()
    {
        string folder = Path.Combine(_cluster.Root, "programs"), program = Path.Combine(folder, "default");
        _ = Directory.CreateDirectory(folder);
        File.WriteAllText(program, "#!/bin/sh\nwhile test $2 = vol/hung -a -e $0.hangs; do sleep 0.1; done\ncat\n");
        Shell.Run("chmod", "+x", program).Ok();
        string nqn = _cluster.Cli("subsystem", "create", "hung", "--allow", "any", "--json").Json().GetProperty("nqn")
            .GetString()!;
        foreach (string image in (string[])["vol/hung", "vol/prompt"])
        {
            _cluster.Cli("image", "create", image, "--size", "1M", "--encrypt", "--image-key", folder).Ok();
            _cluster.Cli("subsystem", "add", "hung", image).Ok();
        }
        File.WriteAllText($"{program}.hangs", "");
        using NvmfProcess gateway = new(_cluster, "hung", "--image-key", folder);
        List<SocketWire> wires = [];
        string Health() => _cluster.Cli("health").Output;
        try
        {
            Shell.Until("the health to name both", () => Health() is var text
                && text.Contains("KEY_PROGRAM_HUNG", StringComparison.Ordinal)
                && text.Contains("VOLUME_UNAVAILABLE", StringComparison.Ordinal)
                && text.Contains($"key program {program} gives no answer", StringComparison.Ordinal));
            Assert.Contains(program, gateway.Log, StringComparison.Ordinal);
            HostQueue queue = HostController.Connect(() =>
            {
                wires.Add(new SocketWire(new IPEndPoint(IPAddress.Loopback, gateway.Port)));
                return wires[^1];
            }, HostName.Number(1), nqn, keepAliveMillis: 0).Queues[0];
            Shell.Until("the other volume to open", () => queue.Run(NvmeCommand.Read(2, 0, 8)).Status == 0);
            Assert.Equal(0x82, queue.Run(NvmeCommand.Read(1, 0, 8)).Status); // after 20 s
            File.Delete($"{program}.hangs");
            Shell.Until("the volume to open", () => queue.Run(NvmeCommand.Read(1, 0, 8)).Status == 0);
            Shell.Until("the health to name none", () => !Health().Contains("vol/hung", StringComparison.Ordinal));
        }
        finally
        {
            File.Delete($"{program}.hangs");
            wires.ForEach(wire => wire.Dispose());
        }
        _cluster.Cli("subsystem", "rm", "hung", "--force").Ok();
    }

    /// <summary>Goal: neither a number nor an NQN gets a second image, even one with the name of the first.</summary>
    [Fact]
    public void A_volume_number_gets_no_second_image()
    {
        _cluster.Cli("subsystem", "create", "reuse").Ok();
        _cluster.Cli("image", "create", "vol/twice", "--size", "1M").Ok();
        _cluster.Cli("subsystem", "add", "reuse", "vol/twice").Ok();
        _cluster.Cli("subsystem", "remove", "reuse", "1").Ok();
        string before = DefaultNqn();
        _cluster.Cli("image", "rename", "vol/twice", "once").Ok();
        _cluster.Cli("image", "create", "vol/twice", "--size", "1M").Ok();
        Assert.NotEqual(before, DefaultNqn());
        _cluster.Cli("subsystem", "add", "reuse", "vol/twice", "--nsid", "1").Refused(5, "ask for no number");
        string nqn = _cluster.Cli("subsystem", "rm", "reuse", "--json").Json().GetProperty("nqn").GetString()!;
        _cluster.Cli("nvmf", "vol/twice", "--nqn", nqn, "--listen", "127.0.0.1:0").Refused(8, "another image");

        string DefaultNqn()
        {
            using NvmfProcess gateway = new(_cluster, "twice", "vol/twice");
            Shell.Until("the line for hosts", () => gateway.Log.Contains("nvme connect", StringComparison.Ordinal));
            return gateway.Log.Split(" -n ")[1].Split('\n')[0];
        }
    }

    /// <summary>True if a process of another group than root's is dumpable. Otherwise its files in /proc belong to
    /// root's group.</summary>
    private static bool MayDumpCore(int pid) =>
        Shell.Run("stat", "-c", "%g", $"/proc/{pid}/status").Ok().Output.Trim() != "0";

    [NeedsTheory("fio")]
    [InlineData("4k", "--bs=4k")]
    [InlineData("512", "--bs=512")]
    [InlineData("mixed", "--bssplit=512/20:1536/20:4k/20:10k/20:64k/20", "--blockalign=512", "--serialize_overlap=1")]
    public void Fio_verifies_what_it_wrote(string name, params string[] blockSizes)
    {
        string image = $"vol/fio{name}";
        _cluster.Cli("image", "create", image, "--size", "64M").Ok();
        using NbdServerProcess server = NbdServerProcess.Start(_cluster, image);
        CommandResult result = Shell.Run("fio",
            ["--name=v", "--ioengine=nbd", $"--uri={server.Uri}", "--rw=randwrite", "--iodepth=16", "--size=32m",
            "--io_size=16m", "--verify=crc32c", "--verify_fatal=1", "--do_verify=1", "--randrepeat=0",
            "--verify_state_save=0", "--output-format=normal", .. blockSizes]);
        Assert.True(result.Code == 0 && result.Output.Contains("err= 0", StringComparison.Ordinal),
            result.Output + result.Error + _cluster.Logs());
    }

    [NeedsTheory("qemu-io")]
    [InlineData("vol/neighbours", "0x0")]
    [InlineData("vol/neighbours2", "0x3")]
    public void Two_connections_write_neighbouring_sectors_of_one_block(string image, string cores)
    {
        _cluster.Cli("image", "create", image, "--size", "16M").Ok();
        using NbdServerProcess server =
            NbdServerProcess.Start(_cluster, image, "--core-mask", cores, "--writing-connections", "2");
        string even = "", odd = "", check = "";
        for (int sector = 0; sector < 64; sector += 2)
        {
            even += $"aio_write -P {sector + 1} {sector * 512} 512\n";
            odd += $"aio_write -P {sector + 2} {(sector + 1) * 512} 512\n";
            check += $"read -P {sector + 1} {sector * 512} 512\nread -P {sector + 2} {(sector + 1) * 512} 512\n";
        }
        using System.Diagnostics.Process first = Shell.Start("qemu-io", ["-f", "raw", server.Uri]),
            second = Shell.Start("qemu-io", ["-f", "raw", server.Uri]);
        first.StandardInput.Write(even + "aio_flush\n");
        second.StandardInput.Write(odd + "aio_flush\n");
        Shell.Finish(first, "qemu-io", ["even"]).Ok();
        Shell.Finish(second, "qemu-io", ["odd"]).Ok();
        using System.Diagnostics.Process reader = Shell.Start("qemu-io", ["-f", "raw", server.Uri]);
        reader.StandardInput.Write(check);
        CommandResult read = Shell.Finish(reader, "qemu-io", ["check"]).Ok();
        Assert.DoesNotContain("Pattern verification failed", read.Output, StringComparison.Ordinal);
        Assert.Equal(64, Count(read.Output, "read 512/512"));
    }

    /// <summary>Many clients first ask for the size, leave, and connect again for good.</summary>
    [Fact]
    public void Clients_that_stay_are_spread_over_the_cores_whatever_short_visits_come_between()
    {
        _cluster.Cli("image", "create", "vol/spread", "--size", "16M").Ok();
        string metrics = $"127.0.0.1:{TestPorts.Next()}";
        using NbdServerProcess server = NbdServerProcess.Start(_cluster, "vol/spread", "--core-mask", "0x3",
            "--metrics", metrics);
        using HttpClient http = new();
        int[] Clients() => [.. Regex.Matches(http.GetStringAsync(new Uri($"http://{metrics}/metrics")).Result,
            "(?m)^fastblock_nbd_clients\\{.*\\} (\\d+)$").Select(match => int.Parse(match.Groups[1].Value,
            CultureInfo.InvariantCulture))];
        List<Socket> staying = [];
        for (int i = 1; i <= 4; i++)
        {
            server.Connect().Dispose();
            Shell.Until("the visitor to leave", () => Clients().Sum() == staying.Count);
            staying.Add(server.Connect());
            Shell.Until("the client to be served", () => Clients().Sum() == staying.Count);
        }
        Assert.Equal([2, 2], Clients());
        staying.ForEach(client => client.Dispose());
    }

    [Needs("sfdisk", "qemu-img")]
    public void An_mbr_partition_table_survives()
    {
        _cluster.Cli("image", "create", "vol/mbr", "--size", "32M").Ok();
        using TemporaryFile disk = TemporaryFile.Zeros(32 << 20), back = TemporaryFile.Empty();
        Shell.Run("sh", "-c", $"printf 'label: dos\\nstart=2048,size=16384,type=83\\n' | sfdisk -q {disk.Path}").Ok();
        using NbdServerProcess server = NbdServerProcess.Start(_cluster, "vol/mbr");
        Shell.Run("qemu-img", "convert", "-n", "-f", "raw", "-O", "raw", disk.Path, server.Uri).Ok();
        Shell.Run("qemu-img", "convert", "-f", "raw", "-O", "raw", server.Uri, back.Path).Ok();
        Assert.Equal(disk.Digest(), back.Digest());
        Assert.Contains("start=        2048, size=       16384, type=83",
            Shell.Run("sfdisk", "-d", back.Path).Ok().Output, StringComparison.Ordinal);
    }

    [Needs("qemu-io")]
    public void A_second_writer_is_refused_and_takes_over_only_when_told()
    {
        _cluster.Cli("image", "create", "vol/owned", "--size", "16M").Ok();
        using NbdServerProcess first = NbdServerProcess.Start(_cluster, "vol/owned");
        _cluster.Cli("nbd", "vol/owned", "--listen", first.Socket + "2").Refused(5, "owned");
        using NbdServerProcess second = NbdServerProcess.Start(_cluster, "vol/owned", "--take-over");
        CommandResult late = Shell.Run("qemu-io", "-f", "raw", "-c", "write -P 1 0 4k", first.Uri);
        Assert.True(late.Code != 0 || late.Output.Contains("failed", StringComparison.Ordinal),
            late.Output + late.Error);
        Shell.Run("qemu-io", "-f", "raw", "-c", "write -P 2 0 4k", "-c", "read -P 2 0 4k", second.Uri).Ok();
    }

    private static int Count(string text, string part) =>
        (text.Length - text.Replace(part, "", StringComparison.Ordinal).Length) / part.Length;

    /// <summary>Started once for all tests of the class.</summary>
    public sealed class OneCluster : IDisposable
    {
        internal VstartCluster Cluster { get; } = VstartCluster.Start("--size", "3G", "--pgs", "16");

        public void Dispose() => Cluster.Dispose();
    }

    /// <summary>A file that is gone after the test.</summary>
    private sealed class TemporaryFile : IDisposable
    {
        public string Path { get; } = System.IO.Path.GetTempFileName();

        public static TemporaryFile Empty() => new();

        public static TemporaryFile Zeros(long bytes)
        {
            TemporaryFile file = new();
            using FileStream stream = File.OpenWrite(file.Path);
            stream.SetLength(bytes);
            return file;
        }

        /// <summary>Incompressible and without holes.</summary>
        public static TemporaryFile Random(long bytes)
        {
            TemporaryFile file = new();
            Prng prng = new(77);
            byte[] chunk = new byte[1 << 20];
            using FileStream stream = File.OpenWrite(file.Path);
            for (long at = 0; at < bytes; at += chunk.Length)
            {
                for (int i = 0; i < chunk.Length; i += 8) { BitConverter.TryWriteBytes(chunk.AsSpan(i), prng.Next()); }
                stream.Write(chunk);
            }
            return file;
        }

        public string Digest()
        {
            using FileStream stream = File.OpenRead(Path);
            return Convert.ToHexString(SHA256.HashData(stream));
        }

        public void Dispose() => File.Delete(Path);
    }
}
