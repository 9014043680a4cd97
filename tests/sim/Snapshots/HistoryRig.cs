using System;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Net.Proto;
using Fastblock.Raft;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Move;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Network;
using Xunit;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>One object with snapshots on three OSDs. Write n fills its first blocks with the byte n. Reads return that
/// byte, or <see cref="Unreadable"/>.</summary>
internal sealed class HistoryRig : IDisposable
{
    public const int Unreadable = -1;
    public const int Blocks = 16;

    public static readonly ObjectId Target = new(OneClient.Image.Id, 1);
    private static readonly ObjectKey Key = new(OneShard.Pg, Target);

    private readonly AdminNode _admin;
    private ulong _writes;

    /// <param name="isPair">True for two replicas beside a spare OSD.</param>
    public HistoryRig(bool isPair = false, ulong seed = 31)
    {
        Pg = new(seed, isPair: isPair);
        _admin = new AdminNode(Pg, "backup");
        _admin.Start();
    }

    public OnePg Pg { get; }

    public void Dispose() => Pg.Dispose();

    public void Write(int blocks = Blocks, int firstBlock = 0) => Assert.Equal(DataStatus.Ok,
        Pg.Ask(++_writes + 1, shard => Pg.Client.WriteBlocks(shard, _writes, blocks, firstBlock)));

    /// <summary>Writes until the byte wraps around.</summary>
    public void WriteZeros()
    {
        do { Write(); } while (unchecked((byte)_writes) != 0);
    }

    /// <summary>Leaves the object nothing but its history.</summary>
    public void Discard()
    {
        Assert.Equal(DataStatus.Ok, Pg.Ask(++_writes + 1, shard => Pg.Client.DiscardObject(shard, _writes)));
        Pg.World.RunFor(Units.NanosPerSecond);
        foreach (OsdNode osd in Pg.Osds) { Fold(osd); }
    }

    public static bool HasObject(OsdNode osd) => OnePg.ShardOf(osd).Objects.VersionOf(OneShard.Pg, Target) != 0;

    /// <summary>Writes, and takes a snapshot of that.</summary>
    public ulong Take(string name)
    {
        Write();
        return Snap(name);
    }

    public ulong Snap(string name)
    {
        SnapshotName snapshot = new() { Image = Target.Image.Value, Name = name };
        return Command(new() { SnapshotCreate = new() { Snapshots = { snapshot } } }).SnapshotListResult.Id;
    }

    public void Remove(string name) =>
        Command(new() { SnapshotRemove = new() { Image = Target.Image.Value, Name = name } });

    /// <summary>Writes until the present entries have left the logs of these OSDs, and has the rows stored.</summary>
    public void Store(params IEnumerable<OsdNode> osds)
    {
        Write();
        LogIndex last = OnePg.GroupOn(Pg.Leader).LastIndex;
        foreach (OsdNode osd in osds)
        {
            while (OnePg.GroupOn(osd).BaseIndex < last) { Write(); }
        }
        Pg.World.RunFor(Units.NanosPerSecond);
        foreach (OsdNode osd in osds) { Fold(osd); }
    }

    public void Fold(OsdNode osd) =>
        Assert.Equal(Errno.None, Run(osd, shard => shard.Mover.TidyAsync(OneShard.Pg, Target, MoveKind.Fold)));

    /// <summary>Isolates the first follower.</summary>
    public void CutOff()
    {
        Pg.World.Network.Isolate(Pg.Followers[0].Host);
        // Entries that wait in a connection would arrive after all.
        foreach (SimConnection one in Pg.Followers[0].Host.Process!.Seats[0].Transport.Connections) { one.Break(); }
    }

    /// <returns>A second snapshot, which the first follower has missed.</returns>
    public ulong LeaveBehind()
    {
        CutOff();
        ulong second = Take("second");
        Store(Pg.Leader, Pg.Followers[1]);
        return second;
    }

    /// <summary>Lets an isolated follower hear the other OSDs, and waits until it has their state.</summary>
    public void BringBack(OsdNode follower, Action? meanwhile = null)
    {
        foreach (OsdNode osd in Pg.Osds) { Pg.World.Network.Heal(osd.Host, follower.Host); }
        meanwhile?.Invoke();
        LogIndex last = OnePg.GroupOn(Pg.Leader).LastIndex;
        Pg.Until("the follower catches up", () => OnePg.GroupOn(follower).Applied >= last);
        Pg.World.RunFor(Units.NanosPerSecond);
    }

