using Fastblock.Native.Base;

namespace Fastblock.Roles.Client.Images.Routing;

/// <summary>Numbers the logged requests of one session in one PG, and knows the lowest one without an answer. That
/// number tells the OSDs which requests can never be repeated, so that they can forget them. No I/O, no
/// clock.
/// <para>A split copies the window, as it copies the session. Cores learn of it at different times, so each names the
/// number of splits that it knows. docs/design/splits.md, "Clients".</para></summary>
internal class SequenceWindow
{
    /// <summary>Maximum unanswered numbers. Half of what an OSD remembers, because its lowest unfinished number may be
    /// one window behind the client's.</summary>
    public const int Size = 512;

    private readonly ulong[] _finished = new ulong[Size / 64];
    private SequenceWindow[] _children = [];
    private ulong _next = 1;
    private ulong _lowestUnfinished = 1;

    /// <summary>The lowest number without an answer.</summary>
    public virtual ulong LowestUnfinished => _lowestUnfinished;

    /// <summary>Number of splits of the PG that any core knows.</summary>
    public virtual int Splits => _children.Length;

    public virtual bool HasRoomFor(int numbers) => Fits(numbers);

    /// <returns>The first of the numbers; 0 = there is no room, or the caller has missed a split.</returns>
    public virtual ulong TryTake(int numbers = 1, int knownSplits = 0)
    {
        if (!Fits(numbers) || knownSplits != _children.Length) { return 0; }
        _next += (ulong)numbers;
        return _next - (ulong)numbers;
    }

    /// <summary>Returns the window of the child of the caller's next split. Numbers that are open when it is made are
    /// open in both windows.</summary>
    public virtual SequenceWindow ChildAfter(int knownSplits)
    {
        if (knownSplits < _children.Length) { return _children[knownSplits]; }
        Invariant.Require(knownSplits == _children.Length);
        SequenceWindow child = MakeEmpty();
        (child._next, child._lowestUnfinished) = (_next, _lowestUnfinished);
        _finished.CopyTo(child._finished, 0);
        _children = [.. _children, child];
        return child;
    }

    /// <summary>Called when the request with this number has its final answer, or will never be sent to this PG again.
    /// That holds for the children that the caller does not know, too.</summary>
    public virtual void Finish(ulong sequence, int knownSplits = 0)
    {
        for (int i = knownSplits; i < _children.Length; i++) { _children[i].Finish(sequence); }
        Invariant.Require(sequence >= _lowestUnfinished && sequence < _next);
        Invariant.Require(!IsFinished(sequence));
        _finished[sequence % Size / 64] |= 1UL << (int)(sequence % 64);
        while (_lowestUnfinished < _next && IsFinished(_lowestUnfinished))
        {
            _finished[_lowestUnfinished % Size / 64] &= ~(1UL << (int)(_lowestUnfinished % 64));
            _lowestUnfinished++;
        }
    }

    protected virtual SequenceWindow MakeEmpty() => new();

    private bool Fits(int numbers) => _next - _lowestUnfinished <= (ulong)(Size - numbers);

    private bool IsFinished(ulong sequence) => (_finished[sequence % Size / 64] >> (int)(sequence % 64) & 1) != 0;
}
