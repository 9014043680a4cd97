using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Reports;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Osd.Restores;

/// <summary>
/// The OSD's exchange of positions with the monitors, on the heartbeat's reactor. Each answer shows the positions that
/// the monitors have. They take new ones only in place of those that this OSD has seen and judged.
/// <para>Invariant: one offer is repeated until an answer shows it. So every position of the present run that the
/// monitors may have is that offer, or not newer than <see cref="_toldBatches"/>.</para>
/// </summary>
internal sealed class MonWitness
{
    private readonly List<(Reactor Reactor, CopyWatch Watch)> _shards = [];
    private readonly List<ulong> _toldBatches = [];
    private OsdPositions? _shown;
    private OsdPositions? _offered;
    private bool _hasServed;

    /// <summary>Adds the next shard, before it serves.</summary>
    public void Add(PgShard shard, CopyWatch watch)
    {
        _shards.Add((shard.Reactor, watch));
        _toldBatches.Add(0);
        watch.OnCopyFound = OnCopyFound;
    }

    /// <summary>Returns the highest line of all shards, before they serve. A crash may have left some
    /// behind.</summary>
    public uint HighestLine()
    {
        uint line = 0;
        foreach ((_, CopyWatch watch) in _shards) { line = Math.Max(line, watch.Own.Runs.Line); }
        return line;
    }

    /// <summary>Adds the positions to a heartbeat if the monitors lack them.</summary>
    /// <param name="reports">The newest report of each shard.</param>
    public void AddTo(OsdHeartbeatRequest beat, ShardReport?[] reports)
    {
        OsdPositions now = new();
        foreach (ShardReport? report in reports)
        {
            LogPosition position = report!.Position;
            now.Shards.Add(new ShardPosition { Line = position.Line, Run = position.Run, Batch = position.Batch });
            beat.Restored = Math.Max(beat.Restored, report.Runs!.Restored);
        }
        if (_shown is null || (_offered is null && now.Equals(_shown))) { return; }
        (beat.Positions, beat.ReplacesPositions) = (_offered ??= now, _shown);
    }

    /// <summary>Judges the positions in an answer of the monitors.</summary>
    /// <param name="shown">Null if the answer has none.</param>
    /// <param name="reports">The newest report of each shard.</param>
    public void OnAnswer(OsdPositions? shown, ShardReport?[] reports)
    {
        _shown = null;
        bool isOffer = shown is not null && shown.Equals(_offered);
        if (isOffer) { _offered = null; }
        for (int i = 0; i < Math.Min(shown?.Shards.Count ?? 0, reports.Length); i++)
        {
            LogPosition word = new(shown!.Shards[i].Line, shown.Shards[i].Run, shown.Shards[i].Batch);
            if (isOffer) { _toldBatches[i] = word.Batch; }
            if (!OwnPosition.IsForeign(reports[i]!.Runs!, word, _toldBatches[i])) { continue; }
            Reached.Mark("osd: the monitors name a foreign position");
            OnCopyFound(word.Line + 1);
            return;
        }
        _shown = shown;
        bool beginsToServe = !_hasServed && Array.Exists(reports, static report => report!.HasWorkingPg);
        _hasServed |= beginsToServe;
        for (int i = 0; i < reports.Length; i++)
        {
            if (beginsToServe) { Tell(i, static watch => watch.OnServed()); }
            if (reports[i]!.HasDispute) { Tell(i, static watch => watch.OnConfirmed()); }
        }
    }

    /// <summary>Tells all shards: they are parts of one device. From any thread.</summary>
    private void OnCopyFound(uint line)
    {
        for (int i = 0; i < _shards.Count; i++) { Tell(i, watch => watch.OnCopy(line)); }
    }

    private void Tell(int shard, Action<CopyWatch> news) =>
        _shards[shard].Reactor.Post(new Delivery(_shards[shard].Watch, news));

    private sealed class Delivery(CopyWatch watch, Action<CopyWatch> news) : IRunnable
    {
        public void Run() => news(watch);
    }
}
