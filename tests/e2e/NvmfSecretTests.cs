using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using System.Text.RegularExpressions;
using Fastblock.Roles.Shared.HostKeys;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: a host gets its volume only if it proves who it is, as an operator has told the cluster. Method:
/// an initiator of our own on real sockets, OpenSSL's client for TLS, and SPDK's initiator where it is
/// installed.</summary>
[Collection(E2eCollection.Name)]
public sealed class NvmfSecretTests
{
    private const string Secret = "DHHC-1:01:AQgPFh0kKzI5QEdOVVxjanF4f4aNlJuiqbC3vsXM09pl1OOC:";
    private const string Own = "DHHC-1:00:AAcOFRwjKjE4P0ZNVFtiaXB3foWMk5qhqK+2vcTL0tk/PUPo:";
    private const string Tls = "NVMeTLSkey-1:01:VRLbtnN9AQb2WXW3c9+wEf/DRLz0QuLdbYvEhwtdWwNf9LrZ:";
    private const string Spdk = "spdk_nvme_perf";
    private const int WrongSecret = 1;

    private static readonly HostName Host = HostName.Number(1), TlsHost = HostName.Number(2);

    [Needs("openssl")]
    public void Hosts_with_secrets_prove_who_they_are()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "4");
        using NvmfProcess gateway = new(cluster, "a", "--core-mask", "0x3");
        string nqn = MakeSubsystem(cluster, gateway);
        IPEndPoint address = new(IPAddress.Loopback, gateway.Port);
        List<SocketWire> wires = [];
        try
        {
            HostController host = HostController.Connect(Connect, Host, nqn, queues: 3, keepAliveMillis: 0,
                proof: new ProvingHost(Host.Nqn, nqn, Secret, Own) { Groups = [2] });
            foreach (HostQueue one in host.Queues) { _ = one.Run(NvmeCommand.Write(1, 0, 8), new byte[4096]).Ok(); }
            HostQueue queue = HostQueue.Over(Connect());
            _ = queue.Connect(Host, nqn).Ok();
            Assert.Equal(WrongSecret, new ProvingHost(Host.Nqn, nqn, Own).Prove(queue));
        }
        finally
        {
            foreach (SocketWire wire in wires) { wire.Dispose(); }
        }
        string right = Handshake(gateway.Port, nqn, Tls), wrong = Handshake(gateway.Port, nqn,
            Tls.Replace(":01:", ":00:", StringComparison.Ordinal));
        Assert.Contains("ESTABLISHED", right, StringComparison.Ordinal);
        Assert.DoesNotContain("ESTABLISHED", wrong, StringComparison.Ordinal);

        SocketWire Connect()
        {
            SocketWire wire = new(address);
            wires.Add(wire);
            return wire;
        }
    }

    [Needs("openssl")]
    public void One_command_makes_a_secret_and_prints_how_the_host_connects()
    {
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "4");
        using NvmfProcess gateway = new(cluster, "a");
        cluster.Cli("image", "create", "vol/disk", "--size", "16M").Ok();
        string first = PrintedLine("create", "db", "--allow", Host.Nqn);
        cluster.Cli("subsystem", "add", "db", "vol/disk").Ok();
        Assert.Equal(first, PrintedLine("allow", "db", Host.Nqn));
        Read(first);
        string second = PrintedLine("allow", "db", Host.Nqn, "--new-secret");
        Assert.NotEqual(first, second);
        Read(second);
        cluster.Cli("subsystem", "allow", "db", Host.Nqn, "--no-secret").Refused(5, "subsystem deny db");
        cluster.Cli("subsystem", "allow", "db", TlsHost.Nqn, "--no-secret").Ok();
        cluster.Cli("subsystem", "allow", "db", TlsHost.Nqn).Refused(5, "--new-secret");
        Assert.Single(Enumerable.Range(0, 4).AsParallel().WithDegreeOfParallelism(4)
            .Select(_ => PrintedLine("allow", "db", HostName.Number(4).Nqn)).Distinct());
        cluster.Cli("subsystem", "allow", "db", "any").Ok();
        cluster.Cli("subsystem", "allow", "db", HostName.Number(3).Nqn).Refused(5, "--new-secret");

        string file = Path.Combine(cluster.Root, "disk.secret");
        cluster.Cli("nvmf", "vol/disk", "--listen", "0.0.0.0:0").Refused(2, "--secret-file");
        using NvmfProcess single = new(cluster, "b", "vol/disk", "--read-only", "--secret-file", file);
        Shell.Until("the line for hosts", () => single.Log.Contains("nvme connect", StringComparison.Ordinal));
        string kept = File.ReadAllText(file).Trim();
        Assert.DoesNotContain(kept, single.Log, StringComparison.Ordinal);
        Assert.Equal("600", Shell.Run("stat", "--format=%a", file).Output.Trim());
        single.Kill();
        single.StartAgain();
        Read(single.Log.Replace("\"$(cat disk.secret)\"", kept, StringComparison.Ordinal));

        string PrintedLine(params string[] arguments) => cluster.Cli(["subsystem", .. arguments, "--json"]).Json()
            .GetProperty("hosts")[0].GetProperty("nvme_connect")[0].GetString()!;
    }

    [Needs]
    public void The_initiator_of_SPDK_proves_who_it_is()
    {
        Assert.SkipUnless(Shell.Has(Spdk), $"{Spdk} is not in the PATH: no package has it");
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "4");
        using NvmfProcess gateway = new(cluster, "a", "--core-mask", "0x3");
        string nqn = MakeSubsystem(cluster, gateway);
        string secret = Path.Combine(cluster.Root, "host"), other = Path.Combine(cluster.Root, "own");
        string tls = Path.Combine(cluster.Root, "tls"), wrong = Keep(cluster, "wrong",
            Tls.Replace(":01:", ":00:", StringComparison.Ordinal));
        Assert.True(Reads(Host, "--dhchap-key", secret, "--dhchap-ctrlr-key", other));
        Assert.False(Reads(Host, "--dhchap-key", other));
        Assert.False(Reads(Host));
        Assert.True(Reads(TlsHost, "-S", "ssl", "--psk-path", tls));
        Assert.False(Reads(TlsHost, "-S", "ssl", "--psk-path", wrong));
        Assert.False(Reads(TlsHost));

        bool Reads(HostName host, params string[] proof) => Shell.Run(Spdk, [
            "--no-huge", "-s", "512", "-q", "4", "-o", "4096", "-w", "randread", "-t", "1", "-c", "0x1", "-r",
            $"trtype:TCP adrfam:IPv4 traddr:127.0.0.1 trsvcid:{gateway.Port} subnqn:{nqn} hostnqn:{host.Nqn}",
            .. proof]).Output.Contains("IOPS", StringComparison.Ordinal);
    }

    /// <summary>Connects as a line of 'nvme connect' says, and reads a block.</summary>
    private static void Read(string line)
    {
        Match words = Regex.Match(line, @"nvme connect -t tcp -a (\S+) -s (\d+) -n (\S+) .*--dhchap-secret (\S+)");
        Assert.True(words.Success, line);
        IPEndPoint address = IPEndPoint.Parse($"{words.Groups[1]}:{words.Groups[2]}");
        string nqn = words.Groups[3].Value;
        ProvingHost proof = new(Host.Nqn, nqn, words.Groups[4].Value);
        Shell.Until("the gateway to know the secret", () =>
        {
            using SocketWire wire = new(address);
            HostQueue queue = HostQueue.Over(wire);
            return queue.Connect(Host, nqn).Status == 0 && proof.Prove(queue) == 0;
        });
        using SocketWire admin = new(address), io = new(address);
        Queue<SocketWire> wires = new([admin, io]);
        HostController host = HostController.Connect(wires.Dequeue, Host, nqn, keepAliveMillis: 0, proof: proof);
        Shell.Until("the volume", () => host.Queues[0].Run(NvmeCommand.Read(1, 0, 8)).Status == 0);
    }

    /// <summary>Makes a subsystem for two hosts with secrets, and waits until the gateway knows it.</summary>
    /// <returns>Its NQN.</returns>
    private static string MakeSubsystem(VstartCluster cluster, NvmfProcess gateway)
    {
        cluster.Cli("image", "create", "vol/disk", "--size", "16M").Ok();
        cluster.Cli("subsystem", "create", "db").Ok();
        cluster.Cli("subsystem", "add", "db", "vol/disk").Ok();
        cluster.Cli("subsystem", "allow", "db", TlsHost.Nqn, "--tls-key-file", Keep(cluster, "tls", Tls)).Ok();
        cluster.Cli("subsystem", "allow", "db", Host.Nqn, "--secret-file", Keep(cluster, "host", Secret),
            "--controller-secret-file", Keep(cluster, "own", Own)).Ok();
        string nqn = cluster.Cli("subsystem", "ls", "--json").Json().GetProperty("subsystems")[0]
            .GetProperty("nqn").GetString()!;
        Shell.Until("the gateway to know the secret", () =>
        {
            using SocketWire wire = new(new IPEndPoint(IPAddress.Loopback, gateway.Port));
            return HostQueue.Over(wire).Connect(Host, nqn).Status == 0;
        });
        return nqn;
    }

    /// <summary>Begins with TLS as the host would, and ends.</summary>
    private static string Handshake(int port, string nqn, string key)
    {
        Assert.Null(TlsSecret.Read(key, out TlsSecret? secret));
        string identity = $"NVMe0R01 {TlsHost.Nqn} {nqn}";
        return Shell.Run("sh", "-c", $"openssl s_client -connect 127.0.0.1:{port} -tls1_3 -brief -psk_identity "
            + $"'{identity}' -psk {Convert.ToHexStringLower(secret!.KeyOf(TlsHost.Nqn, identity))} "
            + "< /dev/null 2>&1").Output;
    }

    private static string Keep(VstartCluster cluster, string name, string secret)
    {
        string path = Path.Combine(cluster.Root, name);
        File.WriteAllText(path, secret);
        // SPDK takes no file that others can read.
        if (OperatingSystem.IsLinux()) { File.SetUnixFileMode(path, UnixFileMode.UserRead | UnixFileMode.UserWrite); }
        return path;
    }
}
