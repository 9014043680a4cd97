using System;
using System.Collections;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Worker.Jobs;
using Fastblock.Roles.Worker.Writing;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Xunit;

namespace Fastblock.Tests.Unit.Backups;

/// <summary>Changed, cut, foreign and forged files give a clear error, and never wrong data.</summary>
public sealed class BadRepositoryTests
{
    private const int Block = Units.BlockBytes;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Any_damage_is_found_and_a_restore_saves_the_rest(bool isEncrypted)
    {
        (SeriesBench bench, List<byte[]> saved) = WithBackups(isEncrypted);
        List<string> paths = [.. bench.PathsOf(RepoFileKind.Pack), .. bench.PathsOf(RepoFileKind.Table)];
        for (int round = 0; round < 100; round++)
        {
            string path = paths[round % paths.Count];
            byte[] sound = bench.Store.Files[path].Bytes, bad = [.. sound];
            int at = (int)bench.Random.Between(Envelope.HeaderBytes, sound.Length - 1), kind = bench.Random.Below(5);
            bad[at] ^= 0xFF;
            byte[] other = bench.Store.Files[paths[(round + 1) % paths.Count]].Bytes;
            bench.Store.Files[path] = (kind == 0 ? sound[..at] : kind == 1 ? other : bad, 0);
            if (kind == 2) { bench.Store.Files.Remove(path); }

            bench.Verify(bench.Catalog.Backups);
            Assert.Contains(bench.Catalog.Backups, entry => entry.Damaged.Count > 0);
            foreach ((CatalogEntry entry, byte[] image) in bench.Catalog.Backups.Zip(saved))
            {
                byte[] expected = [.. image];
                Assert.True(expected.SequenceEqual(bench.Restore(entry, (offset, length, damage) =>
                {
                    Assert.Contains(path, damage.Message, StringComparison.Ordinal);
                    Assert.True(DamagedRanges.Touch(entry, SeriesBench.Member, offset, offset + length));
                    expected.AsSpan((int)offset, (int)length).Clear();
                })));
                if (!expected.SequenceEqual(image)) { Assert.Throws<DamageException>(() => bench.Restore(entry)); }
            }
            bench.Store.Files[path] = (sound, 0);
        }
        bench.Verify(bench.Catalog.Backups);
        Assert.All(bench.Catalog.Backups, entry => Assert.Empty(entry.Damaged));
    }

    [Fact]
    public void A_verification_that_runs_out_of_time_goes_on_with_the_next_layer()
    {
        SeriesBench bench = WithBackups(isEncrypted: false).Bench;
        bench.Store.Files.Remove(bench.PathsOf(RepoFileKind.Pack)[^1]);
        BackupVerifier verifier = new(bench.Repo, bench.Folder, new(bench.Repo.Reactor)) { DeadlineNanos = 0 };
        bench.Run(verifier.OpenAsync(bench.Catalog.Backups));
        Assert.Equal([2, 3, 0], ((ulong[])[0, 2, 3]).Select(Slice));
        Assert.Equal([0, 0, 1], bench.Catalog.Backups.Select(entry => entry.Damaged.Count));
        Assert.Equal(0, Slice(0)); // known damage must not vanish between two slices
        Assert.Single(bench.Catalog.Backups[^1].Damaged);

        long Slice(ulong turn) =>
            (long)(bench.Run(verifier.CheckAsync(SeriesBench.Member, 1, new ZonePlace(turn, 0)))?.Turn ?? 0);
    }

