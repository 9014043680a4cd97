using System;
using System.IO;
using System.Text;
using Fastblock.Native.Linux;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Cli.Copy.Formats;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Copy;

/// <summary>Goal: a file gives its disk or an error, and never other bytes. Method: QEMU and the host's packers make
/// the files, which are then cut and changed.</summary>
public sealed class ForeignDiskTests : IDisposable
{
    private const string Stream = "to vmdk d.vmdk -o subformat=streamOptimized";

    /// <summary>Defines "ovf FILE...", which prints a descriptor with these disks, an empty one and a CD.</summary>
    private const string Describe = """
        ovf() {
            echo '<?xml version="1.0" encoding="UTF-8"?><Envelope xmlns:ovf="urn:ovf"><References>'
            for f in d.iso "$@"; do echo "<File ovf:href='$f' ovf:id='id-$f'/>"; done
            echo '</References><DiskSection><Disk ovf:diskId="empty"/>'
            for f; do echo "<Disk ovf:fileRef='id-$f' $more/>"; done
            echo '</DiskSection></Envelope>'
        }
        """;

    private readonly FormatBench _bench = new();
    private readonly byte[] _disk = new byte[(5 << 20) + 512];

    public ForeignDiskTests()
    {
        Random random = new(1);
        random.GetItems("0123456789abcdef"u8, _disk.AsSpan(1, 150_000));
        random.GetItems("0123456789abcdef"u8, _disk.AsSpan(_disk.Length - 150_000));
        File.WriteAllBytes(_bench.PathOf("d"), _disk);
    }

    [Needs("qemu-img", "xz", "zstd", "bzip2")]
    public void Packed_disks_come_whole_or_not_at_all()
    {
        Run("""
            to qcow2 d.qcow2; gzip -k d d.qcow2; xz -0k d d.qcow2; zstd -q d d.qcow2; bzip2 -k d d.qcow2
            pzstd -q d -o P.IMG.ZST; printf '\1\2\3' | gzip > odd.gz; gzip -c d.gz > twice.gz; cp d plain.gz
            """);
        foreach (string ending in (string[])["gz", "xz", "zst", "bz2"])
        {
            RequireWholeOrError($"d.{ending}", $"raw.{ending}");
            RequireWholeOrError($"d.qcow2.{ending}", "qcow2");
            byte[] file = BytesOf($"d.{ending}");
            FormatBench.Same(file, _bench.ReadRaw(file, DiskSize.InSectors(file.Length))[..file.Length]);
            FormatBench.Same([.. _disk, .. _disk], Read($"raw.{ending}", [.. file, .. file]));
            FormatBench.Refused("damaged", () => Read($"raw.{ending}", [.. file, 7, .. file[1..]]));
            file[file.Length / 2] ^= 1;
            FormatBench.Refused("damaged", () => Read($"raw.{ending}", file));
        }
        FormatBench.Same(_disk, Read("P.IMG.ZST"));
        Refused("odd.gz", "ends within a sector");
        Refused("twice.gz", "packed twice");
        Refused("plain.gz", "is not packed");
    }

    [Needs("qemu-img", "qemu-nbd")]
    public void Each_format_comes_whole_or_not_at_all()
    {
        Run($"""
            to qcow2 z.qcow2 -c -o compression_type=zstd; to qcow2 e.qcow2 -o extended_l2=on
            {Stream}; to vmdk s.vmdk; to vdi d.vdi; to vdi f.vdi -o static=on; to vhdx d.vhdx -o block_size=1M
            to vpc d.vhd -o force_size=on; to vpc f.vhd -o force_size=on,subformat=fixed; cp d d-flat.vmdk
            """);
        foreach (string name in "z.qcow2 e.qcow2 d.vmdk s.vmdk d.vdi f.vdi d.vhdx d.vhd f.vhd".Split(' '))
        {
            RequireWholeOrError(name, name[2..]);
            FormatBench.Refused($"give --format {name[2..]};", () => Read(null, BytesOf(name)));
            FormatBench.Refused($"give --format {name[2..]};", () => Read(null, BytesOf(name), asPipe: true));
            FormatBench.Same(_disk, Read(name, from: 1 << 16));
        }
        FormatBench.Same(_disk, Read("d-flat.vmdk"));
        FormatBench.Refused("looks like VDI", () => Read("vmdk", BytesOf("d.vdi")));
        byte[] vmdk = BytesOf("s.vmdk"), vhd = BytesOf("f.vhd");
        vmdk[(BitConverter.ToInt32(vmdk, 56) * 512) + 2] = 1;
        FormatBench.Refused("ends before a table", () => Read("vmdk", vmdk));
        vhd[^(512 - 53)]--;
        FormatBench.Refused("checksum", () => Read("vhd", vhd));
    }

