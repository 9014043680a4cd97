using System.Collections.Generic;
using Fastblock.Native.Base;

namespace Fastblock.Storage.Objects.Places;

/// <summary>The pages that the pending entries of one group are promised for snapshots. Each entry returns just what it
/// got, whatever has become of its object or its snapshots since.
/// <para>Invariant: <see cref="PageBudget.Promised"/> is the sum over all groups.</para></summary>
internal sealed class EntryPromises(PageBudget budget)
{
    /// <summary>In log order. The log's share for unapplied entries limits the length.</summary>
    private readonly RingQueue<(ulong Index, int Pages)> _open = new(4);

    /// <summary>Discards that count on the slots that they empty, in log order. They get these only if no write of
    /// their object is pending by then. So such a write must cover their credit.</summary>
    private readonly List<(ulong Index, ObjectId Object, int Pages, bool IsCovered)> _credits = [];

    public long Pages { get; private set; }

    /// <summary>Promises pages to the group's newest entry.</summary>
    public void Add(ulong index, int pages)
    {
        if (pages == 0) { return; }
        Invariant.Require(pages > 0 && (_open.IsEmpty || _open[_open.Count - 1].Index <= index));
        _open.PushBack((index, pages));
        Count(pages);
    }

    /// <summary>Notes the credit of the group's newest entry.</summary>
    public void AddCredit(ulong index, ObjectId obj, int pages)
    {
        if (pages > 0) { _credits.Add((index, obj, pages, false)); }
    }

    /// <summary>Returns the pages that <see cref="Cover"/> would promise.</summary>
    public int UncoveredOf(ObjectId obj)
    {
        int pages = 0;
        for (int i = 0; i < _credits.Count; i++) { pages += IsUncovered(i, obj) ? _credits[i].Pages : 0; }
        return pages;
    }

    /// <summary>Promises the pending discards of an object all that they keep.</summary>
    public void Cover(ObjectId obj)
    {
        for (int i = 0; i < _credits.Count; i++)
        {
            if (!IsUncovered(i, obj)) { continue; }
            _credits[i] = _credits[i] with { IsCovered = true };
            Count(_credits[i].Pages);
        }
    }

    /// <summary>Ends the promises up to an entry that is about to be applied.</summary>
    public void EndUpTo(ulong index)
    {
        while (!_open.IsEmpty && _open[0].Index <= index) { Count(-_open.PopFront().Pages); }
        while (_credits.Count > 0 && _credits[0].Index <= index) { EndCredit(0); }
    }

    /// <summary>Ends the promises from an entry on that will never be applied.</summary>
    public void EndFrom(ulong index)
    {
        while (!_open.IsEmpty && _open[_open.Count - 1].Index >= index) { Count(-_open.PopBack().Pages); }
        while (_credits.Count > 0 && _credits[^1].Index >= index) { EndCredit(_credits.Count - 1); }
    }

    private bool IsUncovered(int at, ObjectId obj) => !_credits[at].IsCovered && _credits[at].Object == obj;

    private void EndCredit(int at)
    {
        if (_credits[at].IsCovered) { Count(-_credits[at].Pages); }
        _credits.RemoveAt(at);
    }

    private void Count(int pages)
    {
        Pages += pages;
        budget.Promised += pages;
    }
}
