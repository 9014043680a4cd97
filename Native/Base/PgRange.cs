using System.Numerics;

namespace Fastblock.Native.Base;

/// <summary>The objects of one PG: those whose hash ends in the <paramref name="Depth"/> bits of its number. The
/// default covers all objects.</summary>
internal readonly record struct PgRange(uint Number, int Depth)
{
    /// <summary>The half that stays in a split.</summary>
    public PgRange Kept => new(Number, Depth + 1);

    /// <summary>The half that a split gives to a new PG.</summary>
    public PgRange Child => new(Number + (1U << Depth), Depth + 1);

    /// <summary>Returns the depth of the PGs of a pool that has this many, a power of two.</summary>
    public static int DepthOf(int pgCount) => BitOperations.Log2((uint)pgCount);

    /// <summary>Returns the PG whose split makes this one, which must not be PG 0.</summary>
    public static uint ParentOf(uint number) => number - (1U << BitOperations.Log2(number));

    /// <summary>Returns mix(mix(image) + index). mix is the finaliser of splitmix64 (Steele, Lea, Flood 2014) after
    /// adding its odd constant. This is part of the format: a change would lose every image.</summary>
    public static uint HashOf(ObjectId target) =>
        unchecked((uint)Mix.Bits(Mix.Bits(target.Image.Value) + (target.Index & ~ObjectId.MaskBit)));

    public bool Covers(ObjectId target) => Covers(HashOf(target));

    /// <summary>True for the hashes of its objects, its own number, and the PGs that later splits make of it.</summary>
    public bool Covers(uint number) => (number & ((1U << Depth) - 1)) == Number;
}