    [Needs("qemu-img", "qemu-io")]
    public void Subclusters_of_zeros_hide_their_old_data()
    {
        Run("""
            to qcow2 e.qcow2 -o extended_l2=on; c=(-c 'write -z 2K 4K' -c 'write -z 62K 2K' -c 'write 2050K 2K')
            qemu-io "${c[@]}" e.qcow2; qemu-io -f raw "${c[@]}" d
            """);
        FormatBench.Same(BytesOf("d"), Read("e.qcow2"));
    }

    [Needs("qemu-img", "qemu-io", "qemu-nbd")]
    public void Holes_are_not_read()
    {
        Run("""
            new() { qemu-img create -f $1 $2 9G "${@:3}"; qemu-io -f $1 -c 'write 8G 1M' $2; }
            new qcow2 h.qcow2 -o preallocation=metadata; new vhdx h.vhdx -o block_size=2M
            new vmdk h.vmdk; new vdi h.vdi; new vpc h.vhd
            """);
        foreach (string name in (string[])["h.qcow2", "h.vhdx", "h.vmdk", "h.vdi", "h.vhd"])
        {
            using InputFile file = InputFile.Open(_bench.PathOf(name));
            IDiskReader reader = DiskFormats.Open(file, null);
            Assert.InRange(reader.Begin(0), 1 << 20, 4 << 20);
            Assert.Equal(1 << 20, reader.Begin(8L << 30) - reader.Begin((8L << 30) + (1 << 20)));
        }
    }

    [Needs("qemu-img", "qemu-nbd")]
    public void An_OVA_gives_its_only_disk()
    {
        Run($"""
            {Describe}
            {Stream}; ovf d.vmdk > d.ovf; sha256sum --tag d.ovf d.vmdk > d.mf; gzip -k d.vmdk; to vmdk s.vmdk
            tar cf d.ova -H ustar d.ovf d.vmdk d.mf; ovf d.vmdk.gz > z.ovf; tar cf pax.ova -H pax z.ovf d.vmdk.gz
            tar czf s.ova.gz s.vmdk; tar cf two.ova d.vmdk s.vmdk; ovf > none.ovf; tar cf none.ova none.ovf d.vmdk
            ln -s $PWD/d.vmdk l.vmdk; tar cf link.ova l.vmdk; ln d.ovf h.vmdk; tar cf hard.ova d.ovf h.vmdk
            cp --sparse=always d d.raw; tar cSf sparse.ova -H pax d.raw; ovf d.raw > r.ovf; tar cf raw.ova r.ovf d.raw
            truncate -s -100K s.vmdk; cp d d.iso; ovf s.vmdk > s.ovf; tar cf cut.ova s.ovf s.vmdk d.iso
            printf 'SHA1(d.vmdk)= 00\r\n' > d.mf; tar cf sum.ova d.mf d.vmdk; tar cf cd.ova d.ovf d.iso d.vmdk
            ovf d.vmdk e.vmdk > e.ovf; tar cf half.ova e.ovf d.vmdk; tar cf lacking.ova d.ovf d.iso
            split -n 2 -da 9 d.vmdk d.vmdk.; tar cf chunks.ova d.ovf d.vmdk.0*
            """);
        RequireWholeOrError("d.ova", "ova");
        foreach (string name in (string[])["pax.ova", "s.ova.gz", "raw.ova"]) { FormatBench.Same(_disk, Read(name)); }
        FormatBench.Same(_disk, Read("cd.ova"));
        Refused("half.ova", "holds 2 disks");
        Refused("lacking.ova", "lacks the disk d.vmdk");
        Refused("chunks.ova", "join the chunks");
        Refused("two.ova", "holds 2 disks");
        Refused("none.ova", "holds no disk");
        Refused("link.ova", "as a link");
        Refused("hard.ova", "as a link");
        Refused("sparse.ova", "holds a sparse");
        Refused("cut.ova", "cut off");
        Refused("sum.ova", "manifest");
    }