    /// <summary>Acts when the leader has chosen the object's version, and waits for a buffer to read it.</summary>
    public void DuringTransfer(Action act)
    {
        List<PooledBuffer> taken = [];
        Pg.Do(Pg.Leader, shard =>
        {
            while (shard.Reactor.Buffers.TryRent(64 * 1024, BufferUse.ReadBack) is { } one) { taken.Add(one); }
        });
        BringBack(Pg.Followers[0], meanwhile: () =>
        {
            Pg.Until("the state transfer begins", () => OnePg.GroupOn(Pg.Followers[0]).IsRecovering);
            Pg.World.RunFor(Units.NanosPerSecond);
            act();
            Pg.Do(Pg.Leader, _ => taken.ForEach(one => one.Release()));
        });
    }

    /// <summary>Kills OSDs, and removes them from the cluster.</summary>
    public void Lose(params OsdNode[] osds)
    {
        foreach (OsdNode osd in osds) { osd.Host.Kill(); }
        Pg.World.RunFor(60 * Units.NanosPerSecond); // the monitors must find them down
        foreach (OsdNode osd in osds)
        {
            _ = Command(new() { OsdRemove = new() { Id = osd.Id!.Value, Force = true, AllowDataLoss = true } });
        }
    }

    public void MarkOut(OsdNode osd) =>
        _admin.Command("osd out", new() { OsdMark = new() { Ids = { osd.Id!.Value } } });

    /// <summary>Marks an OSD out, and starts a new one for its replica.</summary>
    public OsdNode Replace(OsdNode osd)
    {
        MarkOut(osd);
        Pg.World.RunFor(Units.NanosPerSecond);
        OsdNode spare = new(Pg, Pg.Osds.Count);
        spare.Start();
        return spare;
    }

    /// <summary>Ends the other OSDs, and has the PG go on from an incomplete replica.</summary>
    public void RecoverFrom(OsdNode survivor)
    {
        Lose([.. Pg.Osds.Where(osd => osd != survivor)]);
        Assert.True(OnePg.GroupOn(survivor).IsRecovering);
        PgRecoverRequest request = new() { Pg = OneShard.Pg.Value, From = survivor.Id!.Value, Damaged = true };
        _ = Command(new() { PgRecover = request });
        Pg.Until("the PG is recovered", () => !OnePg.GroupOn(survivor).IsRecovering);
    }

    /// <summary>Damages the root of the history, or the oldest kept block.</summary>
    public void Rot(OsdNode osd, bool root)
    {
        ObjectStore store = OnePg.ShardOf(osd).Objects;
        HistoryList list = new(store, OneShard.Pg, Target);
        Assert.Equal(Errno.None, Run(osd, _ => list.ReadAsync()));
        RotPage(osd, root ? store.History.Of(Key).Stored.Root.Page : list.Rows[0].Page);
    }

    /// <summary>Damages the first block of the object itself.</summary>
    public void RotLive(OsdNode osd)
    {
        OsdShard shard = OnePg.ShardOf(osd);
        Assert.True(
            osd.Disk.TryRot(OsdNode.OffsetOf(shard, shard.Objects.Locator.Locate(OneShard.Pg, Target, 0).Address), 9));
    }

    /// <summary>Gives a block the checksum of older contents, as the lost write of a checksum page does. The
    /// replica then folds the object while it is isolated, and stays so.</summary>
    /// <param name="withBlock">True if the block has those contents, too.</param>
    public unsafe void FoldStaleChecksum(OsdNode osd, byte older, int index = 0, bool withBlock = false)
    {
        MoveHome(osd);
        Fold(osd);
        OsdShard shard = OnePg.ShardOf(osd);
        (byte[] block, byte[] page) = (new byte[Units.BlockBytes], new byte[Units.BlockBytes]);
        Array.Fill(block, older);
        long checksums = OffsetOf(osd, shard.Objects.History.Find(Key)->Crcs.Page);
        osd.Disk.Peek(checksums, page);
        MemoryMarshal.Write(page.AsSpan(index * sizeof(uint)), BlockSum.Of(block, Crc32C.Compute(block)));
        osd.Disk.Poke(checksums, page);
        long home = OsdNode.OffsetOf(shard, shard.Objects.Locator.Locate(OneShard.Pg, Target, index).Address);
        if (withBlock) { osd.Disk.Poke(home, block); }
        Pg.World.Network.Isolate(osd.Host);
        Restart(osd);
        Fold(osd);
    }

