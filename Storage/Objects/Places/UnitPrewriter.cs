using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Objects.Places;

/// <summary>Keeps a few prewritten units ready while small writes come at a low queue depth. A deep queue fills a unit
/// with one flush, so zeros would only double its bytes. See docs/design/devices.md, "Prewriting files".
/// <para>Invariant: a unit cannot be allocated while it is being prewritten.</para></summary>
internal sealed class UnitPrewriter(Reactor reactor, IBlockDevice device, SpaceAllocator space, PageBudget budget)
{
    /// <summary>A piece takes at most the data region divided by this.</summary>
    private const int RegionParts = 64;

    private readonly Prewriter _pieces = new(reactor, device);
    private readonly int _pieceUnits =
        (int)Math.Clamp(space.Geometry.AuCount / RegionParts, 1, Prewriter.PieceBytes / space.Geometry.AuBytes);

    private long _logWrites;
    private bool _isStopped;

    /// <summary>Called when a small write has taken a free unit.</summary>
    /// <param name="logWrites">Number of the log's writes so far. Each has cost a flush.</param>
    public void OnUnitTaken(long logWrites)
    {
        bool isShallow = logWrites - _logWrites > space.Geometry.PagesPerAu / 8;
        _logWrites = logWrites;
        if (isShallow && space.FreedAus < _pieceUnits && _pieces.MayStart && !budget.IsThin && !budget.IsStorageScarce
            && space.BeginPrewrite(_pieceUnits, out uint first) is > 0 and int count)
        {
            RunAsync(first, count).Start();
        }
    }

    /// <summary>Called before the allocator is disposed.</summary>
    public void Stop() => _isStopped = true;

    private async ReactorTask RunAsync(uint first, int count)
    {
        Reached.Mark("objects: free units are prewritten");
        bool endsEarly = Sabotage.Is(SabotageKind.UnitRacesPrewrite);
        if (endsEarly) { space.EndPrewrite(first, count); }
        bool isWritten = await _pieces.RunAsync(space.Geometry.AddressOfAu(first), count * space.Geometry.AuBytes);
        if (_isStopped || endsEarly) { return; }
        if (isWritten) { space.EndPrewrite(first, count); } else { space.EndDiscard(first, count); }
    }
}
