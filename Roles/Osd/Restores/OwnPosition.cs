using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Osd.Restores;

/// <summary>A shard's position, and its way to a new line when the device turns out to be an old copy.
/// <para>Invariant: a position is durable before any witness is told of it. So no crash makes one foreign.</para>
/// </summary>
internal sealed class OwnPosition(PgShard shard, AsideReplicas aside, Action<Errno> onFailed)
{
    private const long RetryNanos = 100 * Units.NanosPerMilli;
    private const int LineBytes = 8;

    private uint _wantedLine;
    private bool _isCopy;

    /// <summary>The runs as both pairs of superblocks have them.</summary>
    public ShardRuns Runs { get; private set; } = null!;

    /// <summary>Newest durable batch with an entry or a vote. Other batches leave it, so that witnesses, which log
    /// positions, come to rest.</summary>
    public ulong Batch { get; set; }

    public LogPosition Now => new(Runs.Line, Runs.Present, Batch);

    /// <summary>True while the shard is on its way to a new line.</summary>
    public bool IsLeaving => _wantedLine > Runs.Line;

    /// <summary>Records a new run. Call it when the log is open, before its damage is acknowledged.</summary>
    /// <param name="mayLackTail">True if damage may have taken the end of the run before.</param>
    /// <param name="lastCutBatch">A witness may remember batches up to this one, which the log has cut off.</param>
    /// <returns>None, or the device's error.</returns>
    public ReactorTask<Errno> BeginRunAsync(bool mayLackTail, ulong lastCutBatch)
    {
        ShardSuperblock stored = shard.Layout.Superblock;
        ulong id = Sabotage.Is(SabotageKind.RunsCounted) ? stored.Generation : shard.Reactor.Prng.Next() | 1;
        Batch = stored.GenerationFirstBatch - 1;
        ShardRuns runs = stored.Runs ?? RecallLine();
        ulong first = Math.Max(stored.GenerationFirstBatch, lastCutBatch + 1);
        return StoreAsync(runs.Begin(id, first, mayLackTail));
    }

    /// <inheritdoc cref="ShardRuns.IsForeign"/>
    public static bool IsForeign(ShardRuns runs, LogPosition word, ulong toldBatch) =>
        runs.IsForeign(word, Sabotage.Is(SabotageKind.PresentRunTrusted) ? ulong.MaxValue : toldBatch)
        && !Sabotage.Is(SabotageKind.PositionsIgnored) && !Sabotage.Is(SabotageKind.DivergedReplicaKept);

    /// <summary>Sets all replicas aside, and then begins the line. Does nothing if the shard has reached it.</summary>
    /// <returns>True if the device is an old copy; false also if it is merely empty.</returns>
    public bool Leave(uint line)
    {
        if (line <= Math.Max(_wantedLine, Runs.Line)) { return false; }
        bool wasLeaving = IsLeaving;
        _wantedLine = line;
        _isCopy = Runs.Count > 1 || shard.Pgs.Count > 0;
        aside.SetAllRestored();
        if (!wasLeaving) { LeaveAsync().Start(); }
        return _isCopy;
    }

    /// <summary>The marks come first: after a crash in between, the witnesses must still contradict.</summary>
    private async ReactorTask LeaveAsync()
    {
        while (IsLeaving)
        {
            ShardRuns next = Runs with { Line = _wantedLine, Restored = _isCopy ? _wantedLine : Runs.Restored };
            while (!aside.TrySave() || !TryLogLine(next))
            {
                if (shard.SharedLog.Failure != Errno.None) { return; }
                await shard.Reactor.Delay(RetryNanos);
            }
            // A failed log reports itself.
            if (await shard.SharedLog.WaitDurableAsync(shard.SharedLog.LastSequence) != Errno.None) { return; }
            Errno status = await StoreAsync(next);
            if (status != Errno.None)
            {
                onFailed(status);
                return;
            }
        }
        shard.ReportSoon();
    }

    /// <summary>Logs a copy of the line: older versions erase it from the superblocks.</summary>
    private bool TryLogLine(ShardRuns runs)
    {
        Span<byte> value = stackalloc byte[LineBytes];
        BinaryPrimitives.WriteUInt32LittleEndian(value, runs.Line);
        BinaryPrimitives.WriteUInt32LittleEndian(value[4..], runs.Restored);
        KvBatch batch = new();
        _ = batch.TryPut(OsdKeys.Line, value);
        return shard.Kv.Commit(batch, null, out _) == Errno.None;
    }

    private ShardRuns RecallLine() =>
        shard.Kv.TryGet(OsdKeys.Line, out ReadOnlySpan<byte> value) && value.Length >= LineBytes
            ? new ShardRuns
            {
                Line = BinaryPrimitives.ReadUInt32LittleEndian(value),
                Restored = BinaryPrimitives.ReadUInt32LittleEndian(value[4..]),
            }
            : new ShardRuns();

    /// <summary>Writes both pairs: if the newer one is lost, the older one must not disown what was told.</summary>
    private async ReactorTask<Errno> StoreAsync(ShardRuns runs)
    {
        Errno status = await shard.Layout.UpdateAsync(old => old with { Runs = runs });
        if (status == Errno.None) { status = await shard.Layout.UpdateAsync(static old => old); }
        if (status == Errno.None) { Runs = runs; }
        return status;
    }
}