    [Needs("qemu-img", "iconv")]
    public void The_descriptor_of_an_OVA_chooses_its_disk_and_format()
    {
        Run($"""
            {Describe}
            to qcow2 5b0c; echo notes > README.md; touch nvram.dat pad
            more='ovf:volume-format="COW"' ovf 5b0c > o.ovf; tar cf ovirt.ova o.ovf nvram.dat pad README.md 5b0c
            sed 's/UTF-8/UTF-16/' o.ovf | iconv -t UTF-16 > w.ovf; tar cf wide.ova ./w.ovf ./5b0c
            ovf 5b0c > u.ovf; tar cf unstated.ova u.ovf 5b0c; head -c -20 o.ovf > c.ovf; tar cf cut.ova c.ovf 5b0c
            mkdir -p vm/disks; cp 5b0c 'vm/disks/a & b.qcow2'; ovf 'disks/a%20&amp;%20b.qcow2' > vm/vm.ovf
            (cd vm; sha256sum --tag disks/* > vm.mf); tar cf folder.ova vm
            sed -i 's/= ./= x/' vm/vm.mf; tar cf sum.ova vm
            """);
        Assert.All(["ovirt.ova", "wide.ova", "folder.ova"], name => FormatBench.Same(_disk, Read(name)));
        Refused("unstated.ova", "does not state a format");
        Refused("cut.ova", "descriptor that cannot be read");
        Refused("sum.ova", "manifest");
    }

    [Fact]
    public void Only_the_trailers_of_OpenWrt_may_follow_a_gzip_file()
    {
        byte[] noise = new byte[1 << 20];
        new Random(2).NextBytes(noise);
        foreach (int length in (int[])[4096, 250 << 10, 256 << 10, 440 << 10, 1 << 20])
        {
            File.WriteAllBytes(_bench.PathOf("n"), noise[..length]);
            Run("gzip -f n");
            byte[] signed = [.. BytesOf("n.gz"), .. Trailer(30_000), .. Trailer(300)];
            FormatBench.Same(noise[..length], Read("raw.gz", signed));
            FormatBench.Same(noise[..length], Read("raw.gz", signed, asPipe: true));
            FormatBench.Refused("other bytes", () => Read("raw.gz", signed[..^1]));
            FormatBench.Refused("damaged", () => Read("raw.gz", [.. BytesOf("n.gz")[..^9], .. Trailer(300)]));
        }

        static byte[] Trailer(int length) =>
        [
            .. Encoding.ASCII.GetBytes("FWx0".PadLeft(length - 12, '{')), .. new byte[10], (byte)(length >> 8),
            (byte)(length & 0xff),
        ];
    }

    [Needs("qemu-img")]
    public void A_VHDX_with_large_sectors_comes_whole_or_not_at_all_and_tells_them()
    {
        Run("truncate -s 5M d; to vhdx d.vhdx -o block_size=1M");
        byte[] file = BytesOf("d.vhdx");

        // QEMU writes the logical and the physical size side by side, and no checksum covers them.
        int sectorsAt = file.AsSpan(1 << 20).IndexOf("\0\u0002\0\0\0\u0002\0\0"u8) + (1 << 20);
        file[sectorsAt + 1] = file[sectorsAt + 5] = 0x10;
        using (InputFile input = _bench.Input(file))
        {
            IDiskReader reader = DiskFormats.Open(input, "vhdx");
            Assert.Equal(4096, DiskSectors.Of(input, reader));
            FormatBench.Same(BytesOf("d"), _bench.Read(reader, BytesOf("d")[..4096], from: 4096));
        }
        FormatBench.Refused("cut off", () => Read("vhdx", file[..(9 << 20)]));
        file[(64 << 10) + 100] = file[(128 << 10) + 100] = 1;
        FormatBench.Refused("wrong checksums", () => Read("vhdx", file));
    }

    [Needs("qemu-img", "qemu-nbd")]
    public void A_file_that_needs_another_is_refused()
    {
        Run("""
            to vmdk s.vmdk; qemu-img create -f vmdk -b $PWD/s.vmdk -F vmdk child.vmdk; to vpc d.vhd; to vdi d.vdi
            to vmdk flat.vmdk -o subformat=monolithicFlat; to vmdk split.vmdk -o subformat=twoGbMaxExtentSparse
            to vmdk parts.vmdk -o subformat=twoGbMaxExtentFlat
            """);
        Refused("child.vmdk", "parent");
        Refused("flat.vmdk", "names other files");
        Refused("split-s001.vmdk", "several files");
        Refused("parts-f001.vmdk", "several files");
        byte[] vmdk = BytesOf("s.vmdk"), vhd = BytesOf("d.vhd"), vdi = BytesOf("d.vdi");
        vmdk.AsSpan(12, 8).Clear(); // the capacity
        FormatBench.Refused("several files", () => Read("vmdk", vmdk));
        vhd[^(512 - 63)]++; // the type, and a byte that keeps the checksum
        vhd[^(512 - 28)]--;
        FormatBench.Refused("parent", () => Read("vhd", vhd));
        vdi[424] = 1; // the UUID of the parent
        FormatBench.Refused("parent", () => Read("vdi", vdi));
    }

