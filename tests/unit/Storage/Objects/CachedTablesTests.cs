using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Move;
using Fastblock.Storage.Objects.Tables;
using Xunit;
using static Fastblock.Tests.Unit.Storage.Objects.PagedWorlds;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>The cache must not hide damaged tables from a scrub.</summary>
public sealed class CachedTablesTests : IDisposable
{
    private readonly ObjectWorld _world = New(1);
    private (int Damaged, int Rewritten) _found;

    public CachedTablesTests()
    {
        _world.Scatter(0);
        Assert.Equal(Errno.None, _world.ReadBlock(0, 5).Result);
        _world.Settle();
    }

    private TablePage Places => _world.OnodeOf(0).Places;

    public void Dispose() => _world.Dispose();

    [Theory]
    [InlineData(false, false, 0)]
    [InlineData(true, false, 1)]
    [InlineData(false, true, 1)]
    [InlineData(true, true, 2)]
    public void Rotten_tables_are_rewritten_durably(bool checksums, bool places, int damaged)
    {
        if (checksums) { Rot(_world.OnodeOf(0).Crcs); }
        if (places) { Rot(Places); }
        long writes = _world.Device.Writes;
        Assert.True(_world.Run(CheckAsync()));
        Assert.Equal((damaged, damaged), _found);
        Assert.Equal((writes + damaged, 0), (_world.Device.Writes, _world.Device.Unflushed));
        _world.Crash();
        _world.CheckAll();
    }

    [Fact]
    public void A_table_that_the_device_does_not_keep_stays_cached_for_a_fold()
    {
        _world.Device.FailReadsAt = AddressOf(Places);
        Assert.True(_world.Run(CheckAsync()));
        Assert.Equal((1, 0), _found);
        Assert.True(_world.Run(_world.Mover.TidyAsync(Group, Obj(0), MoveKind.Fold)));
        _world.Crash();
        _world.CheckAll();
    }

    [Fact]
    public void A_failed_write_is_reported()
    {
        Errno reported = Errno.None;
        (_world.Device.FailWrites, _world.Store.OnWriteFailed) = (true, status => reported = status);
        Rot(Places);
        Assert.True(_world.Run(CheckAsync()));
        Assert.Equal(((1, 0), Errno.Io), (_found, reported));
    }

    [Fact]
    public unsafe void Damage_in_memory_does_not_reach_the_device()
    {
        _world.Store.CrcPages.TryGet(Places.Page)[5] ^= 1;
        Assert.True(_world.Run(CheckAsync()));
        Assert.Equal((0, 0), _found);
        _world.CheckAll();
    }

    [Fact]
    public void The_page_of_a_removed_object_is_free_only_after_the_check()
    {
        TablePage checksums = _world.OnodeOf(0).Crcs;
        Rot(checksums);
        _world.Device.HoldReads = true;
        ReactorTask<Errno> check = CheckAsync();
        _world.Store.RemoveObject(Group, Obj(0));
        for (int i = 0; i < 500; i++) { _world.Step(); }
        Assert.True(_world.Store.Blobs.HasLeaving && _world.Store.Blobs.IsPageUsed(checksums.Page));
        _world.Device.HoldReads = false;
        Assert.True(_world.Run(check));
        Assert.False(_world.Store.Blobs.IsPageUsed(checksums.Page));
    }

    private long AddressOf(TablePage table) => _world.Store.Blobs.Geometry.AddressOfPage(table.Page);

    private void Rot(TablePage table) => _world.Device.Bytes[(int)AddressOf(table) + 20] ^= 1;

    private async ReactorTask<Errno> CheckAsync()
    {
        PooledBuffer buffer = _world.Reactor.Buffers.TryRent(2 * Units.BlockBytes)!;
        _found = await new CachedTables(_world.Store).CheckAsync(new ObjectKey(Group, Obj(0)), buffer);
        buffer.Release();
        return Errno.None;
    }
}
