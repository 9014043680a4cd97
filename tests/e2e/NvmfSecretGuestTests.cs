using System;
using System.IO;
using System.Text.RegularExpressions;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: Linux itself uses secrets and TLS as the manual says. Method: Linux 6.12, nvme-cli and tlshd in a
/// guest, which is another host in each step. Its data is also read by NBD.</summary>
[Collection(E2eCollection.Guests)]
public sealed class NvmfSecretGuestTests
{
    /// <summary>One guest for all of it, since its start takes longest.</summary>
    [Needs("qemu-system-x86_64", "busybox", "cpio", "mkfs.ext4", "nbdcopy")]
    public void Linux_proves_who_it_is()
    {
        using Debian13Guest guest = new();
        using VstartCluster cluster = VstartCluster.Start("--size", "256M", "--pgs", "4");
        cluster.Cli("image", "create", "vol/disk", "--size", "2M").Ok();
        cluster.Cli("image", "create", "vol/wide", "--size", "2M").Ok();
        cluster.Cli("subsystem", "create", "db").Ok();
        cluster.Cli("subsystem", "add", "db", "vol/disk").Ok();
        cluster.Cli("subsystem", "add", "db", "vol/wide", "--block-size", "4096").Ok();
        int wildcardPort = TestPorts.Next();
        using NvmfProcess gateway = new(cluster, "a", "--core-mask", "0x3", "--listen", $"0.0.0.0:{wildcardPort}");

        Steps steps = new(cluster, gateway, guest);
        steps.FollowAllow();
        steps.ProveOneWay();
        steps.ProveAtBoot();
        steps.ProveBothWays();
        steps.ChangeSecret();
        steps.UseTls(hmac: 1);
        steps.UseTls(hmac: 2);
        steps.CombineTlsAndSecret();
        steps.UseLargeBlocks();
        steps.Discover(wildcardPort);
    }

    private sealed class Steps(VstartCluster cluster, NvmfProcess gateway, Debian13Guest guest)
    {
        private readonly string _subsystem = cluster.Cli("subsystem", "ls", "--json").Json()
            .GetProperty("subsystems")[0].GetProperty("nqn").GetString()!;
        private int _hosts;
        private string _host = "";

        /// <summary>A slow machine must not end a connection.</summary>
        private string ConnectCommand =>
            $"nvme connect -t tcp -a 127.0.0.1 -s {gateway.Port} -n {_subsystem} --keep-alive-tmo=120";

        /// <summary>Runs the line that 'subsystem allow' prints, with the secret that it has made.</summary>
        public void FollowAllow()
        {
            BecomeNewHost();
            string line = cluster.Cli("subsystem", "allow", "db", _host, "--json").Json().GetProperty("hosts")[0]
                .GetProperty("nvme_connect")[0].GetString()!;
            _ = guest.UntilRuns($"{line} --keep-alive-tmo=120");
            MoveData();
            Disconnect();
        }

        public void ProveOneWay()
        {
            BecomeNewHost();
            string secret = NewSecret();
            Allow("--secret-file", Keep(secret));
            _ = Connect($"--dhchap-secret {secret}");
            MoveData();
            Disconnect();
            AssertRefused($"--dhchap-secret {NewSecret()}", "it has another secret");
            AssertRefused("", "has it a secret?");
        }

        /// <summary>The command of fastblock-connect.service, which has no secret in its arguments.</summary>
        public void ProveAtBoot()
        {
            BecomeNewHost();
            string secret = NewSecret();
            Allow("--secret-file", Keep(secret));
            string hosts = $$"""[{"hostnqn": "{{_host}}", "hostid": "{{_host[^36..]}}", "dhchap_key": "{{secret}}"}]""";
            _ = guest.Run($"echo '{hosts}' > /etc/nvme/config.json");
            _ = guest.UntilRuns($"nvme connect-all -t tcp -a 127.0.0.1 -s {gateway.Port} --keep-alive-tmo=120 && "
                + $"grep {_subsystem} /sys/class/nvme/*/subsysnqn");
            MoveData();
            _ = guest.Run("nvme disconnect-all && rm /etc/nvme/config.json");
        }

