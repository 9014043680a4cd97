using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Tables;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Objects.History;

/// <summary>Snapshots on a <see cref="LoggedObjectWorld"/>. The model is its log: a snapshot has the applied entries
/// with lower stamps. The store hears of snapshots late, and forgets them in a crash.</summary>
internal sealed class HistoryWorld(LoggedObjectWorld shard) : IDisposable
{
    private ulong _epoch;

    public LoggedObjectWorld Shard => shard;
    public ObjectStore Store => shard.Store!;
    public List<ulong> Live { get; } = [];

    /// <summary>False = small writes and few discards, so that rows stay in the records for long.</summary>
    public bool Discards { get; init; } = true;

    public static ObjectId Obj(uint index) => new(new ImageId(1), index);

    public static ObjectKey KeyOf(uint index) => new(new PgId(0), Obj(index));

    public ulong Take()
    {
        Live.Add(shard.NewestSnapshot += 3);
        return Live[^1];
    }

    /// <summary>Brings the map to the store.</summary>
    public void Tell()
    {
        Errno status = shard.Run(Store.History.Catalog.RaiseEpochAsync(++_epoch));
        if (status is not Errno.None || shard.Device.IsCut) { return; }
        Store.History.Catalog.Follow(1, new LiveSnapshots(_epoch, shard.NewestSnapshot, [.. Live]));
        shard.Tend();
    }

    public void Remove(ulong snapshot)
    {
        Assert.True(Live.Remove(snapshot));
        Tell();
    }

    public void Step()
    {
        Prng prng = shard.Prng;
        if (Discards || prng.Below(20) == 0) { shard.Step(); }
        else
        {
            _ = shard.TryWrite(
                prng.Below(shard.Groups), (uint)prng.Below(shard.Objects), prng.Below(shard.BlocksPerObject), 1);
            shard.Iterate(prng.Below(6));
            shard.CommitAll();
        }
        if (shard.Device.IsCut) { return; }
        switch (prng.Below(100))
        {
            case < 4: _ = Take(); break;
            case < 14 when Live.Count > prng.Below(12): Live.RemoveAt(prng.Below(Live.Count)); break;
            case > 94: Tell(); break;
            case > 88 when Live.Count > 0:
                Check(prng.Below(shard.Groups), (uint)prng.Below(shard.Objects), Live[prng.Below(Live.Count)]);
                break;
            default: break;
        }
    }

    /// <summary>Commits all entries, and moves them home.</summary>
    public void MoveHome()
    {
        shard.Settle();
        for (ulong g = 0; g < (ulong)shard.Groups && !shard.Device.IsCut;)
        {
            Errno status = shard.Run(shard.Mover!.MoveHomeAsync(new PgId(g)));
            Assert.True(status is Errno.None or Errno.Busy, status.ToString());
            if (status is Errno.None) { g++; } else { shard.Iterate(1); }
        }
    }

    /// <summary>Waits until all that no snapshot needs is freed.</summary>
    public void Trim()
    {
        Tell();
        shard.RunUntil(() =>
        {
            Histories all = Store.History;
            if (!Store.Blobs.IsIncomplete && all.Catalog.DueCount == 0 && !all.Trimmer.IsRunning)
            {
                return !all.Remover.IsRunning;
            }
            shard.Tend();
            shard.Iterate(10);
            return false;
        });
    }

    public void Restart(bool onlyProcess = false)
    {
        shard.Crash(onlyProcess);
        shard.Device.CutAtWrite = int.MaxValue;
        Assert.True(shard.TryOpen());
    }

    /// <summary>Compares the live objects and all snapshots with the model.</summary>
    public void Check()
    {
        shard.Check();
        for (int i = 0; i < shard.Groups * shard.Objects; i++)
        {
            foreach (ulong snapshot in Live) { Check(i / shard.Objects, (uint)(i % shard.Objects), snapshot); }
        }
    }

