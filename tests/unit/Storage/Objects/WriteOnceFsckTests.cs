using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Storage.Inspect;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Records;
using Fastblock.Storage.Objects.Tables;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>Goal: <c>fsck</c> and <c>inspect</c> know the format in which small writes are written once. Method: a
/// shard at rest with patches, place pages and payloads that only entries hold gets one damage.</summary>
public sealed class WriteOnceFsckTests : IDisposable
{
    private const int Blocks = 64;
    private const int BlocksPerUnit = 2;

    private readonly LoggedObjectWorld _world =
        new(3, dataBytes: 6 * 1024 * 1024) { BlocksPerObject = Blocks, Objects = 3 };

    private readonly List<Stored> _objects = [];

    public WriteOnceFsckTests()
    {
        Assert.True(_world.TryOpen());
        for (int step = 0; step < 600; step++) { _world.Step(); }
        _world.Iterate(500);
        _world.CommitAll();
        _world.Iterate(2000);
        KvScan scan = _world.Kv.Scan([OnodeRecord.ObjectPrefix]);
        while (scan.Next()) { _objects.Add(new Stored(scan.Key.ToArray(), scan.Value.ToArray())); }
    }

    private Stored Scattered => _objects.First(one => one.Header.Places.Exists);

    public void Dispose() => _world.Dispose();

    [Fact]
    public void Patches_place_pages_and_hashed_payloads_are_shown()
    {
        Stored patched = _objects.First(one => one.Patches.Length > 0);
        Assert.EndsWith($" patches={string.Join(',', patched.Patches.Select(one => $"{one.Block}@{one.Page}"))}",
            patched.Describe(), StringComparison.Ordinal);
        Assert.Contains($" places={Scattered.Header.Places.Page}/", Scattered.Describe(), StringComparison.Ordinal);
        Stop();
        List<InspectRow> rows = _world.InspectLog();
        Assert.All(rows.Where(row => row.Kind == "superblock"), row => Assert.Equal("yes", Field(row, "write_once")));
        Assert.Contains(rows, row => row.Fields.Contains(("payload_kind", "Hashed"))
            && Field(row, "payload").EndsWith(" of the data region", StringComparison.Ordinal));
        InspectRow sums = _world.Fsck().Single(row => row.Kind == "objects");
        Assert.Equal(("0", "yes"), (Field(sums, "damages"), Field(sums, "write_once")));
        Assert.Equal($"{_objects.Sum(one => one.Patches.Length)}", Field(sums, "patches"));
        Assert.NotEqual("0", Field(sums, "scattered_pages"));
    }

    [Fact]
    public void A_damaged_place_page_is_found()
    {
        Stop();
        PageOf(Scattered.Header.Places.Page)[100] ^= 1;
        Assert.Equal(Scattered.Name, NameOf(OnlyProblem(ObjectDamage.BadPlacePage)));
    }

    [Theory]
    [InlineData("contents")]
    [InlineData("checksum_page")]
    public void A_bad_block_is_shown_with_its_cause(string cause)
    {
        uint page = cause == "contents" ? ScatteredPageOf(Scattered) : Scattered.Header.CrcPage;
        Stop();
        PageOf(page)[100] ^= 1;
        List<InspectRow> problems = _world.Fsck().FindAll(row => row.Kind == "problem");
        Assert.Equal([cause], problems.Select(row => Field(row, "cause")).Distinct());
    }