        public void ProveBothWays()
        {
            BecomeNewHost();
            string secret = NewSecret(hmac: 3), own = NewSecret(hmac: 2);
            Allow("--secret-file", Keep(secret), "--controller-secret-file", Keep(own));
            _ = Connect($"--dhchap-secret {secret} --dhchap-ctrl-secret {own}");
            _ = guest.Run("dmesg | grep 'controller authenticated'");
            MoveData();
            Disconnect();
            AssertRefused($"--dhchap-secret {secret} --dhchap-ctrl-secret {NewSecret()}", "does not accept");
            _ = guest.Run("dmesg | grep 'controller authentication failed'");
        }

        /// <summary>A connected host proves itself again: the new secret passes, and the old one does not.</summary>
        public void ChangeSecret()
        {
            const string Proofs = "dmesg | grep -c 'authenticated with hash'";
            BecomeNewHost();
            string old = NewSecret(), next = NewSecret();
            Allow("--secret-file", Keep(old));
            string controller = $"/sys/class/nvme/{Connect($"--dhchap-secret {old}")}";
            string id = guest.Run($"cat {controller}/cntlid");
            Allow("--secret-file", Keep(next));
            // A second controller shows when the gateway knows the new secret.
            _ = guest.Run($"nvme disconnect -d {Connect($"--dhchap-secret {next} --duplicate-connect")}");

            _ = guest.Run($"{Proofs} > /tmp/proofs && echo {next} > {controller}/dhchap_secret");
            _ = guest.UntilRuns($"test $({Proofs}) -gt $(cat /tmp/proofs)");
            MoveData();
            Assert.Equal(id, guest.Run($"cat {controller}/cntlid")); // it has not connected anew

            _ = guest.Run($"echo {old} > {controller}/dhchap_secret");
            _ = guest.UntilRuns($"grep connecting {controller}/state");
            Disconnect();
        }

        /// <param name="hmac">1 for SHA-256, 2 for SHA-384.</param>
        public void UseTls(int hmac)
        {
            BecomeNewHost();
            string key = guest.Run($"nvme gen-tls-key --hmac={hmac}");
            Allow("--tls-key-file", Keep(key));
            Insert(key);
            AssertEncrypted(Connect("--tls"));
            MoveData();
            Disconnect();
            AssertRefused("", "it has to connect by TLS");
            Insert(guest.Run($"nvme gen-tls-key --hmac={hmac}"));
            AssertRefused("--tls", "TLS: binder does not verify");

            // With this option, nvme-cli names the key in the newer form.
            AssertEncrypted(Connect($"--tls --tls-key={key}"));
            _ = guest.Run($"grep 'NVMe1R0{hmac} {_host}' /proc/keys");
            MoveData();
            Disconnect();
        }

        public void CombineTlsAndSecret()
        {
            BecomeNewHost();
            string key = guest.Run("nvme gen-tls-key --hmac=1"), secret = NewSecret();
            Allow("--tls-key-file", Keep(key), "--secret-file", Keep(secret));
            Insert(key);
            AssertEncrypted(Connect($"--tls --dhchap-secret {secret} --hdr-digest --data-digest"));
            MoveData();
            Disconnect();
            AssertRefused("--tls", "has it a secret?");
        }

        public void UseLargeBlocks()
        {
            BecomeNewHost();
            Allow("--no-secret"); // QEMU connects for the guest, as the gateway's own user
            _ = Connect("");
            Assert.Equal("512", guest.Run($"blockdev --getss {DiskOf(1)}"));
            Assert.Equal("4096", guest.Run($"blockdev --getss {DiskOf(2)}"));
            Assert.Equal("2097152", guest.Run($"blockdev --getsize64 {DiskOf(2)}"));
            MoveData(2, "vol/wide");
            Disconnect();
        }