    /// <summary>Folds the object while a block is unreadable, until 100 ms after the fold has met a damaged checksum
    /// page.</summary>
    public void FoldWhileUnreadable(OsdNode osd, int index)
    {
        OsdShard shard = OnePg.ShardOf(osd);
        long home = OsdNode.OffsetOf(shard, shard.Objects.Locator.Locate(OneShard.Pg, Target, index).Address);
        osd.Disk.AddLatentError(home);
        long before = shard.Objects.Counters.BadCrcPages;
        Pg.Do(osd, _ => FoldAsync().Start());
        Pg.Until("the fold meets the page", () => shard.Objects.Counters.BadCrcPages > before);
        Pg.World.RunFor(100 * Units.NanosPerMilli);
        osd.Disk.RemoveLatentError(home);
        Pg.World.RunFor(Units.NanosPerSecond);

        async ReactorTask FoldAsync() => _ = await shard.Mover.TidyAsync(OneShard.Pg, Target, MoveKind.Fold);
    }

    /// <summary>Damages the object's page of checksums, and empties the cache by a restart.</summary>
    public unsafe void RotChecksums(OsdNode osd, int index = 0)
    {
        long page = OffsetOf(osd, OnePg.ShardOf(osd).Objects.History.Find(Key)->Crcs.Page);
        Assert.True(osd.Disk.TryRot(page, bit: (32 * index) + 9));
        Restart(osd);
    }

    /// <summary>Makes the object's page of checksums unreadable, and empties the cache by a restart.</summary>
    /// <returns>The action that makes it readable again.</returns>
    public Action BreakChecksums(OsdNode osd)
    {
        long page = OffsetOf(osd, OnePg.ShardOf(osd).Objects.History.CrcsOf(Key).Page);
        osd.Disk.AddLatentError(page);
        Restart(osd);
        return () => osd.Disk.RemoveLatentError(page);
    }

    /// <summary>Has a follower fold the object while it can neither read its page of checksums nor ask for one.
    /// </summary>
    /// <param name="isReported">False = the report is lost, as by a restart.</param>
    public void LoseChecksums(OsdNode follower, bool isReported = false)
    {
        _ = BreakChecksums(follower);
        Pg.World.Network.Isolate(follower.Host);
        OsdShard shard = OnePg.ShardOf(follower);
        if (!isReported) { shard.Objects.DamageSink = null; }
        Fold(follower);
        shard.Objects.DamageSink = shard.Repairs;
        Pg.World.Network.HealAll();
        Pg.World.RunFor(90 * Units.NanosPerSecond); // it may be shunned for a minute
    }

    /// <summary>Puts other bytes in both tables of a follower, as one lost write does. The follower then folds the
    /// object while it is isolated, and stays so.</summary>
    public unsafe void LoseTables(OsdNode follower, int intactChecksums, uint wrongChecksum)
    {
        Onode* onode = OnePg.ShardOf(follower).Objects.History.Find(Key);
        Assert.True(onode->Places.Exists);
        byte[] other = new byte[Units.BlockBytes];
        follower.Disk.Peek(OffsetOf(follower, onode->Crcs.Page), other);
        MemoryMarshal.Cast<byte, uint>(other.AsSpan())[intactChecksums..].Fill(wrongChecksum);
        follower.Disk.Poke(OffsetOf(follower, onode->Crcs.Page), other);
        follower.Disk.Poke(OffsetOf(follower, onode->Places.Page), other);
        Pg.World.Network.Isolate(follower.Host);
        Restart(follower);
        Fold(follower);
    }

    public void MoveHome(OsdNode osd) =>
        Assert.Equal(Errno.None, Run(osd, shard => shard.Mover.MoveHomeInTurnAsync(OneShard.Pg)));

    /// <summary>Marks the object as busy, which keeps folds away.</summary>
    /// <returns>The action that ends this.</returns>
    public Action KeepBusy(OsdNode osd)
    {
        uint number = 0;
        Pg.Do(osd, shard => Assert.True(shard.Objects.TryBeginBusy(Key, out number)));
        return () => Pg.Do(osd, shard => shard.Objects.EndBusy(number));
    }