    [Fact]
    public void A_block_that_was_given_up_is_told_from_a_damaged_one()
    {
        ObjectId unwritten = new(new ImageId(Scattered.Id.Image), 100);
        Assert.Equal(1, _world.Store!.MarkHoles(new PgId(Scattered.Id.Group), unwritten, version: 1, blocks: 1));
        Assert.Equal(Errno.None, _world.Run(_world.Store.Writer.FlushAsync()));
        Stop();
        Assert.Equal("marked_lost", Field(OnlyProblem(ObjectDamage.BadBlock), "cause"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_page_with_two_owners_is_found(bool isInPlacePage)
    {
        Stored owner = Scattered;
        Stored thief = _objects.First(one => one != owner && one.Patches.Length > 0);
        uint page = isInPlacePage ? ScatteredPageOf(owner) : owner.Header.Places.Page;
        thief.Patches[0] = new Patch(thief.Patches[0].Block, page, thief.Patches[0].Crc);
        KvBatch batch = new();
        Assert.True(batch.TryPut(thief.Key, thief.Encode()));
        Assert.Equal(Errno.None, _world.Kv.Commit(batch, null, out _));
        _world.Iterate(500);
        Stop();
        List<InspectRow> twice = _world.Fsck().FindAll(row => row.Fields.Contains(("what", "DoubleReference")));
        Assert.Contains(NameOf(Assert.Single(twice)), new[] { owner.Name, thief.Name });
    }

    [Fact]
    public void Rot_in_a_page_that_only_an_entry_holds_is_found()
    {
        (Stored obj, int block, long address) = _objects
            .SelectMany(one => Enumerable.Range(0, Blocks).Select(block => (one, block, AddressInLog(one, block))))
            .First(found => found.Item3 >= _world.Store!.Options.DataOffset);
        uint page = _world.Store!.Blobs.Geometry.PageAt(address);
        Stop();
        PageOf(page)[100] ^= 1;
        InspectRow problem = OnlyProblem(ObjectDamage.BadBlock);
        Assert.Equal((obj.Name, $"{block}"), (NameOf(problem), Field(problem, "block")));
    }

    private long AddressInLog(Stored obj, int block) =>
        _world.Store!.Locator
            .Locate(new PgId(obj.Id.Group), new ObjectId(new ImageId(obj.Id.Image), obj.Id.Index), block)
            is { Source: ObjectRead.Source.Log } found ? found.Address : 0;

    private uint ScatteredPageOf(Stored obj)
    {
        Stop();
        int first = Array.IndexOf(obj.Slots, Onode.Scattered) * BlocksPerUnit;
        Span<byte> places = PageOf(obj.Header.Places.Page)[(first * sizeof(uint))..];
        uint page = Math.Min(BinaryPrimitives.ReadUInt32LittleEndian(places),
            BinaryPrimitives.ReadUInt32LittleEndian(places[sizeof(uint)..])); // one of the two may have none
        Assert.True(_world.TryOpen());
        return page;
    }

    /// <summary>Ends the server. A first check tells the world where the data region lies.</summary>
    private void Stop()
    {
        _world.Crash(onlyProcess: true);
        _ = _world.Fsck();
    }

    private Span<byte> PageOf(uint page) =>
        _world.Device.Media.Slice(_world.DataStart + ((int)page * Units.BlockBytes), Units.BlockBytes);

    private InspectRow OnlyProblem(ObjectDamage damage)
    {
        List<InspectRow> rows = _world.Fsck();
        InspectRow problem = Assert.Single(rows, row => row.Kind == "problem");
        Assert.Equal(damage.ToString(), Field(problem, "what"));
        Assert.Equal("1", Field(rows.Single(row => row.Kind == "objects"), "damages"));
        return problem;
    }

    private static string NameOf(InspectRow problem) => $"{Field(problem, "group")}/{Field(problem, "object")}";

    private static string Field(InspectRow row, string name) => row.Fields.Single(field => field.Name == name).Value;

    /// <summary>An object's record.</summary>
    private sealed class Stored
    {
        private readonly ulong[] _present = new ulong[1];

        public Stored(byte[] key, byte[] value)
        {
            Assert.True(OnodeRecord.TryReadKey(key, out ObjectKey id));
            Assert.True(OnodeRecord.TryRead(value, Slots, _present, BlocksPerUnit, out OnodeRecord.Header header));
            (Key, Id, Header, Patches) = (key, id, header, PagedRecord.PatchesOf(value).ToArray());
        }

        public byte[] Key { get; }
        public ObjectKey Id { get; }
        public OnodeRecord.Header Header { get; }
        public uint[] Slots { get; } = new uint[Blocks / BlocksPerUnit];
        public Patch[] Patches { get; }
        public string Name => $"{new PgId(Id.Group)}/{Id.Index}";

        public byte[] Encode()
        {
            byte[] value = new byte[PagedRecord.MaxBytes];
            return value[..OnodeRecord.Write(Header, Slots, _present, BlocksPerUnit, value, Patches)];
        }

        public string Describe() => ObjectInspect.Describe(Key, Encode(), Slots.Length, BlocksPerUnit);
    }
}
