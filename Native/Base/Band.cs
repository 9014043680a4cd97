using System;

namespace Fastblock.Native.Base;

/// <summary>The bound on the number of an image's PGs, which its id holds (docs/design/bands.md). The objects form
/// 2^<paramref name="Bits"/> strands, and no split divides a strand. This is part of the format.</summary>
internal readonly record struct Band(int Bits)
{
    /// <summary>Ids below this one are plain serial numbers, and their images are wide.</summary>
    public const ulong FirstId = 1UL << 40;

    /// <summary>The first serial number whose id has a band.</summary>
    public const ulong FirstSerial = FirstId >> IdBits;

    private const int IdBits = 4, WideBits = (1 << IdBits) - 1;

    /// <summary>The band of an image that lies in all PGs of its pool.</summary>
    public static Band Wide => new(WideBits);

    public bool IsWide => Bits == WideBits;

    /// <summary>The most PGs in which the image lies. No pool has as many as a wide image allows.</summary>
    public int Strands => 1 << Bits;

    public static Band Of(ImageId image) => image.Value < FirstId ? Wide : new((int)(image.Value & WideBits));

    /// <summary>Returns the value of the monitors' counter from which an id was made.</summary>
    public static ulong SerialOf(ImageId image) => image.Value < FirstId ? image.Value : image.Value >> IdBits;

    /// <summary>Returns an id above those of all lower serial numbers, and above none of this one.</summary>
    public static ImageId LeastIdOf(ulong serial) => new Band(0).IdOf(serial);

    public ImageId IdOf(ulong serial) => new(serial < FirstSerial ? serial : (serial << IdBits) | (uint)Bits);

    /// <summary>Returns the hash that all objects of a strand have.</summary>
    /// <param name="member">A hash, or the number of a PG, whose low bits name the strand.</param>
    public uint HashOfStrand(ImageId image, uint member)
    {
        uint strand = member & (uint)(Strands - 1);
        return unchecked(strand + ((uint)Mix.Bits(Mix.Bits(image.Value) + (1UL << 32) + strand) << Bits));
    }

    /// <summary>Returns the strands of a PG that meets the image, as the range that first had just these.</summary>
    public PgRange StrandsIn(PgRange pg) => new(pg.Number & (uint)(Strands - 1), Math.Min(pg.Depth, Bits));
}