    [Needs("qemu-img", "qemu-nbd")]
    public void QEMU_cannot_open_another_file_even_without_the_checks()
    {
        Assert.SkipUnless(Landlock.IsAvailable, "the kernel has no Landlock");
        Run("""to vmdk f.vmdk -o subformat=monolithicFlat; sed -i "s|f-flat|$PWD/&|" f.vmdk; qemu-img info f.vmdk""");
        using InputFile file = InputFile.Open(_bench.PathOf("f.vmdk"));
        FormatBench.Refused("Permission denied", () => _ = new QemuReader(new QemuDisk(file, "vmdk")));
    }

    [Fact]
    public void A_program_has_limits_and_a_missing_one_is_named()
    {
        using InputFile one = _bench.Input([1]), other = _bench.Input([1]);
        Assert.Equal("1048576\n", Encoding.ASCII.GetString(one.Through(["sh", "-c", "ulimit -d"]).Peek()));
        FormatBench.Refused("install the package coreutils", () => other.Through(["sha0sum"]));
        other.Patience = TimeSpan.FromMilliseconds(20);
        FormatBench.Refused("gave no answer", () => other.Through(["sleep", "60"]).Peek());
    }

    [Theory]
    [InlineData("PK\u0003\u0004", "zip")]
    [InlineData("\u0004\"M\u0018", "lz4")]
    [InlineData("QED\0", "QED")]
    [InlineData("\u00ef\u00bb\u00bf\r\n<!DOCTYPE html>", "HTML")]
    [InlineData("\u00ff\u00fe<\0h\0t\0m\0l\0", "HTML")]
    [InlineData("404: Not Found\n", "text")]
    public void Other_files_are_raw_only_on_request(string contents, string kind)
    {
        File.WriteAllBytes(_bench.PathOf("x.raw"), Encoding.Latin1.GetBytes(contents));
        Refused("x.raw", $"looks like {kind}");
        FormatBench.Same(BytesOf("x.raw"), _bench.ReadRaw(BytesOf("x.raw"), statedBytes: 512)[..contents.Length]);
        File.WriteAllBytes(_bench.PathOf("export.raw"), Encoding.Latin1.GetBytes(contents.PadRight(4096)));
        using InputFile export = InputFile.Open(_bench.PathOf("export.raw"));
        Assert.Equal(4096, DiskFormats.Open(export, format: null).SizeBytes);
    }

    [Fact]
    public void The_name_of_an_export_promises_no_other_format()
    {
        foreach (string name in (string[])["a.vmdk", "a.qcow2.gz", "A.VHDX", "a.xz", "a.zip"])
        {
            FormatBench.Refused("what its name says", () => DiskFormats.OfExport(name));
        }
        Assert.All(["-", "a.img", "a.gz/b", "vdi"], name => Assert.Equal("raw", DiskFormats.OfExport(name)));
    }

    public void Dispose() => _bench.Dispose();

    private void Run(string script) => Shell.Run("bash", "-ec",
        $"cd '{_bench.PathOf("")}'; to() {{ qemu-img convert -f raw -O $1 \"${{@:3}}\" d $2; }}\n{script}").Ok();

    private byte[] BytesOf(string name) => File.ReadAllBytes(_bench.PathOf(name));

    private byte[] Read(string name, int from = 0)
    {
        using InputFile file = InputFile.Open(_bench.PathOf(name));
        return _bench.Read(DiskFormats.Open(file, null), _disk[..from], from);
    }

    private byte[] Read(string? format, byte[] bytes, bool asPipe = false)
    {
        using InputFile file = _bench.Input(bytes, asPipe);
        return _bench.Read(DiskFormats.Open(file, format), [], 0);
    }

    private void Refused(string name, string text) => FormatBench.Refused(text, () => Read(name));

    /// <summary>A cut that takes only unused bytes may pass.</summary>
    private void RequireWholeOrError(string name, string format)
    {
        byte[] file = BytesOf(name);
        FormatBench.Same(_disk, Read(name));
        FormatBench.Same(_disk, Read(format, file, asPipe: true));
        foreach (int length in (int[])[300, 1024, file.Length / 1024 * 512, file.Length / 10 * 9, file.Length - 1])
        {
            try { FormatBench.Same(_disk, Read(format, file[..length]), length); }
            catch (OperatorException error) { Assert.Contains("cut off", error.Message, StringComparison.Ordinal); }
        }
    }
}
