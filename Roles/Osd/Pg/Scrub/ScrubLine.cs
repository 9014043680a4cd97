using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Pg.Snapshots;

namespace Fastblock.Roles.Osd.Pg.Scrub;

/// <summary>Result of one replica for one object at a scrub's mark.</summary>
/// <param name="Object">The object.</param>
/// <param name="Version">Version at the mark; 0 = the object was changed before its checksums could be taken, so
/// nothing is known.</param>
/// <param name="Digest">Digest over the checksums of all blocks, holes counting as zeros; see
/// <see cref="ScrubMark.CoversHoles"/>. 0 = they are damaged.</param>
/// <param name="BadBlocks">Number of blocks that did not match their checksums.</param>
internal readonly record struct ScrubLine(ObjectId Object, ulong Version, ulong Digest, uint BadBlocks)
{
    public const int SizeBytes = 32;

    /// <summary>Stands in place of the bad blocks in the line of a history; see <see cref="HistoryScrub"/>.</summary>
    public const uint OfHistory = uint.MaxValue;

    /// <summary>The same for the line of an image's lost ranges; see <see cref="LostRangeScrub"/>.</summary>
    public const uint OfLostRanges = uint.MaxValue - 1;

    /// <summary>The same for the line of an object's blocks with plain CRCs; see <see cref="ContentScrub"/>.</summary>
    public const uint OfContents = uint.MaxValue - 2;

    /// <summary>The same for the blocks that only snapshots have; see <see cref="KeptContentScrub"/>.</summary>
    public const uint OfKeptContents = uint.MaxValue - 3;

    public bool IsOfKeptContents => BadBlocks == OfKeptContents;

    public bool IsOfContents => BadBlocks == OfContents;

    public bool IsOfHistory => BadBlocks == OfHistory;

    public bool IsOfLostRanges => BadBlocks == OfLostRanges;

    /// <summary>One number for the checksums of all blocks of an object, holes included; never 0.</summary>
    public static ulong DigestOf(ReadOnlySpan<uint> crcs)
    {
        ulong digest = 0;
        foreach (uint crc in crcs) { digest = Mix.Fold(digest, crc); }
        return digest == 0 ? 1 : digest;
    }

    public void Write(ref WireWriter writer)
    {
        writer.U64(Object.Image.Value);
        writer.U32(Object.Index);
        writer.U32(BadBlocks);
        writer.U64(Version);
        writer.U64(Digest);
    }

    /// <summary>Reads whole lines, and ignores what is left over.</summary>
    public static void ReadAll(ReadOnlySpan<byte> items, List<ScrubLine> into)
    {
        WireReader reader = new(items);
        while (reader.Remaining >= SizeBytes)
        {
            _ = reader.TryU64(out ulong image);
            _ = reader.TryU32(out uint index);
            _ = reader.TryU32(out uint bad);
            _ = reader.TryU64(out ulong version);
            _ = reader.TryU64(out ulong digest);
            into.Add(new ScrubLine(new ObjectId(new ImageId(image), index), version, digest, bad));
        }
    }
}
