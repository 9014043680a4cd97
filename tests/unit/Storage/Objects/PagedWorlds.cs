using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Tables;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Objects;

/// <summary>Makes stores, and objects of certain shapes in them. Objects have 16 slots of 4
/// blocks.</summary>
internal static class PagedWorlds
{
    public const int Blocks = 64;

    /// <summary>Number of blocks at the start of an object that <see cref="Scatter"/> leaves in scattered
    /// slots.</summary>
    public const int ScatteredBlocks = 48;

    public static readonly PgId Group = new(new PoolId(1), 0);

    public static ObjectId Obj(uint index) => new(new ImageId(1), index);

    public static ObjectWorld New(ulong seed, int objects = 2, int units = 128, long idleNanos = 0) =>
        new(seed, dataAus: units, auBytes: 4 * Units.BlockBytes, objectBytes: Blocks * Units.BlockBytes,
            idleNanos: idleNanos)
        {
            Objects = objects,
            Images = 1,
            Groups = 1,
        };

    /// <summary>Gives every slot of the object a unit.</summary>
    public static void Fill(this ObjectWorld world, uint index)
    {
        for (int first = 0; first < Blocks; first += 16) { Assert.True(world.TryWrite(Group, Obj(index), first, 16)); }
        world.CleanEverything();
    }

    /// <summary>Fills the object, and overwrites three blocks in each of its first slots.</summary>
    public static void Scatter(this ObjectWorld world, uint index)
    {
        world.Fill(index);
        for (int first = 0; first < ScatteredBlocks; first += 4)
        {
            Assert.True(world.TryWrite(Group, Obj(index), first, 3));
        }
        world.CleanEverything();
        Assert.True(world.OnodeOf(index).Places.Exists);
    }

    /// <summary>Writes the objects so that each of their units has a single page in use.</summary>
    public static void MakeSparse(this ObjectWorld world, uint from = 0)
    {
        for (uint index = from; index < world.Objects; index++)
        {
            for (int block = 0; block < Blocks; block += 2)
            {
                Assert.True(world.TryWrite(Group, Obj(index), block, 1));
            }
            world.CleanEverything();
        }
        for (uint index = from; index < world.Objects; index++)
        {
            for (int first = 1; first < Blocks; first += 8)
            {
                Assert.True(world.TryDiscard(Group, Obj(index), first, 7));
            }
            if (index % 8 == 7) { world.CleanEverything(); }
        }
        world.CleanEverything();
    }

    /// <summary>Lets the tidier do all passes that are due.</summary>
    public static void Tidy(this ObjectWorld world)
    {
        for (int pass = 0; pass < 4; pass++)
        {
            world.Tidier.Look();
            world.Settle();
        }
    }

    public static unsafe Onode OnodeOf(this ObjectWorld world, uint index) =>
        *world.Store.Onodes[world.NumberOf(index)];

    public static uint NumberOf(this ObjectWorld world, uint index) =>
        world.Store.Onodes.Find(new ObjectKey(Group, Obj(index)));

    /// <summary>Name of the object's record in <see cref="TestRecords"/>.</summary>
    public static string KeyOf(uint index) => $"6F{Group.Value:X16}{1:X16}{index:X8}";

    /// <summary>Reads one block, which may fail but must not have wrong contents.</summary>
    public static TestRead ReadBlock(this ObjectWorld world, uint index, int block)
    {
        TestRead read = new();
        PooledBuffer buffer = TestRead.Rent(world.Reactor.Buffers, 1);
        read.Prepare(Group, Obj(index), block, 1, buffer);
        world.Store.Read(read);
        Assert.True(world.RunUntil(() => read.IsDone));
        ulong stamp = world.StampOf(Group, Obj(index), block);
        byte[] expected = stamp == 0 ? new byte[Units.BlockBytes] : ObjectWorld.Contents(stamp);
        Assert.True(read.Result is not Errno.None || read.Block(0).SequenceEqual(expected));
        buffer.Release();
        return read;
    }

    /// <summary>Begins an installation of the object, and writes its first blocks.</summary>
    /// <returns>The outcome of the write; Canceled = the device has stopped.</returns>
    public static Errno Install(this ObjectWorld world, uint index, int blocks, out ObjectInstall install)
    {
        ulong version = world.NextIndex();
        Assert.Equal(Errno.None,
            world.Store.BeginInstall(Group, Obj(index), version, version, out ObjectInstall? begun));
        install = begun!;
        PooledBuffer buffer = TestRead.Rent(world.Reactor.Buffers, blocks);
        uint[] numbers = new uint[blocks];
        for (uint block = 0; block < blocks; block++) { numbers[block] = block; }
        uint[] crcs = world.NewContents(Group, Obj(index), 0, blocks, buffer);
        ReactorTask<Errno> write = install.WriteAsync(numbers, buffer, crcs);
        if (!world.RunUntil(() => write.IsCompleted)) { return Errno.Canceled; }
        buffer.Release();
        return write.TakeResult();
    }
}
