using Fastblock.Native.Base;

namespace Fastblock.Roles.Shared.Client.Images.Routing;

/// <summary>Numbers the logged requests of one session in one PG, and knows the lowest one without an answer. That
/// number tells the OSDs which requests can never be repeated, so that they can forget them. No I/O, no
/// clock.</summary>
internal class SequenceWindow
{
    /// <summary>Maximum unanswered numbers. Half of what an OSD remembers, because its lowest unfinished number may be
    /// one window behind the client's.</summary>
    public const int Size = 512;

    private readonly ulong[] _finished = new ulong[Size / 64];
    private ulong _next = 1;
    private ulong _lowestUnfinished = 1;

    /// <summary>The lowest number without an answer.</summary>
    public virtual ulong LowestUnfinished => _lowestUnfinished;

    public virtual bool HasRoomFor(int numbers) => _next - _lowestUnfinished <= (ulong)(Size - numbers);

    /// <returns>The next number; 0 = there is no room.</returns>
    public virtual ulong TryTake() => _next - _lowestUnfinished < Size ? _next++ : 0;

    /// <returns>The first of two numbers; 0 = there is no room.</returns>
    public virtual ulong TryTakeTwo()
    {
        if (_next - _lowestUnfinished >= Size - 1) { return 0; }
        _next += 2;
        return _next - 2;
    }

    /// <summary>Called when the request with this number has its final answer, or will never be sent again.</summary>
    public virtual void Finish(ulong sequence)
    {
        Invariant.Require(sequence >= _lowestUnfinished && sequence < _next);
        Invariant.Require(!IsFinished(sequence));
        _finished[sequence % Size / 64] |= 1UL << (int)(sequence % 64);
        while (_lowestUnfinished < _next && IsFinished(_lowestUnfinished))
        {
            _finished[_lowestUnfinished % Size / 64] &= ~(1UL << (int)(_lowestUnfinished % 64));
            _lowestUnfinished++;
        }
    }

    private bool IsFinished(ulong sequence) => (_finished[sequence % Size / 64] >> (int)(sequence % 64) & 1) != 0;
}