        /// <summary>Asks at an address that is not the gateway's towards the monitors.</summary>
        public void Discover(int wildcardPort)
        {
            string log = guest.Run($"nvme discover -t tcp -a 127.0.0.7 -s {wildcardPort}");
            Assert.Matches($@"trsvcid: +{wildcardPort}\s+subnqn: +{Regex.Escape(_subsystem)}\s+traddr: +127\.0\.0\.7\s",
                log);
            Assert.DoesNotContain("0.0.0.0", log, StringComparison.Ordinal);
        }

        private void BecomeNewHost()
        {
            string id = $"{++_hosts:x8}-1111-4111-8111-111111111111";
            _host = $"nqn.2014-08.org.nvmexpress:uuid:{id}";
            _ = guest.Run($"echo {_host} > /etc/nvme/hostnqn && echo {id} > /etc/nvme/hostid");
        }

        private string NewSecret(int hmac = 1) => guest.Run($"nvme gen-dhchap-key -m {hmac} -n {_host}");

        /// <returns>Path of a new file with the secret.</returns>
        private string Keep(string secret)
        {
            string path = Path.Combine(cluster.Root, Path.GetRandomFileName());
            File.WriteAllText(path, secret + "\n");
            return path;
        }

        private void Allow(params string[] options) =>
            cluster.Cli(["subsystem", "allow", "db", _host, .. options]).Ok();

        private void Insert(string key) =>
            _ = guest.Run($"nvme check-tls-key --keydata={key} --hostnqn={_host} --subsysnqn={_subsystem} --insert");

        /// <summary>Tries until the gateway has heard of the host.</summary>
        /// <returns>Name of the controller.</returns>
        private string Connect(string options) =>
            Regex.Match(guest.UntilRuns($"{ConnectCommand} {options}"), @"device: (nvme\d+)").Groups[1].Value;

        private void Disconnect() => _ = guest.Run($"nvme disconnect -n {_subsystem}");

        /// <summary>Tries until the gateway logs the reason: it leaves out refusals that follow each other.</summary>
        private void AssertRefused(string options, string reason)
        {
            int before = gateway.Log.Length;
            Shell.Until($"the gateway to say '{reason}'", () =>
            {
                Assert.NotEqual(0, guest.Try($"{ConnectCommand} {options}").Code);
                return gateway.Log.AsSpan(before).Contains(reason, StringComparison.Ordinal);
            });
        }

        private void AssertEncrypted(string controller) =>
            Assert.Matches("^[0-9a-f]{8}$", guest.Run($"cat /sys/class/nvme/{controller}/tls_key"));

        /// <summary>Waits for the disk of a volume. Names with a 'c' are its paths.</summary>
        private string DiskOf(int nsid) => guest.UntilRuns(
            $"cd /sys/block && disk=$(grep -lx {nsid} nvme*/nsid | grep -v c) && ls /dev/${{disk%/nsid}}");

        /// <summary>Fills a volume by small and large writes, and reads it back.</summary>
        private void MoveData(int nsid = 1, string image = "vol/disk")
        {
            string disk = DiskOf(nsid), write = $"dd if=/tmp/data of={disk} oflag=direct";
            string sum = guest.Run("head -c 2097152 /dev/urandom > /tmp/data && sha256sum < /tmp/data");
            _ = guest.Run($"{write} bs=4k count=16 && {write} bs=64k skip=1 seek=1 count=15 && "
                + $"{write} bs=1M skip=1 seek=1");
            Assert.Equal(sum, guest.Run($"dd if={disk} bs=1M iflag=direct 2> /dev/null | sha256sum"));
            using NbdServerProcess reader = NbdServerProcess.Start(cluster, image, "--read-only");
            Assert.Equal(sum[..64], reader.Digest());
        }
    }
}