    /// <summary>Checks that the histories have just the rows that the model needs, and no other page.</summary>
    public void CheckTrimmed()
    {
        MoveHome();
        Trim();
        for (int g = 0; g < shard.Groups; g++)
        {
            List<KeptCounts.Line> lines = Live.ConvertAll(snapshot => ExpectedLine(g, snapshot));
            _ = lines.RemoveAll(line => line is { Blocks: 0, Others: 0 });
            Assert.Equal(lines, Store.History.Catalog.CountsOf((ulong)g, 1)?.Lines.ToArray() ?? []);
        }
        Store.CheckInvariants();
        if (Live.Count == 0) { Assert.Equal((0, 0), (Store.Budget.Kept, Store.Budget.Emptied)); }
    }

    /// <summary>Reads a whole object of a snapshot, which may fail but must not have wrong contents.</summary>
    public Errno Read(int g, uint index, ulong snapshot)
    {
        PooledBuffer buffer = TestRead.Rent(shard.Reactor.Buffers, shard.BlocksPerObject);
        Errno status = shard.Run(new AwaitedRead(Store).RunAsync(
            new PgId((ulong)g), Obj(index), 0, shard.BlocksPerObject, buffer, snapshot: snapshot));
        ulong[] expected = shard[g].Expected(Obj(index), shard.BlocksPerObject, snapshot);
        for (int b = 0; b < expected.Length && status is Errno.None && !shard.Device.IsCut; b++)
        {
            Assert.Equal(expected[b], MemoryMarshal.Read<ulong>(buffer.Span(b * Units.BlockBytes, sizeof(ulong))));
        }
        buffer.Release();
        return status;
    }

    public void Dispose() => shard.Dispose();

    private void Check(int g, uint index, ulong snapshot)
    {
        if (shard.Device.IsCut) { return; }
        Assert.Equal(Errno.None, Read(g, index, snapshot));
        if (shard.Device.IsCut) { return; }
        (PgId group, SnapshotReader reader) = (new PgId((ulong)g), Store.History.Reader);
        BlockSet data = shard.Run(reader.MapDataAsync(group, Obj(index), snapshot)).Blocks;
        BlockSet changes =
            shard.Run(reader.MapChangesAsync(new ObjectKey(group, Obj(index)), snapshot, After(snapshot))).Blocks;
        if (shard.Device.IsCut) { return; }
        ulong[] contents = shard[g].Expected(Obj(index), shard.BlocksPerObject, snapshot);
        bool[] changed = Changed(g, index, snapshot, contents);
        for (int b = 0; b < contents.Length; b++)
        {
            Assert.True(data.Has(b) == (contents[b] != 0) && changes.Has(b) == changed[b], "a map is wrong");
        }
    }

    private ulong After(ulong snapshot) => Live.Find(id => id > snapshot) is var next and > 0 ? next : ulong.MaxValue;

    /// <summary>The blocks that were written between a snapshot and the next one, or have lost their data.</summary>
    private bool[] Changed(int g, uint index, ulong snapshot, ulong[] contents)
    {
        (bool[] changed, ulong until) = (new bool[contents.Length], After(snapshot));
        for (ulong at = shard[g].Applied; at > 0 && shard[g][at] is var entry && entry.Follows >= snapshot; at--)
        {
            if (entry.Object != Obj(index) || entry.Follows >= until || !shard[g].Range.Covers(Obj(index)))
            {
                continue;
            }
            for (int b = entry.First; b < entry.First + entry.Blocks; b++)
            {
                changed[b] |= entry.Kind == PgOpKind.Write || contents[b] != 0;
            }
        }
        return changed;
    }

    public KeptCounts.Line ExpectedLine(int g, ulong snapshot)
    {
        (uint blocks, uint holes) = (0, 0);
        for (uint index = 0; index < shard.Objects; index++)
        {
            ulong[] contents = shard[g].Expected(Obj(index), shard.BlocksPerObject, snapshot);
            bool[] changed = Changed(g, index, snapshot, contents);
            for (int b = 0; b < contents.Length; b++)
            {
                if (changed[b] && contents[b] != 0) { blocks++; }
                else if (changed[b]) { holes++; }
            }
        }
        return new KeptCounts.Line(snapshot, blocks, holes);
    }
}
