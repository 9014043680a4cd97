using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Mon.State;

/// <summary>The newest figures of each client that has an image open. They are not replicated: a new leader has them
/// with the next renewals. There is one entry for each owner, and at most <see cref="MonLimits.Readers"/> for
/// readers.</summary>
/// <param name="ttlNanos">Time after which the figures of a silent client no longer count.</param>
internal sealed class ImageLoads(long ttlNanos)
{
    /// <summary>Stands for the owner where readers have their <see cref="IoLoad.Source"/>.</summary>
    private const ulong Owner = 0;

    /// <summary>Writers that share an image are told apart by their generations; all others have 0 there.</summary>
    private readonly SortedTable<(ulong Image, ulong Source, ulong Writer), Entry> _entries = new();

    /// <summary>The same entries. A renewal finds its own here several times as fast.</summary>
    private readonly Dictionary<(ulong Image, ulong Source, ulong Writer), Entry> _index = []; // its order never counts
    private readonly TenantSeats<(ulong, ulong)> _readers = new(MonLimits.Readers);
    private long _nextSweepNanos;

    /// <summary>All entries by image, the owner's first. Some may be too old: see <see cref="IsFresh"/>.</summary>
    public IEnumerable<Entry> All => _entries;

    public bool IsFresh(Entry entry, long nowNanos) => nowNanos - entry.HeardNanos < ttlNanos;

    /// <inheritdoc cref="MonFacts.Reset"/>
    public void Reset()
    {
        _entries.Clear();
        _index.Clear();
        _readers.Clear();
    }

    /// <summary>Takes the figures of a renewal that was granted.</summary>
    /// <param name="part">For a reader: its part of the entries.</param>
    public void Note(ImageRenewRequest renewal, long nowNanos, bool isShared = false, TenantPart part = default)
    {
        if (renewal.Load is not { Source: not Owner } load) { return; }
        if (nowNanos >= _nextSweepNanos) { Sweep(nowNanos); }
        bool isReader = renewal.Generation == 0;
        (ulong, ulong, ulong) key = (renewal.Image, isReader ? load.Source : Owner, isShared ? renewal.Generation : 0);
        if (!renewal.Closed && _index.TryGetValue(key, out Entry? known) && known.Generation == renewal.Generation)
        {
            known.Take(load, nowNanos);
            return;
        }
        Remove((renewal.Image, load.Source, 0)); // also when a reader has become the owner
        if (isReader && (renewal.Closed || !_readers.TryTake((renewal.Image, load.Source), part))) { return; }
        Entry entry = new(new ImageId(renewal.Image), renewal.Generation, isReader ? renewal.Description : "");
        entry.Take(load, nowNanos);
        _entries.Set(key, _index[key] = entry);
    }

    /// <summary>Returns the figures of one of several writers.</summary>
    public Entry? Find(ImageId image, ulong generation) => _index.GetValueOrDefault((image.Value, Owner, generation));

    private void Remove((ulong Image, ulong Source, ulong Writer) key)
    {
        if (!_index.Remove(key)) { return; }
        if (_entries.Remove(key) && key.Source != Owner) { _readers.Free((key.Image, key.Source)); }
    }

    private void Sweep(long nowNanos)
    {
        _nextSweepNanos = nowNanos + ttlNanos;
        List<(ulong, ulong, ulong)> gone = [];
        foreach (((ulong, ulong, ulong) key, Entry entry) in _index)
        {
            if (!IsFresh(entry, nowNanos)) { gone.Add(key); }
        }
        foreach ((ulong, ulong, ulong) key in gone) { Remove(key); }
    }

    /// <summary>The figures of one client.</summary>
    /// <param name="Generation">Owner generation; 0 for a reader.</param>
    /// <param name="Description">Names a reader. The map names the owner.</param>
    internal sealed record Entry(ImageId Image, ulong Generation, string Description)
    {
        public IoLoad Load { get; } = new();

        public long HeardNanos { get; private set; }

        /// <summary>True if the client does not reach some OSDs.</summary>
        public bool IsCutOff { get; private set; }

        /// <summary>The part of the image's limits that a writer got for these figures.</summary>
        public float Share { get; set; }

        /// <summary>Replaces the figures in place. New objects would live long enough to need full collections.
        /// </summary>
        public void Take(IoLoad told, long nowNanos)
        {
            Loads.CopyChecked(told, Load);
            (HeardNanos, IsCutOff) = (nowNanos, Load.CutOff.Count > 0);
        }
    }
}
