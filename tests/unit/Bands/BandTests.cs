using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;
using Xunit;

namespace Fastblock.Tests.Unit.Bands;

/// <summary>Goal: the placement of banded images, which is part of the format. Method: the pinned values come from the
/// manual's formula, computed apart from this code.</summary>
public sealed class BandTests
{
    [Theory]
    [InlineData(0x1UL, 0U, 0x7439611EU)]
    [InlineData(0xFFFFFFFFF6UL, 7U, 0x4F8F2671U)]
    [InlineData(0x1000000000FUL, 7U, 0x721AC899U)]
    [InlineData(0x10000000006UL, 0U, 0x05B3073EU)]
    [InlineData(0x10000000006UL, 1U, 0x5210655DU)]
    [InlineData(0x12345678909UL, 99999U, 0x97352682U)]
    [InlineData(0x1234567890EUL, 5U, 0x9E982AE4U)]
    public void Both_hashes_are_pinned(ulong image, uint index, uint hash)
    {
        ObjectId target = new(new ImageId(image), index);
        Assert.Equal((hash, hash), (PgRange.HashOf(target), PgRange.HashOf(target.ToMask())));
    }

    [Theory]
    [InlineData(0x1F, "map-1f-12345678")]
    [InlineData(0x12345678906, "m1234567890612345678")]
    public void A_serial_number_has_room_for_both_ids(ulong image, string serial) =>
        Assert.Equal(serial, VolumeIds.SerialOf("map-", new ImageId(image), 0x12345678));

    [Theory]
    [InlineData(6, 4)]
    [InlineData(6, 6)]
    [InlineData(6, 14)]
    [InlineData(9, 12)]
    public void An_image_meets_exactly_the_PGs_of_its_objects(int bits, int depth)
    {
        ImageId image = new Band(bits).IdOf(Band.FirstSerial + 99);
        int[] met = [.. Enumerable.Range(0, 1 << depth).Where(pg => new PgRange((uint)pg, depth).Meets(image))];
        Assert.Equal(1 << int.Min(bits, depth), met.Length);
        Assert.Equal(met, Enumerable.Range(0, 20_000)
            .Select(index => (int)(PgRange.HashOf(new(image, (uint)index)) % (1 << depth))).Distinct().Order());
    }
}