    /// <summary>Makes a replica forget the history without a trace, as a bug might.</summary>
    public void Forget(OsdNode osd) => Pg.Do(osd, shard =>
    {
        Assert.True(shard.Objects.TryBeginBusy(Key, out uint number));
        shard.Objects.History.Drop(number);
        shard.Objects.EndBusy(number);
    });

    /// <summary>Has a replica drop the stored rows, as it does when it has lost their root.</summary>
    public void GiveUp(OsdNode osd)
    {
        Pg.Do(osd, shard => Assert.True(shard.Objects.History.TryGiveUp(Key, shard.Objects.History.Of(Key).Edition)));
        Pg.World.RunFor(10 * Units.NanosPerSecond);
    }

    /// <summary>Marks a replica's snapshots up to an id as lost, and reports nothing.</summary>
    public unsafe void LoseSnapshots(OsdNode osd, ulong upTo) => Pg.Do(osd, shard =>
    {
        shard.Objects.History.DropRecent(shard.Objects.Onodes.Find(Key));
        shard.Objects.History.SetLost(shard.Objects.History.Find(Key), upTo);
    });

    public void RemoveObject(OsdNode osd) => Pg.Do(osd, shard => shard.Objects.RemoveObject(OneShard.Pg, Target));

    /// <summary>Reads as a client does.</summary>
    public int Ask(OsdNode osd, ulong snapshot)
    {
        OneClient client = new(OnePg.ShardOf(osd)) { Stamp = snapshot };
        Pg.Do(osd, shard => client.Read(shard, 1, Blocks, DataFlags.AnyReplica));
        Pg.Until("the read is answered", () => client.Answers.Count > 0);
        return client.Answers[1] == DataStatus.Ok ? client.LastData.Distinct().Single() : Unreadable;
    }

    /// <summary>Reads from one store, without the help of others.</summary>
    public int Stored(OsdNode osd, ulong snapshot, int firstBlock = 0, int n = Blocks) => Run<int>(osd, async shard =>
    {
        PooledBuffer buffer = await shard.Objects.RentAsync(n);
        AwaitedRead read = new(shard.Objects);
        Errno status = await read.RunAsync(OneShard.Pg, Target, firstBlock, n, buffer, snapshot: snapshot);
        byte[] data = buffer.Span(0, n * Units.BlockBytes).ToArray();
        buffer.Release();
        Assert.True(status != Errno.None || data.Distinct().Count() == 1, "wrong contents");
        return status == Errno.None ? data[0] : Unreadable;
    });

    public BlockSet ChangesSince(OsdNode osd, ulong snapshot)
    {
        (Errno status, BlockSet blocks) =
            Run(osd, shard => shard.Objects.History.Reader.MapChangesAsync(Key, snapshot, until: 0));
        Assert.Equal(Errno.None, status);
        return blocks;
    }

    public void AwaitRepairs() =>
        Pg.Until("the repairs end", () => Pg.Osds.All(osd => OnePg.ShardOf(osd).Repairs.Known == 0));

    private static void RotPage(OsdNode osd, uint page) => Assert.True(osd.Disk.TryRot(OffsetOf(osd, page), 9));

    private static long OffsetOf(OsdNode osd, uint page)
    {
        OsdShard shard = OnePg.ShardOf(osd);
        return OsdNode.OffsetOf(shard, shard.Objects.Blobs.Geometry.AddressOfPage(page));
    }

    private void Restart(OsdNode osd)
    {
        osd.Host.Kill();
        osd.Start();
        Pg.World.RunFor(5 * Units.NanosPerSecond);
    }

    /// <summary>The client has no map, so the leader must have the new one before the next write.</summary>
    private ControlReply Command(ControlRequest request)
    {
        ControlReply reply = _admin.Command($"{request.CommandCase}", request);
        Pg.World.RunFor(Units.NanosPerSecond);
        return reply;
    }

    private T Run<T>(OsdNode osd, Func<OsdShard, ReactorTask<T>> work)
    {
        ReactorTask<T>[] task = [];
        Pg.Do(osd, shard => task = [work(shard)]);
        Pg.Until("the store answers", () => task[0].IsCompleted);
        return task[0].TakeResult();
    }
}
