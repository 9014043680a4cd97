using System;
using System.Numerics;
using System.Runtime.CompilerServices;

namespace Fastblock.Storage.Blobs;

/// <summary>Goes through the units that a run of pages touches. Each comes with one bit for each of its pages that the
/// run has.</summary>
internal struct UnitMasks(PageRun run, int pagesPerAu)
{
    private readonly int _shift = BitOperations.Log2((uint)pagesPerAu);
    private uint _next = run.First;

    public (uint Au, uint Mask) Current { get; private set; }

    public readonly UnitMasks GetEnumerator() => this;

    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public bool MoveNext()
    {
        if (_next >= run.End) { return false; }
        int first = (int)(_next & (uint)(pagesPerAu - 1));
        int count = (int)Math.Min((uint)(pagesPerAu - first), run.End - _next);
        Current = (_next >> _shift, ((1u << count) - 1) << first);
        _next += (uint)count;
        return true;
    }
}
