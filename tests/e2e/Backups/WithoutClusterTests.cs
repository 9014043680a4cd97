using System;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>Goal: <c>nbd</c> and <c>image export</c> need only a repository file, and never hide damage.</summary>
[Collection(E2eCollection.Name)]
public sealed class WithoutClusterTests : IDisposable
{
    /// <summary>Damages the first frame of vol/disk.</summary>
    private const string Rot = """
        pack=$(ls plain/series/*/pack-* | sed -n 1p)
        echo rot | dd of=$pack bs=1 seek=30 conv=notrunc status=none
        """;

    private readonly UnpackedRepositories _shell = new();

    public void Dispose() => _shell.Dispose();

    [Needs("qemu-img", "xz", "strace")]
    public void An_export_writes_files_and_pipes_and_connects_to_nobody() => _shell.Run("""
        strace -fo calls --seccomp-bpf -e socket fastblock image export vol/disk@latest a.qcow2 --repo sealed.repo
        if grep AF_INET calls; then exit 1; fi
        fastblock image export vol/disk - --format qcow2 --repo plain.repo --key missing | cat > b.qcow2
        for file in a.qcow2 b.qcow2; do qemu-img check $file; same $file $(model disk); done
        fastblock image export vol/data - --repo sealed.repo | cmp - $(model data)
        """);

    [Needs("qemu-img", "xz")]
    public void Damage_fails_an_export_or_is_listed()
    {
        _shell.Try($"{Rot}\nfastblock image export vol/disk out --repo plain.repo").Refused(1, "--skip-damaged");
        _shell.Try("fastblock image export vol/disk out --repo plain.repo --skip-damaged").Refused(1,
            "ranges:\n  4096 bytes at byte 0\n  8192 bytes at byte 8192\n  102400 bytes at byte 28672\n");
        _shell.Run("""
            qemu-io -f raw -c 'write -z 0 4k' -c 'write -z 8k 8k' -c 'write -z 28k 100k' $(model disk)
            same out $(model disk)
            """);
    }

    [Needs("qemu-img", "xz", "nbdcopy")]
    public void A_server_outlasts_an_outage_and_damage() => _shell.Run($"""
        serve vol/disk@latest --repo sealed.repo
        mv sealed away
        nbdcopy $uri out & copy=$!
        logged 'reads wait'
        mv away sealed
        wait $copy
        same out $(model disk)
        same $uri $(model disk)
        nbdinfo --is read-only $uri
        stop
        {Rot}
        serve vol/disk --repo plain.repo
        qemu-io -rf raw -c 'read 0 4k' -c 'read 8k 4k' -c 'read 4k 4k' $uri > said || :
        test $(grep -c Input/output said) = 2
        test $(grep -c 'corrupt at byte 16' log) = 1
        mv plain away
        nbdinfo --map $uri &
        logged 'reads wait'
        stop
        wait
        """);

    [Needs("xz", "strace", "curl")]
    public void A_hung_server_of_a_backup_is_not_healthy()
    {
        Shell.RequireMounts(); // only root may trace a process that is not its child
        _shell.Run("""
            serve vol/disk --repo plain.repo --metrics 127.0.0.1:0
            logged 'metrics at'
            url=$(sed -n 's,.*metrics at \(.*\)/metrics,\1/health,p' log)
            says() { until [[ $(curl -s --noproxy '*' $url) = *$1* ]]; do sleep 0.2; done; }
            says serving
            strace -o calls -p $server -e io_uring_enter -e inject=io_uring_enter:delay_enter=600s & tracer=$!
            says 'reactor 0 does not answer'
            kill -9 $tracer
            says serving
            stop
            """);
    }

    [Needs("xz", "nbdcopy")]
    public void An_old_backup_still_opens_with_the_key_of_its_time()
    {
        _shell.Run("""
            read -r repo backup model < <(grep secret expected)
            serve $backup --repo $repo --image-key <(cat old.key)
            nbdcopy $uri - | cmp - $model
            stop
            fastblock image export $backup - --repo $repo --plain --image-key old.key | cmp - $model
            """);
        _shell.Try("fastblock nbd vol/secret --socket s --repo sealed.repo --image-key old.key")
            .Refused(8, "does not open it");
    }

    [NeedsTheory("xz")]
    [InlineData("image export vol/secret out --repo sealed.repo", 2, "or give --plain")]
    [InlineData("image export vol/data out --repo sealed.repo --image-key new.key", 8, "is not encrypted")]
    [InlineData("image export vol/db out --repo sealed.repo", 2, "vol/data, vol/secret")]
    [InlineData("image export vol/gone out --repo sealed.repo", 3, "has no backup")]
    [InlineData("nbd vol/disk --socket s --repo plain.repo --take-over", 2, "--repo takes no --take-over")]
    [InlineData("nbd vol/none --listen 0.0.0.0:10809 --repo plain.repo", 2, "--trust-network")]
    public void Mistakes_are_refused(string command, int code, string words) =>
        _shell.Try($"fastblock {command}").Refused(code, words);
}
