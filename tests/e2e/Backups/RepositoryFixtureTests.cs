using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.E2e.Packages;
using Xunit;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>Goal: released repositories stay readable, and docs/internals/repository-format.md suffices to read them.
/// Method: fastblock and a separate reader restore each backup of a fixture.</summary>
[Collection(E2eCollection.Name)]
public sealed class RepositoryFixtureTests
{
    [Needs("qemu-img", "xz")]
    public void Fastblock_reads_format_1()
    {
        using UnpackedRepositories shell = new();
        shell.Run("""
            test $(wc -l < expected) = 8
            while read -r repo backup model; do
                case $backup in *secret*) key='--plain --image-key new.key';; *) key=;; esac
                fastblock image export $backup out --force --repo $repo $key
                same out $model
            done < expected
            fastblock backup verify --repo sealed.repo
            """);
    }

    [NeedsRelease("0.4.0")]
    public void A_plan_of_the_previous_release_goes_on_incrementally()
    {
        using BackupRig rig = new();
        rig.Run($$"""
            old() { '{{TestPackages.Released("0.4.0")}}' "$@"; }
            start() { $1 vstart --dir ../old --osds 1 --pgs 4 --size 2G --nbd-port 0 --no-bench --detach; }
            trap 'fastblock vstart stop --dir ../old' EXIT
            start old
            export FASTBLOCK_CONFIG=$PWD/../old/fastblock.toml
            head -c 32M /dev/urandom > first.raw; old image import first.raw vol/x
            old repo add nas $PWD/nas --out nas.repo; old backup plan add vol/x --every 10s --keep last=99
            first=$(old backup now vol/x | grep -om1 '@[0-9]*-[0-9.]*')
            old vstart stop --dir ../old; start fastblock

            fastblock bench rw vol/x --fill --range 512K --time 0.1; fastblock image export vol/x last.raw
            for _ in $(seq 200); do
                fastblock image export vol/x@latest - --repo nas.repo | cmp -s - last.raw && break || sleep 1
            done
            fastblock backup restore vol/x$first vol/first; fastblock image export vol/first - | cmp - first.raw
            fastblock backup restore vol/x vol/last; fastblock image export vol/last - | cmp - last.raw
            test "$(cksum < first.raw)" != "$(cksum < last.raw)"
            test $(ls nas/series | wc -l) = 1; test $(du -sm nas | cut -f1) -lt 36
            """);
    }

    [Needs("qemu-img", "xz", "zstd", "/usr/lib/python3/dist-packages/cryptography/__init__.py")]
    public void A_reader_that_follows_the_page_reads_format_1()
    {
        using UnpackedRepositories shell = new();
        shell.Run("""
            next=old.key
            while read -r repo backup model; do
                case $backup in *secret*) key=$next next=new.key;; *) key=;; esac
                read_backup.py $repo $backup out $key
                same out $model
                rm out
            done < expected
            """);
        Assert.Equal("""
            vol/data@20270101-091121 bytes=1048576 tables=1 layers=1
            vol/secret@20270101-091121 bytes=1048576 tables=1 layers=1
            vol/data@20270101-091141 bytes=1048576 tables=1 layers=1
            vol/secret@20270101-091141 bytes=1048576 tables=1 layers=2
            vol/disk@20270101-091034 bytes=274877923328 tables=2 layers=1
            vol/disk@20270101-091045 hidden bytes=274877923328 tables=2 layers=2
            vol/disk@20270101-091100 bytes=274877916672 tables=2 layers=3
            standby lyon
            """, shell.Run("read_backup.py sealed.repo").TrimEnd());
    }
}