    [Theory]
    [InlineData(-1)]
    [InlineData(31)]
    [InlineData(32)]
    [InlineData(160)]
    [InlineData(255)]
    public void A_verification_compares_each_block_although_it_pauses_within_layers_and_zeros(int wrongBlock)
    {
        SeriesBench bench = new(isEncrypted: false, zoneBlocks: 256, frameBlocks: 4);
        bench.Image.Resize(Units.MiB);
        bench.Image.Write(0, Units.MiB).Clear();
        bench.Write(0, Units.MiB / 2);
        bench.BackUp();
        if (wrongBlock >= 0) { bench.Write(wrongBlock * Units.BlockBytes, Units.BlockBytes); }
        (WorkMeter meter, int slices, bool differs) = (new(bench.Repo.Reactor), 0, false);
        for (ZonePlace? next = default(ZonePlace); next is { } from; slices++)
        {
            BackupVerifier verifier = new(bench.Repo, bench.Folder, meter) { DeadlineNanos = 0 };
            bench.Run(verifier.OpenAsync(bench.Catalog.Backups));
            CatalogEntry first = bench.Catalog.Backups[0];
            SnapshotComparer comparer = new(bench.Open(first), first, new(bench.Image), meter);
            next = bench.Run(comparer.CheckAsync(verifier, 0, from));
            differs |= comparer.Differs;
        }
        Assert.Equal((7, Units.MiB, wrongBlock >= 0), (slices, meter.DoneBytes, differs));
    }

    [Fact]
    public void A_verification_ends_in_a_zone_that_gains_layers_faster_than_it_reads()
    {
        SeriesBench bench = new(isEncrypted: false, zoneBlocks: 64, frameBlocks: 4);
        bench.Image.Resize(64 * Units.BlockBytes);
        Assert.Null(BackUpAndSlice(BackUpAndSlice(default)!.Value));

        ZonePlace? BackUpAndSlice(ZonePlace from)
        {
            bench.Write(0, bench.Image.SizeBytes);
            bench.BackUp();
            BackupVerifier verifier = new(bench.Repo, bench.Folder, new(bench.Repo.Reactor)) { DeadlineNanos = 0 };
            bench.Run(verifier.OpenAsync(bench.Catalog.Backups));
            return bench.Run(verifier.CheckAsync(SeriesBench.Member, 0, from));
        }
    }

    [Fact]
    public void A_reader_does_not_wait_for_a_silent_store_once_for_each_pin()
    {
        SeriesBench bench = WithBackups(isEncrypted: false).Bench;
        BackupPin pin = new(bench.Repo, bench.Folder, bench.Catalog.Backups, error => Assert.Fail(error.Message));
        pin.Start();
        for (int i = 0; i < 10; i++)
        {
            bench.Clock.NowNanos += 601 * Units.NanosPerSecond;
            bench.Repo.Reactor.RunOnce();
        }
        Assert.Equal(3 * 6, bench.PathsOf(RepoFileKind.Pin).Count);
        int tried = 0;
        bench.Store.OnDelete = () => throw new StoreException(StoreFault.Unavailable, $"timeout {++tried}");
        bench.Run(pin.EndAsync());
        Assert.Equal(16, tried); // all at once
    }

    [Fact]
    public void A_series_can_be_removed_from_a_store_without_a_free_byte()
    {
        SeriesBench bench = WithBackups(isEncrypted: false).Bench;
        bench.Store.MostFiles = 1;
        bench.Run(SeriesIndex.RemoveAsync(bench.Repo, bench.Head, new WorkMeter(bench.Repo.Reactor)));
        Assert.True(bench.Head.IsRemoved);
    }

    [Fact]
    public void Forged_documents_with_valid_checksums_cause_nothing_but_errors()
    {
        SeriesBench bench = WithBackups(isEncrypted: false).Bench;
        (RepoFileKind Kind, MessageParser Parser)[] kinds = [(RepoFileKind.Catalog, BackupCatalog.Parser),
            (RepoFileKind.Manifest, BackupManifest.Parser), (RepoFileKind.Table, ZoneTable.Parser)];
        int refused = 0;
        for (int round = 0; round < 450; round++)
        {
            (RepoFileKind kind, MessageParser parser) = kinds[round % kinds.Length];
            string path = bench.PathsOf(kind)[^1];
            byte[] sound = bench.Store.Files[path].Bytes;
            IMessage document = parser.ParseFrom(Envelope.Open(bench.Repo.Access, path, [.. sound]));
            Forge(document, bench.Random);
            bench.Run(bench.Repo.WriteAsync(path, document));
            try
            {
                SeriesHead head = bench.Head;
                bench.Verify(head.Listed);
                bench.Restore(head.Damage is null ? head.Listed[^1] : throw head.Damage);
            }
            catch (DamageException) { refused++; }
            bench.Store.Files[path] = (sound, 0);
        }
        Assert.InRange(refused, 150, 400);
    }

