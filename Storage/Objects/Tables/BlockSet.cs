using System;
using System.Runtime.CompilerServices;

namespace Fastblock.Storage.Objects.Tables;

/// <summary>One bit for each block of an object.</summary>
[InlineArray(CrcPageFormat.MaxBlocks / 64)]
internal struct BlockSet
{
    private ulong _word;

    public readonly bool IsEmpty => !((ReadOnlySpan<ulong>)this).ContainsAnyExcept(0UL);

    public readonly bool Has(int block) => (this[block >> 6] >> (block & 63) & 1) != 0;

    public void Add(int block) => this[block >> 6] |= 1UL << (block & 63);
}
