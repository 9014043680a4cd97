using System;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: Linux uses a volume over NVMe/RDMA with what it has. Method: its driver, nvme-cli and a gateway in
/// one guest with soft-RoCE.</summary>
internal static class NvmfRdmaSteps
{
    private const string Nqn = "nqn.2026-01.io.fastblock:rdma";

    /// <summary>Makes the image vol/rdma and a subsystem, starts a gateway, uses it and stops it.</summary>
    /// <param name="guest">Has rxe0, no NVMe disk, and a running cluster with the pool vol.</param>
    /// <param name="config">Path in the guest of the cluster's configuration, for FASTBLOCK_CONFIG. It has no
    /// section [nvmf].</param>
    /// <param name="address">Address of rxe0 for the gateway, whose port 4420 is free.</param>
    public static void Run(NvmfGuest guest, string config, string address = "192.0.2.5")
    {
        string Do(string line) => guest.Run($"export FASTBLOCK_CONFIG={config}; {line}");
        string target = $"-t rdma -a {address} -s 4420 --hostnqn={Nqn}-host";
        _ = Do($"fastblock image create vol/rdma --size 32M && fastblock subsystem create {Nqn} --allow any && "
            + $"fastblock subsystem add {Nqn} vol/rdma");
        Assert.Contains("cannot listen on rdma://10.0.2.15:4420: no RDMA device has the address",
            Do($"(cat {config}; echo '[nvmf]'; echo 'listen = [\"rdma://10.0.2.15\"]') > {config}.nvmf; "
                + $"! fastblock nvmf --name rdma -c {config}.nvmf"), StringComparison.Ordinal);
        _ = Do($"(fastblock nvmf --name rdma --core-mask 0x3 --poll sleep --listen {address}:4420 "
            + $"--listen rdma://{address}:4420 --trust-network {address}/24 --metrics 127.0.0.1:9420 & "
            + "echo $! > /tmp/nvmf.pid; wait $!; echo $? > /tmp/nvmf.code) > /tmp/nvmf.log 2>&1 &");
        _ = guest.UntilRuns("grep 'metrics at' /tmp/nvmf.log || test -e /tmp/nvmf.code");
        Assert.Contains($"listening at rdma://{address}:4420", Do("cat /tmp/nvmf.log"), StringComparison.Ordinal);

        string log = Do($"nvme discover {target}");
        Assert.Matches($@"trtype: +tcp\n(.+\n)+?subnqn: +{Nqn}\n", log);
        Assert.Matches($@"trtype: +rdma\n(.+\n){{5}}subnqn: +{Nqn}\n(.+\n)+?rdma_qptype: +connected\n", log);
        _ = Do($"nvme connect {target} -n {Nqn} --nr-io-queues=2");
        string disk = guest.UntilRuns("ls /dev/nvme*n1");
        Assert.Matches("""rdma_queues\{core="1"\} 1\b""", Do("wget -q -O - http://127.0.0.1:9420/metrics"));

        // In capsules and by RDMA READ, aligned or not; what follows the data is a hole.
        _ = Do("head -c 1048576 /dev/urandom > /tmp/data");
        foreach ((int bytes, int count) in ((int, int)[])[(512, 9), (4096, 9), (4608, 9), (1 << 20, 1)])
        {
            _ = Do($"dd if=/tmp/data of={disk} bs={bytes} count={count} seek=1 oflag=direct && "
                + $"dd if={disk} of=/tmp/back bs={bytes} count={count} skip=1 iflag=direct && "
                + $"head -c {bytes * count} /tmp/data | cmp - /tmp/back");
        }
        _ = Do($"dd if={disk} of=/tmp/back bs=1M count=1 skip=2 iflag=direct && "
            + "head -c 1048576 /dev/zero | cmp - /tmp/back");
        _ = Do($"nvme resv-register {disk} --nrkey=0x11 --rrega=0");
        Assert.Matches(@"regctl +: 1\b", Do($"nvme resv-report {disk} --eds"));

        _ = Do($"mkfs.ext4 -q -E lazy_itable_init=1,lazy_journal_init=1 {disk} && mount {disk} /data");
        _ = Do("cd /data && for i in 1 2 3; do head -c 700000 /dev/urandom > f$i; done && sha256sum f? > sums");
        _ = Do($"umount /data && nvme disconnect -n {Nqn} && nvme connect {target} -n {Nqn}");
        disk = guest.UntilRuns("ls /dev/nvme*n1");
        _ = Do($"mount {disk} /data && (cd /data && sha256sum -c sums) && umount /data && nvme disconnect -n {Nqn}");

        _ = Do("kill $(cat /tmp/nvmf.pid)");
        Assert.Equal("0", guest.UntilRuns("grep . /tmp/nvmf.code"));
        Assert.DoesNotContain("lost a connection", Do("cat /tmp/nvmf.log"), StringComparison.Ordinal);
    }
}
