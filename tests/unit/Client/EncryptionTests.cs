using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Images;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Client;

/// <summary>An encrypted image: OSDs hold ciphertext, and its user notices nothing.</summary>
public sealed class EncryptionTests
{
    private const int Sector = Units.SectorBytes;
    private static readonly DataKey Key = DataKey.Create(KernelSecrets.Instance);

    [Fact]
    public void Random_io_gives_what_was_written_and_stores_ciphertext_only()
    {
        ClientBench bench = Open();
        Prng prng = new(5);
        byte[] model = new byte[1 << 20];
        for (int round = 0; round < 400; round++)
        {
            int sectors = prng.Below(prng.Below(8) == 0 ? 200 : 17) + 1;
            int at = prng.Below((model.Length / Sector) - sectors) * Sector, length = sectors * Sector;
            Span<byte> there = model.AsSpan(at, length);
            int what = prng.Below(10);
            if (what < 5)
            {
                byte[] data = ClientBench.Pattern(length, round);
                if (what == 0) { data.AsSpan(0, Sector).Clear(); } // a guest's zeros
                Assert.Equal(Errno.None, WriteInPieces(bench, at, data, prng));
                data.CopyTo(there);
            }
            else if (what == 5)
            {
                Assert.Equal(Errno.None, bench.Run(ImageOp.Discard, at, length).Status);
                there.Clear();
            }
            else if (what == 6)
            {
                ImageIo io = new(bench);
                io.Prepare(ImageOp.WriteZeroes, at, length);
                io.NoHole = prng.Below(2) == 0;
                bench.Client.Submit(io);
                bench.Finish(io);
                Assert.Equal(Errno.None, io.Status);
                there.Clear();
            }
            else { Assert.Equal(there.ToArray(), bench.Read(at, length)); }
        }
        Assert.Equal(model, bench.Read(0, model.Length));
        AssertCiphertext(model, bench.Cluster.Data);
        Assert.Equal(0, bench.Buffers.CountBusy() - 1); // the block of zeros
        bench.Close();
        Assert.Equal(0, bench.Buffers.CountBusy());
    }

    [Fact]
    public void A_comparison_knows_both_forms_of_zeros()
    {
        ClientBench bench = Open();
        byte[] zeros = new byte[4096], first = ClientBench.Pattern(4096, 1), second = ClientBench.Pattern(4096, 2);
        Assert.Equal(Errno.None, Compare(bench, 8192, zeros, first)); // never written
        Assert.Equal(Errno.Differs, Compare(bench, 8192, zeros, second));
        Assert.Equal(Errno.None, bench.Write(8192, zeros)); // written zeros
        Assert.Equal(Errno.None, Compare(bench, 8192, zeros, first));
        Assert.Equal(Errno.None, bench.Run(ImageOp.Discard, 8192 + 1024, 1024).Status); // both forms in one block
        first.AsSpan(1024, 1024).Clear();
        Assert.Equal(Errno.None, Compare(bench, 8192, first, second));
        Assert.Equal(Errno.Differs, Compare(bench, 8192, first, first));
        Assert.Equal(second, bench.Read(8192, 4096));
        bench.Close();
    }

    [Fact]
    public void Checksums_that_a_front_end_wants_are_those_of_the_plain_text()
    {
        ClientBench bench = Open();
        byte[] data = ClientBench.Pattern(8192, 3);
        Assert.Equal(Errno.None, bench.Write(4096, data));
        ImageIo io = new(bench);
        io.Prepare(ImageOp.Read, 4096 + Sector, 4096);
        io.WantsCrcs = true;
        bench.Client.Submit(io);
        bench.Finish(io);
        Assert.Equal([Crc32C.Compute(data.AsSpan(0, 4096)), Crc32C.Compute(data.AsSpan(4096))],
            io.BlockCrcs.ToArray());
        byte[] read = new byte[4096];
        io.CopyTo(read);
        Assert.Equal(data[Sector..(Sector + 4096)], read);
        io.Reset();
        bench.Close();
    }

    [Fact]
    public void Without_buffers_a_write_waits_and_no_plain_text_leaves()
    {
        ClientBench bench = Open();
        byte[] data = ClientBench.Pattern(4096, 4);
        ImageIo io = new(bench);
        io.Prepare(ImageOp.Write, 0, data.Length);
        PooledBuffer own = bench.Buffers.TryRent(data.Length)!;
        data.CopyTo(own.Span(0, data.Length));
        io.AddData(own, 0, data.Length);
        io.Owner = own;
        System.Collections.Generic.List<PooledBuffer> all = [];
        while (bench.Buffers.TryRent(4096) is { } taken) { all.Add(taken); }
        bench.Client.Submit(io);
        for (int i = 0; i < 200; i++) { bench.Step(); }
        Assert.Empty(bench.Completed);
        Assert.DoesNotContain(true, bench.Cluster.Written);
        foreach (PooledBuffer taken in all) { taken.Release(); }
        bench.Finish(io);
        Assert.Equal(data, bench.Read(0, 4096));
        AssertCiphertext(data, bench.Cluster.Data);
        bench.Close();
    }

