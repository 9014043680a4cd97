using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.History;

/// <summary>Reduces rows, oldest first, to those that live snapshots need. A row gets the stamp of the newest snapshot
/// that needs it, and only the first row of a block under that stamp stays.</summary>
internal struct RowFilter(LiveSnapshots live, ulong from = 0, ulong to = ulong.MaxValue)
{
    private LiveSnapshots _live = live;
    private BlockSet _seen;

    /// <summary>The stamp that was judged last, and whether any of its rows may stay.</summary>
    private ulong _judged;
    private bool _mayStay;

    /// <summary>Stamp of the last row of the range that has stayed.</summary>
    public ulong Stamp { get; private set; }

    /// <summary>Blocks whose rows have stayed with <see cref="Stamp"/>.</summary>
    public readonly BlockSet Seen => _seen;

    /// <summary>True if a row was dropped, or got another stamp.</summary>
    public bool HasChanged { get; private set; }

    /// <summary>False if rows with this stamp pass unchanged.</summary>
    public readonly bool Covers(ulong stamp) => stamp >= from && stamp <= to;

    /// <summary>Judges the further rows by a newer map.</summary>
    public void Follow(LiveSnapshots newer) => (_live, _judged) = (newer, 0);

    /// <returns>False if no snapshot needs the row.</returns>
    public bool TryPass(ref HistoryRow row)
    {
        if (!Covers(row.Stamp)) { return true; }
        if (row.Stamp != _judged) { Judge(row.Stamp); }
        bool stays = _mayStay && (!_seen.Has(row.Block) || Sabotage.Is(SabotageKind.EarlierRowIgnored));
        HasChanged |= !stays || row.Stamp != Stamp;
        if (!stays) { return false; }
        _seen.Add(row.Block);
        row = row with { Stamp = Stamp };
        return true;
    }

    /// <summary>Filters a list in place.</summary>
    /// <param name="freed">Gets the pages of the dropped rows.</param>
    public void Reduce(List<HistoryRow> rows, List<uint>? freed = null)
    {
        int count = 0;
        for (int i = 0; i < rows.Count; i++)
        {
            HistoryRow row = rows[i];
            if (TryPass(ref row)) { rows[count++] = row; }
            else if (row.HasPage) { freed?.Add(row.Page); }
        }
        rows.RemoveRange(count, rows.Count - count);
    }

    private void Judge(ulong stamp)
    {
        ulong owner = _live.OwnerOf(stamp);
        // Rows from another replica may be ahead of this one's. They then have all that belongs to older snapshots.
        (_judged, _mayStay) = (stamp, owner != 0 && owner >= _live.OwnerOf(Stamp));
        if (owner > Stamp) { (Stamp, _seen) = (owner, default); }
    }
}