    [Fact]
    public void A_forged_index_stays_within_its_zone_and_its_packs()
    {
        (Prng random, RepoOptions options, int accepted) = (new(1), new() { ZoneBlocks = 16, FrameBlocks = 3 }, 0);
        LayerRef layer = new() { Packs = { new PackUse { End = 100 } } };
        for (int round = 0; round < 500; round++)
        {
            BlobRef blob = new() { Offset = 16, Length = 50, Sha256 = ByteString.CopyFrom(new byte[32]) };
            LayerIndex index = new() { Frames = { new FrameRef { Blob = blob, Runs = { 1, 2 } } }, Zeros = { 5, 4 } };
            Forge(index, random);
            if (ZoneLayer.Decode(layer, index, options) is not { } decoded) { continue; }
            accepted++;
            Assert.All(decoded.Frames, frame => Assert.True(frame.Blob.Offset + frame.Blob.Length <= 100
                && frame is { Blob.Pack: 0, Hull.End: <= 16, PlainBytes: > 0 and <= 3 * Block }));
        }
        Assert.InRange(accepted, 20, 250);
    }

    [Fact]
    public void A_newer_format_is_told_from_damage_and_a_lost_catalog_leaves_the_manifests()
    {
        (SeriesBench bench, List<byte[]> saved) = WithBackups(isEncrypted: true);
        string path = bench.PathsOf(RepoFileKind.Catalog)[^1];
        byte[] file = bench.Store.Files[path].Bytes;
        file[8] = Envelope.NewerVersion + 1;
        Assert.EndsWith("is truncated or corrupt", bench.Head.Damage!.Message, StringComparison.Ordinal);
        Assert.Equal(saved, bench.Run(bench.Head.SalvageAsync(bench.Repo)).Listed.Select(one => bench.Restore(one)));

        Envelope.SumOf(path, file.AsSpan(..^Blobs.HashBytes)).CopyTo(file.AsSpan(^Blobs.HashBytes));
        Assert.Equal(ErrorCode.UpgradeNeeded, Assert.Throws<OperatorException>(() => bench.Head).Reason);
    }

    [Fact]
    public void Only_a_manifest_with_sectors_has_the_format_that_older_readers_refuse()
    {
        SeriesBench bench = new(isEncrypted: true);
        foreach ((uint sectorBytes, int format) in ((uint, int)[])[(0, 1), (4096, 2)])
        {
            string path = $"series/a/manifest-{format}";
            BackupManifest manifest = new() { Images = { new ManifestImage { SectorBytes = sectorBytes } } };
            _ = bench.Run(bench.Repo.WriteAsync(path, manifest));
            byte[] file = bench.Store.Files[path].Bytes;
            Assert.Equal(format, file[8]);
            Assert.Equal(manifest, bench.Run(bench.Repo.ReadAsync(path, BackupManifest.Parser, _ => true)));

            file[8] ^= 3; // the other format
            Envelope.SumOf(path, file.AsSpan(..^Blobs.HashBytes)).CopyTo(file.AsSpan(^Blobs.HashBytes));
            _ = Assert.Throws<DamageException>(() => Envelope.Open(bench.Repo.Access, path, file));
        }
    }