    [Fact]
    public void A_wrong_key_opens_nothing_and_takes_nothing()
    {
        FakeCluster cluster = Cluster();
        ClientBench wrong = new(cluster, new ImageClientOptions
        {
            Keys = new OneImageKey(DataKey.Create(KernelSecrets.Instance)),
        });
        ImageOpenResult opened = wrong.Open(ImageOpenMode.TakeOver);
        Assert.Equal((Errno.NotPermitted, "this is another key"), (opened.Status, opened.Text));
        Assert.Equal(Errno.NotPermitted, new ClientBench(cluster).Open(ImageOpenMode.ReadOnly).Status);
        Assert.Equal(0ul, cluster.LastGeneration);
        Assert.Equal(Errno.None, new ClientBench(cluster).Open(ImageOpenMode.Fence).Status);
    }

    /// <summary>Fills an encrypted image, for other programs that read it.</summary>
    /// <returns>What was written, what the OSDs have, and the data key in hex.</returns>
    internal static (byte[] Plain, byte[] Stored, string Key) WholeImage()
    {
        ClientBench bench = Open();
        byte[] plain = ClientBench.Pattern((int)bench.Client.SizeBytes, 6);
        for (int at = 0; at < plain.Length; at += 1 << 19)
        {
            Assert.Equal(Errno.None, bench.Write(at, plain[at..(at + (1 << 19))]));
        }
        bench.Close();
        return (plain, bench.Cluster.Data, Convert.ToHexStringLower(Key.Bytes));
    }

    private static FakeCluster Cluster()
    {
        FakeCluster cluster = new();
        cluster.PutImage(8 << 20, new Epoch(11), encryption: new OneImageKey(Key).Info);
        return cluster;
    }

    internal static ClientBench Open() =>
        ClientBench.Opened(Cluster(), new ImageClientOptions { Keys = new OneImageKey(Key) });

    /// <summary>Writes from several buffers, which may end within a sector.</summary>
    private static Errno WriteInPieces(ClientBench bench, int at, byte[] data, Prng prng)
    {
        ImageIo io = new(bench);
        io.Prepare(ImageOp.Write, at, data.Length);
        PooledBuffer buffer = bench.Buffers.TryRent(data.Length)!;
        data.CopyTo(buffer.Span(0, data.Length));
        int cut = prng.Below(3) == 0 ? prng.Below(data.Length - 1) + 1 : data.Length;
        io.AddData(buffer, 0, cut);
        if (cut < data.Length) { io.AddData(buffer, cut, data.Length - cut); }
        io.Owner = buffer;
        bench.Client.Submit(io);
        bench.Finish(io);
        return io.Status;
    }

    private static Errno Compare(ClientBench bench, long at, byte[] expected, byte[] written)
    {
        ImageIo io = new(bench);
        io.Prepare(ImageOp.CompareAndWrite, at, expected.Length);
        PooledBuffer buffer = bench.Buffers.TryRent(2 * expected.Length)!;
        expected.CopyTo(buffer.Span(0, expected.Length));
        written.CopyTo(buffer.Span(expected.Length, written.Length));
        io.AddData(buffer, 0, 2 * expected.Length);
        io.Owner = buffer;
        bench.Client.Submit(io);
        bench.Finish(io);
        return io.Status;
    }

    /// <summary>Requires that each sector is a hole or what OpenSSL's own XTS makes of the plain text.</summary>
    private static void AssertCiphertext(byte[] plain, byte[] stored)
    {
        ReferenceXts reference = new(Key.Bytes);
        for (int at = 0; at < plain.Length; at += Sector)
        {
            ReadOnlySpan<byte> sector = stored.AsSpan(at, Sector), meant = plain.AsSpan(at, Sector);
            bool isRight = ImageCipher.IsHole(sector) ? ImageCipher.IsHole(meant)
                : reference.Encrypt((ulong)(at / Sector), meant).AsSpan().SequenceEqual(sector);
            Assert.True(isRight, $"sector {at / Sector}");
        }
    }

    /// <summary>The hole has the expected zeros, but a closing client takes no second look.</summary>
    [Fact]
    public void A_close_does_not_make_a_comparison_differ()
    {
        ClientBench bench = Open();
        ImageIo comparison = bench.Start(ImageOp.CompareAndWrite, 0, 512, new byte[1024]);
        bench.Close();
        Assert.Equal(Errno.ShutDown, comparison.Status);
    }
}
