using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;

namespace Fastblock.Storage.Log;

/// <summary>Prewrites each segment of a log once, nearest to the head first. A deep queue leaves most of a segment
/// unwritten, so use alone would never do that. See docs/design/devices.md, "Prewriting files".
/// <para>Invariant: a piece begins only in a free segment, and no batch goes there before it has ended.</para>
/// </summary>
internal sealed class LogPrewriter(Reactor reactor, ShardLayout layout, int writesPerPiece)
{
    /// <summary>Segments that were freed last, and are left alone. If the newer superblock is damaged, a replay begins
    /// in one of them.</summary>
    private const int SparedSegments = 2;

    private readonly Prewriter _pieces = new(reactor, layout.Part);

    /// <summary>Prewritten bytes at the start of each place of the ring.</summary>
    private readonly int[] _doneBytes = new int[layout.Superblock.SegmentCount];

    /// <summary>Segment of the newest piece. Those between the head and it are done.</summary>
    private ulong _segment;
    private long _writes;

    public bool IsRunning => _pieces.IsRunning;

    /// <summary>True while batches for the segment must wait.</summary>
    public bool Holds(ulong segment) =>
        IsRunning && segment == _segment && !Sabotage.Is(SabotageKind.BatchRacesPrewrite);

    /// <summary>Called for each write of the log, so that an idle one stays as it is.</summary>
    public void OnWrite(ulong head, int freeSegments)
    {
        if (++_writes < writesPerPiece || !_pieces.MayStart) { return; }
        _writes = 0;
        int reach = Sabotage.Is(SabotageKind.LiveSegmentPrewritten) ? freeSegments + 1 : freeSegments - SparedSegments;
        for (_segment = Math.Max(_segment, head + 1); (long)(_segment - head) <= reach; _segment++)
        {
            int place = (int)(_segment % (ulong)_doneBytes.Length);
            int bytes = Math.Min(Prewriter.PieceBytes, layout.SegmentBytes - _doneBytes[place]);
            if (bytes == 0) { continue; }
            Reached.Mark("log: a free segment is prewritten");
            long start = layout.LogOffset + ((long)place * layout.SegmentBytes);
            _pieces.RunAsync(start + _doneBytes[place], bytes).Start();
            _doneBytes[place] += bytes;
            return;
        }
    }
}
