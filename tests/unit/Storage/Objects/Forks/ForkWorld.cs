using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Roles.Cli.Fsck;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Log;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Move;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Tests.Unit.Storage.Objects.History;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Objects.Forks;

/// <summary>Splits group 0 of a <see cref="HistoryWorld"/> into groups 0 and 1, in the steps of a replica.</summary>
internal sealed class ForkWorld : IDisposable
{
    public static readonly PgId Parent = new(0), Child = new(1);
    public static readonly PgRange Kept = new(0, 1), Given = new(1, 1);

    private ulong _index;

    public ForkWorld(ulong seed, int objects = 6, int segments = 10, int dataKiB = 4096)
    {
        Snapshots = new HistoryWorld(new LoggedObjectWorld(seed, segments, dataKiB * 1024, groups: 2)
        {
            BlocksPerObject = 40,
            Objects = objects,
            IsBusy = seed % 4 < 2,
        }.Begin());
        Shard.OnLoaded = OnLoaded;
    }

    public LoggedObjectWorld Shard => Snapshots.Shard;

    public HistoryWorld Snapshots { get; }

    public ObjectStore Store => Shard.Store!;

    /// <summary>True if a start renames before it replays and rebuilds.</summary>
    public bool ResumesEarly { get; set; }

    private bool IsRecorded => RangeCheck.RangeOf(Shard.Kv, Parent) == Kept;

    private bool HasChildLog => Shard.Log!.TryGetGroup(Child, out LogGroupInfo info) && info.BaseIndex > 0;

    /// <summary>Returns the first object of the child from this index on.</summary>
    public static uint GivenFrom(uint index) => Given.Covers(HistoryWorld.Obj(index)) ? index : GivenFrom(index + 1);

    public ObjectFork NewFork() => new(Store, Shard.Mover!, Parent, Given);

    /// <summary>Changes the parent's objects by chance, and takes snapshots if the format has them.</summary>
    public void Work(int steps)
    {
        Prng prng = Shard.Prng;
        for (int i = 0; i < steps; i++)
        {
            (uint index, int first) = ((uint)prng.Below(Shard.Objects), prng.Below(Shard.BlocksPerObject - 6));
            if (i % 8 == 7) { Shard.Discard(0, index, first, 6); }
            else { _ = Shard.Write(0, index, first, 1 + prng.Below(6)); }
            if (i % 16 == 9) { _ = Snapshots.Take(); }
            if (i % 4 == 3) { Shard.Settle(); }
        }
        Shard.Settle();
    }

    /// <summary>Takes the steps that are left, until the power goes.</summary>
    public void Split()
    {
        if (!IsRecorded)
        {
            Assert.Equal(Errno.None, Shard.Run(NewFork().MoveHomeAsync()));
            Record();
        }
        if (Shard.Device.IsCut || HasChildLog) { return; }
        Assert.Equal(Errno.None, Shard.Run(NewFork().RenameAsync()));
        Shard.RunUntil(() => Shard.Log!.TryAppendReset(Child, 1, _index, 1, null, out _) is Errno.None);
        _ = Shard.Run(Shard.Log!.WaitDurableAsync(Shard.Log.LastSequence));
        if (!Shard.Device.IsCut) { Shard[1].Inherit(Shard[0], _index, Given); }
    }

    /// <summary>Records the fork, and narrows the parent.</summary>
    public void Record(bool isFinished = false)
    {
        KvBatch batch = new();
        ForkChild child = new(1, 1, new RaftMembers([new NodeId(1)]), IsWhole: true);
        new ForkRecord(1, default, isFinished ? null : child).AddTo(batch, Parent);
        Shard.RunUntil(() => Shard.Kv.Commit(batch, null, out _) is Errno.None);
        (_index, Shard[0].Range) = (Shard[0].Applied, Kept);
    }

    /// <summary>Cuts the power, checks the device, and starts again.</summary>
    public void Restart()
    {
        Shard.Crash(onlyProcess: false);
        Assert.Null(Shard.Fsck().Find(row => row.Kind == "problem"));
        Assert.True(Shard.TryOpen());
    }

    /// <summary>Checks that both groups together count just the kept blocks that the model needs.</summary>
    public void CheckTrimmed()
    {
        Snapshots.MoveHome();
        Snapshots.Trim();
        SortedDictionary<ulong, long> kept = [];
        Store.History.Catalog.AddKeptBytes(new ImageKey(0, 1), kept);
        Store.History.Catalog.AddKeptBytes(new ImageKey(1, 1), kept);
        foreach (ulong id in Snapshots.Live)
        {
            Assert.Equal(Snapshots.ExpectedLine(0, id).Blocks + Snapshots.ExpectedLine(1, id).Blocks,
                kept.GetValueOrDefault(id) / Units.BlockBytes);
        }
        if (Snapshots.Live.Count == 0) { Assert.Equal(0, Store.Budget.Kept); }
        Store.CheckInvariants();
    }

    public void Dispose() => Snapshots.Dispose();

    private void OnLoaded()
    {
        Shard[0].Range = IsRecorded ? Kept : default;
        if (HasChildLog && Shard[1].LastIndex == 0) { Shard[1].Inherit(Shard[0], _index, Given); }
        if (!IsRecorded || !ResumesEarly) { return; }
        NewFork().RenameAsync().Forget();
        Shard.Iterate(50);
    }
}