    [Fact]
    public void A_wrong_place_key_or_repository_has_its_own_message()
    {
        SeriesBench bench = new(isEncrypted: true);
        RepoAccess right = bench.Repo.Access;
        Refuses(right, "holds no repository");
        bench.Run(RepoIdentity.CreateAsync(bench.Repo));
        Refuses(new(right) { Key = bench.Draw(32) }, "the key does not open");
        Refuses(new(right) { Key = ByteString.Empty }, "the key does not open");
        Refuses(new(right) { Uuid = bench.Draw(16) }, "holds another repository");
        bench.Store.Files[RepoIdentity.FileName] = (RepoIdentity.WithSum("fastblock backup repository\nformat 2\n"), 0);
        Refuses(right, "upgrade fastblock");

        void Refuses(RepoAccess access, string words)
        {
            Repository repo = new(bench.Repo.Reactor, bench.Store, access, bench.Repo.Options);
            Exception error =
                Assert.ThrowsAny<OperatorException>(() => bench.Run(RepoIdentity.RequireAsync(repo, true)));
            Assert.Contains(words, error.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_damaged_identity_stops_writers_but_no_reader()
    {
        SeriesBench bench = new(isEncrypted: true);
        bench.Run(RepoIdentity.CreateAsync(bench.Repo));
        bench.Image.Resize(Block);
        bench.BackUp();
        foreach (ref byte one in bench.Store.Files[RepoIdentity.FileName].Bytes.AsSpan())
        {
            one ^= 2;
            bench.Run(RepoIdentity.RequireAsync(bench.Repo, writes: false));
            Assert.Throws<StoreException>(() => bench.Run(RepoIdentity.RequireAsync(bench.Repo, writes: true)));
            one ^= 2;
        }
    }

    [Fact]
    public void Only_the_key_can_mark_a_series_as_removed()
    {
        SeriesBench bench = WithBackups(isEncrypted: true).Bench;
        RepoFileName forged = new(RepoFileKind.Catalog, SeriesHead.RemovedTurn, ulong.MaxValue, 0);
        bench.Store.Files[bench.Folder.PathOf(forged)] = ([], 0);
        Assert.True(bench.Head is { IsRemoved: false, Damage: not null });
        bench.Run(SeriesIndex.RemoveAsync(bench.Repo, bench.Head, new WorkMeter(bench.Repo.Reactor)));
        Assert.True(bench.Head.IsRemoved);
        Assert.Single(bench.Store.Files);
    }

    [Fact]
    public void An_unreadable_manifest_stops_the_deletion_of_data()
    {
        SeriesBench bench = WithBackups(isEncrypted: false).Bench;
        bench.Store.Files.Remove(bench.PathsOf(RepoFileKind.Manifest)[^1]);
        Garbage garbage = bench.Run(Garbage.FindAsync(bench.Repo, bench.Head,
            bench.Run(SeriesFiles.ListAsync(bench.Repo, bench.Folder)), 0, mustSweep: true));
        Assert.NotNull(garbage.Obstacle);
        Assert.Empty(garbage.Files);
    }

    private static (SeriesBench Bench, List<byte[]> Saved) WithBackups(bool isEncrypted)
    {
        (SeriesBench bench, List<byte[]> saved) = (new(isEncrypted, zoneBlocks: 6), []);
        bench.Image.Resize(15 * Block);
        foreach ((int first, int count) in ((int, int)[])[(0, 15), (5, 2), (11, 2)])
        {
            bench.Write(first * Block, count * Block);
            bench.BackUp();
            saved.Add([.. bench.Image.Bytes]);
        }
        return (bench, saved);
    }

    /// <summary>Clears one field at any depth, repeats an element, or gives it an extreme value.</summary>
    private static void Forge(IMessage message, Prng random)
    {
        List<FieldDescriptor> fields = [.. message.Descriptor.Fields.InDeclarationOrder().Where(one => !one.IsMap)];
        IFieldAccessor field = fields[random.Below(fields.Count)].Accessor;
        object? value = field.GetValue(message);
        if (value is null or IList { Count: 0 }) { Forge(message, random); }
        else if (random.Below(12) == 0 && field.Descriptor.Name != "backups") { field.Clear(message); }
        else if (value is not IList list) { field.SetValue(message, Forged(value)); }
        else if (random.Below(12) == 0) { list.Add(list[0]); }
        else { list[^1] = Forged(list[^1]!); }

        object Forged(object old)
        {
            if (old is IMessage inner) { Forge(inner, random); }
            long number = ((long[])[0, 1, 17, -1, int.MaxValue, long.MaxValue, long.MinValue])[random.Below(7)];
            return old switch
            {
                long => number,
                ulong => unchecked((ulong)number),
                uint => unchecked((uint)number),
                string => "../\e[2J",
                ByteString => ByteString.CopyFrom(1),
                _ => old,
            };
        }
    }
}
