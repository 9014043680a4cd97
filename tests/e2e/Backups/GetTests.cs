using System;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>Goal: <c>backup get</c> saves a whole file or nothing. A script stands in for guestfish, whose appliance
/// boots too slowly; tests/soak/single-files.sh has the real one.</summary>
[Collection(E2eCollection.Name)]
public sealed class GetTests : IDisposable
{
    /// <summary>A disk with one file system, in which every path is a file of five bytes. $SEND prints them.</summary>
    private const string StandIn = """
        cat > guestfish <<'END'
        #!/bin/bash
        while read -r command rest; do
            case $command in
                echo) echo $rest ;;
                list-filesystems) printf '%s\n' '/dev/sda1: ext4' '/dev/sda2: swap' "$MORE" ;;
                -realpath) echo /file ;;
                statns) printf '%s\n' 'st_mode: 35309' 'st_size: 5' 'st_mtime_sec: 1000' ;;
                download) eval "$SEND" ;;
            esac
        done
        END
        chmod +x guestfish
        mkdir out tmp
        export TMPDIR=$PWD/tmp TOP=$PWD
        """;

    private const string Get = "fastblock backup get vol/disk /file out --repo plain.repo";
    private const string ReadDisk = "qemu-io -rf raw -c \"read 0 4k\" nbd:unix:nbd >&2";

    private readonly UnpackedRepositories _shell = new();

    public void Dispose() => _shell.Dispose();

    [Needs("xz", "qemu-io")]
    public void A_file_is_private_and_is_never_overwritten()
    {
        _shell.Run($"""
            {StandIn}
            SEND='{ReadDisk} && echo text' {Get} --json | grep '"size_bytes": 5'
            test "$(cat out/file) $(stat -c '%a %Y' out/file)" = 'text 700 1000'
            test "$(find out tmp -mindepth 1)" = out/file
            """);
        _shell.Try(Get).Refused(4, "out/file exists");
    }

    [Needs("xz", "qemu-io")]
    public void Damage_is_an_error_even_if_the_appliance_ignores_it()
    {
        _shell.Try($"""
            {StandIn}
            echo rot | dd of=$(ls plain/series/*/pack-* | sed -n 1p) bs=1 seek=30 conv=notrunc status=none
            SEND='{ReadDisk}; echo text' {Get}
            """).Refused(1, "cannot be read at byte 0");
        Assert.Equal("", _shell.Run("find out tmp -mindepth 1"));
    }

    [NeedsTheory("xz")]
    [InlineData("SEND='echo cut'", 1, "has ended early")]
    [InlineData("SEND='echo text; echo libguestfs: error: broken >&2; exit 1'", 1, "guestfish: broken")]
    [InlineData("SEND='kill $PPID; sleep 60'", 1, "interrupted")]
    [InlineData("MORE='/dev/vg/lv: xfs'", 2, "--filesystem:\n  /dev/sda1  ext4\n  /dev/vg/lv  xfs")]
    public void A_failure_leaves_nothing(string setting, int code, string words)
    {
        _shell.Try($"{StandIn}\n{setting} {Get}").Refused(code, words);
        Assert.Equal("", _shell.Run("find out tmp -mindepth 1"));
    }

    [Needs("xz")]
    public void A_name_that_is_taken_meanwhile_is_kept()
    {
        _shell.Try($"{StandIn}\nSEND='echo mine > $TOP/out/file; echo text' {Get}").Refused(4, "exists");
        _shell.Run("test $(cat out/*) = mine");
    }

    [Needs("xz")]
    public void Mistakes_are_refused()
    {
        _shell.Run(StandIn);
        _shell.Try($"PATH=/nowhere ./{Get}").Refused(1, "install the package guestfish");
        _shell.Try($"{Get} --tar").Refused(2, "--tar needs a folder");
        _shell.Try($"{Get} --filesystem /dev/sda2").Refused(3, "has no file system /dev/sda2");
        Refused("vol/disk file", 2, "must begin with a slash");
        Refused("vol/disk /", 2, "give a new one as DEST");
        Refused("vol/disk /file none/", 3, "no folder");
        Refused("vol/gone /file", 3, "has no backup");
        Refused("vol/db /file", 2, "vol/data, vol/secret");
        Refused("vol/secret /file --image-key old.key", 8, "does not open it");

        void Refused(string arguments, int code, string words) =>
            _shell.Try($"fastblock backup get {arguments} --repo sealed.repo").Refused(code, words);
    }
}
