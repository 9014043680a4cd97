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
    /// adding its odd constant. In a <see cref="Band"/>, that only chooses the strand. This is part of the format: a
    /// change would lose every image.</summary>
    public static uint HashOf(ObjectId target)
    {
        uint hash = unchecked((uint)Mix.Bits(Mix.Bits(target.Image.Value) + (target.Index & ~ObjectId.MaskBit)));
        return Band.Of(target.Image) is { IsWide: false } band ? band.HashOfStrand(target.Image, hash) : hash;
    }

    /// <summary>Returns the PG of a depth that has a strand of an image.</summary>
    public static PgRange OfStrand(ImageId image, uint strand, int depth) =>
        new(Band.Of(image).HashOfStrand(image, strand) & ((1U << depth) - 1), depth);

    /// <summary>True if the PG has a strand of the image, whatever size that has.</summary>
    public bool Meets(ImageId image) => Depth <= Band.Of(image).Bits || OfStrand(image, Number, Depth).Covers(Number);

    /// <summary>The generated text would include both halves, and so never end.</summary>
    public override string ToString() => $"{Number:x} at depth {Depth}";

    public bool Covers(ObjectId target) => Covers(HashOf(target));

    /// <summary>True for the hashes of its objects, its own number, and the PGs that later splits make of it.</summary>
    public bool Covers(uint number) => (number & ((1U << Depth) - 1)) == Number;
}
