using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Checks;

/// <summary>What may be lost when a PG goes on from one replica: the end of its history, and nothing
/// else. All sectors of a PG must show one prefix of it. A sector shows a write; then the prefix ends
/// after that write began, and before any write of the same sector was acknowledged that began after the
/// shown one was. If there is such a moment for all of them together, it is a prefix. And it is not
/// shorter than what every replica had: see <see cref="KeepAllSoFar"/>.</summary>
internal sealed class LossChecker
{
    private sealed record Write(long Number, long Begun)
    {
        public long Acknowledged { get; set; } = long.MaxValue;
    }

    private readonly Dictionary<(ulong Image, long Sector), List<Write>> _writes = [];
    private readonly SortedDictionary<(ulong Image, long Sector), long> _learned = [];
    private Func<ulong, long, PgId?>? _lostPg;
    private long _tick;
    private long _kept;

    /// <summary>Sectors whose value was lost or may have been.</summary>
    public int Learned => _learned.Count;

    /// <summary>True if a write of this sector was ever begun.</summary>
    public bool WasWritten(ulong image, long sector) => _writes.ContainsKey((image, sector));

    public void OnBegun(ulong image, ImageHistory.Operation operation)
    {
        var write = new Write(operation.Write, ++_tick);
        for (int i = 0; i < operation.Slots.Length; i++)
        {
            (ulong, long) sector = (image, operation.FirstSector + i);
            if (!_writes.TryGetValue(sector, out List<Write>? writes)) { _writes.Add(sector, writes = []); }
            writes.Add(write);
        }
    }

    public void OnAcknowledged(ulong image, ImageHistory.Operation operation)
    {
        long now = ++_tick;
        List<Write> writes = _writes[(image, operation.FirstSector)];
        Write write = writes.FindLast(known => known.Number == operation.Write)!;
        write.Acknowledged = now;
    }

    /// <summary>What has been acknowledged by now will have reached every replica before any is lost.</summary>
    public void KeepAllSoFar() => _kept = ++_tick;

    /// <summary>From now on the first read of each sector of a lost PG says what it holds.</summary>
    /// <param name="lostPg">Of a sector: its PG, if that has lost something.</param>
    public void BeginLearning(Func<ulong, long, PgId?> lostPg) => _lostPg = lostPg;

    /// <returns>True = the sector holds this write from now on.</returns>
    public bool Learns(ulong image, long sector, long write) =>
        _lostPg is not null && _lostPg(image, sector) is not null && _learned.TryAdd((image, sector), write);

    /// <summary>All was read: looks for the moment at which each PG's history ends.</summary>
    /// <returns>Writes that were acknowledged and are gone.</returns>
    public int Check()
    {
        var ends = new SortedDictionary<PgId, (long After, long Before, string Why)>();
        int lost = 0;
        foreach (((ulong image, long sector), long shown) in _learned)
        {
            PgId pg = _lostPg!(image, sector)!.Value;
            (long after, long before, string why) = ends.GetValueOrDefault(pg, (_kept, long.MaxValue, ""));
            List<Write> writes = _writes.GetValueOrDefault((image, sector)) ?? [];
            Write? write = shown == 0 ? new Write(0, 0) { Acknowledged = 0 }
                : writes.Find(known => known.Number == shown);
            if (write is null)
            {
                throw new SimFailure(
                    $"image {image} sector {sector} of pg {pg} holds write {shown}, which nobody made there");
            }
            foreach (Write later in writes)
            {
                if (later.Begun <= write.Acknowledged || later.Acknowledged == long.MaxValue) { continue; }
                lost++;
                if (later.Acknowledged >= before) { continue; }
                (before, why) = (later.Acknowledged,
                    $"{why}; write {later.Number} of image {image} sector {sector} is gone (shows {shown})");
            }
            if (write.Begun > after)
            {
                (after, why) = (write.Begun, $"{why}; write {shown} of image {image} sector {sector} is there");
            }
            ends[pg] = (after, before, why);
        }
        foreach ((PgId pg, (long after, long before, string why)) in ends)
        {
            if (after > before)
            {
                throw new SimFailure(
                    $"pg {pg} shows no prefix of its history: what is there began after what is gone was "
                        + $"acknowledged{why}");
            }
        }
        _lostPg = null;
        return lost;
    }
}
