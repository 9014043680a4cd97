using System;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Osd.Sessions;

/// <summary>The requests of one writer that a PG has applied: one bit for each of <see cref="Size"/> sequences from the
/// lowest unfinished one on. The client has had all answers below that, so no request below it is ever applied again.
/// </summary>
internal sealed class SessionWindow(ulong generation, ulong lowestUnfinished = 1)
{
    /// <summary>Maximum number of unfinished requests of one writer and PG; the client respects it.</summary>
    public const int Size = 1024;

    public const int BitsBytes = Size / 8;

    private Words _applied;

    public ulong Generation { get; private set; } = generation;

    public ulong LowestUnfinished { get; private set; } = lowestUnfinished;

    /// <summary>The bits as they are stored.</summary>
    public Span<byte> Bits => MemoryMarshal.AsBytes((Span<ulong>)_applied);

    /// <summary>Empties the window for another writer.</summary>
    public void Reset(ulong next) => (Generation, LowestUnfinished, _applied) = (next, 1, default);

    /// <inheritdoc cref="ImageSession.Judge"/>
    public SessionVerdict Judge(ulong sequence, ulong lowestUnfinished)
    {
        if (Sabotage.Is(SabotageKind.LateDuplicateWrite) && sequence < LowestUnfinished + Size)
        {
            return SessionVerdict.Fresh;
        }
        if (sequence < LowestUnfinished) { return SessionVerdict.Finished; }
        if (lowestUnfinished > sequence || sequence - Math.Max(LowestUnfinished, lowestUnfinished) >= Size)
        {
            return SessionVerdict.BeyondWindow;
        }
        // Beyond the present window nothing was ever applied; its bit stands for an older sequence.
        if (sequence - LowestUnfinished >= Size) { return SessionVerdict.Fresh; }
        return (_applied[Word(sequence)] & Bit(sequence)) != 0 ? SessionVerdict.Duplicate : SessionVerdict.Fresh;
    }

    /// <inheritdoc cref="ImageSession.Record"/>
    public void Record(ulong sequence, ulong lowestUnfinished)
    {
        AdvanceTo(lowestUnfinished); // first: it frees the bit
        if (Sabotage.Is(SabotageKind.LateDuplicateWrite) && sequence < LowestUnfinished) { return; }
        Invariant.Require(sequence >= LowestUnfinished && sequence - LowestUnfinished < Size);
        _applied[Word(sequence)] |= Bit(sequence);
    }

    /// <summary>Moves the window: the client has had all answers below <paramref name="lowestUnfinished"/>.</summary>
    private void AdvanceTo(ulong lowestUnfinished)
    {
        if (lowestUnfinished <= LowestUnfinished) { return; }
        if (lowestUnfinished - LowestUnfinished >= Size) { _applied = default; }
        else
        {
            for (ulong s = LowestUnfinished; s < lowestUnfinished; s++) { _applied[Word(s)] &= ~Bit(s); }
        }
        LowestUnfinished = lowestUnfinished;
    }

    private static int Word(ulong sequence) => (int)(sequence % Size / 64);

    private static ulong Bit(ulong sequence) => 1UL << (int)(sequence % 64);

    [InlineArray(Size / 64)]
    private struct Words
    {
        private ulong _word;
    }
}
