using System;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Osd.Pg.StateTransfer;
using Fastblock.Roles.Osd.Sessions;
using Xunit;

namespace Fastblock.Tests.Unit.Osd;

/// <summary>State transfer messages and stored PG state: their bytes are pinned, and no bytes make a reader
/// throw.</summary>
public sealed class OsdHostileInputTests
{
    private const string GoldenMessage =
        "04010100080000000807060504030201020000000000000003000000000000000400000000000000"
        + "050000000000000006000000000000000700000008000000" + "00000000000000000000000000000000" + "DDCCBBAA"
        + "09000000";

    private const string GoldenAnswer = "0300000011000000" + "0807060504030201" + "0200000004000000" + "5AA5";

    private static readonly PgId Pg = new(0x0102030405060708);

    [Fact]
    public void The_bytes_of_a_message_are_pinned()
    {
        byte[] body = new byte[StateTransferMessage.HeaderBytes + StateTransferMessage.BlockItemBytes];
        Assert.Equal(body.Length, Message().Write(body));
        Assert.Equal(GoldenMessage, Convert.ToHexString(body));
        Assert.True(StateTransferMessage.TryRead(body, Units.BlockBytes, out StateTransferMessage read));
        byte[] again = new byte[body.Length];
        Assert.Equal(body.Length, read.Write(again));
        Assert.Equal(body, again);
        Assert.True(read.HasMore);
    }

    [Fact]
    public void A_message_that_is_cut_longer_or_has_another_payload_is_refused()
    {
        byte[] body = Convert.FromHexString(GoldenMessage);
        for (int length = 0; length < body.Length; length++)
        {
            Assert.False(StateTransferMessage.TryRead(body.AsSpan(0, length), Units.BlockBytes, out _));
        }
        Assert.False(StateTransferMessage.TryRead([.. body, 0], Units.BlockBytes, out _));
        Assert.False(StateTransferMessage.TryRead(body, 0, out _));
        Assert.False(StateTransferMessage.TryRead(body, 2 * Units.BlockBytes, out _));
    }

    [Fact]
    public void Flipped_and_random_messages_are_refused_or_sound()
    {
        Flip(Convert.FromHexString(GoldenMessage), flipped =>
        {
            if (!StateTransferMessage.TryRead(flipped, Units.BlockBytes, out StateTransferMessage read)) { return; }
            Assert.Equal((StateTransferOp.Data, 1, 8), (read.Op, read.Count, read.Items.Length));
            Assert.True(read.Blocks[0] < DataLimits.MaxObjectBytes / Units.BlockBytes && read.Version != 0);
        });
        byte[] golden = Convert.FromHexString(GoldenMessage);
        Randomly(128, (random, prng) =>
        {
            _ = StateTransferMessage.TryRead(random, prng.Below(1 << 20), out _);
            // A head of the right form gets further.
            golden.AsSpan(0, Math.Min(random.Length, 8)).CopyTo(random);
            if (random.Length > 0) { random[0] = (byte)prng.Below(7); }
            if (StateTransferMessage.TryRead(random, prng.Chance(500_000) ? 0
                : Units.BlockBytes, out StateTransferMessage read))
            {
                Assert.True(read.Op != StateTransferOp.Data || read.Blocks.Length == read.Crcs.Length);
            }
        });
    }

    [Fact]
    public void The_bytes_of_an_answer_are_pinned()
    {
        byte[] body = new byte[StateTransferAnswer.HeaderBytes + 2];
        StateTransferAnswer answer = new()
        {
            Op = StateTransferOp.Objects,
            Status = Errno.Exists,
            Pg = Pg,
            Tag = 4,
            Wanted = [0x5A, 0xA5],
        };
        Assert.Equal(body.Length, answer.Write(body));
        Assert.Equal(GoldenAnswer, Convert.ToHexString(body));
        Assert.True(StateTransferAnswer.TryRead(body, out StateTransferAnswer read));
        Assert.Equal((StateTransferOp.Objects, Errno.Exists, Pg, 4u), (read.Op, read.Status, read.Pg, read.Tag));
        Assert.Equal([0x5A, 0xA5], read.Wanted.ToArray());
    }

    [Fact]
    public void Cut_flipped_and_random_answers_are_refused_or_have_a_map_that_fits()
    {
        byte[] body = Convert.FromHexString(GoldenAnswer);
        for (int length = 0; length < body.Length; length++)
        {
            Assert.False(StateTransferAnswer.TryRead(body.AsSpan(0, length), out _));
        }
        Assert.False(StateTransferAnswer.TryRead([.. body, 0], out _));
        byte[] large = [.. body.AsSpan(0, StateTransferAnswer.HeaderBytes),
            .. new byte[(StateTransferMessage.MaxListItems / 8) + 1]];
        large[16] = (StateTransferMessage.MaxListItems / 8) + 1;
        Assert.False(StateTransferAnswer.TryRead(large, out _));
        Flip(body, flipped =>
        {
            if (StateTransferAnswer.TryRead(flipped, out StateTransferAnswer read))
            {
                Assert.Equal(2, read.Wanted.Length);
            }
        });
        Randomly(200, (random, prng) =>
        {
            if (random.Length >= StateTransferAnswer.HeaderBytes && prng.Chance(500_000))
            {
                random.AsSpan(16, 4).Clear();
                random[16] = (byte)(random.Length - StateTransferAnswer.HeaderBytes);
            }
            if (StateTransferAnswer.TryRead(random, out StateTransferAnswer read))
            {
                Assert.InRange(read.Wanted.Length, 0, StateTransferMessage.MaxListItems / 8);
            }
        });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Cut_flipped_and_random_sessions_are_refused_or_can_be_used(bool open)
    {
        ImageSession session = new(new ImageId(7));
        _ = session.Open(3, 1 << 20);
        session.Record(4, 2, 0);
        if (!open) { session.Close(3); }
        byte[] bytes = new byte[ImageSession.MaxStoredBytes];
        bytes = bytes[..session.Store(bytes, asOf: 9)];
        for (int length = 0; length < bytes.Length; length++)
        {
            // The form from before sizes had a generation lacks one number.
            Assert.Equal(length == bytes.Length - sizeof(ulong), ImageSession.TryLoad(bytes.AsSpan(0, length), out _));
        }
        Assert.False(ImageSession.TryLoad([.. bytes, 0], out _));
        Flip(bytes, flipped => Use(flipped));
        Randomly(ImageSession.MaxStoredBytes + 1, (random, prng) =>
        {
            Use(random);
            byte[] spliced = [.. bytes];
            for (int i = prng.Below(40); i > 0; i--)
            {
                spliced[prng.Below(spliced.Length)] = unchecked((byte)prng.Next());
            }
            Use(spliced);
        });

        static void Use(byte[] stored)
        {
            if (!ImageSession.TryLoad(stored, out ImageSession read)) { return; }
            Assert.True(read.LowestUnfinished > 0);
            byte[] again = new byte[ImageSession.MaxStoredBytes];
            int length = read.Store(again, read.AsOf);
            if (length == stored.Length) { Assert.Equal(stored, again[..length]); }
            ulong sequence = read.LowestUnfinished;
            if (read.Judge(read.OwnerGeneration, sequence, sequence) == SessionVerdict.Fresh)
            {
                read.Record(sequence, sequence, 0);
            }
        }
    }

    [Fact]
    public void Cut_flipped_and_random_refusals_are_refused_or_can_be_forgotten()
    {
        byte[] bytes = new byte[4 * sizeof(ulong)];
        for (int i = 0; i < 4; i++) { bytes[i * sizeof(ulong)] = (byte)(10 + i); }
        for (int length = 0; length < bytes.Length; length++)
        {
            Assert.Equal(length > 0 && length % sizeof(ulong) == 0,
                new RefusedEntries().TryLoad(bytes.AsSpan(0, length)));
        }
        Flip(bytes, Use);
        Randomly(100, (random, _) => Use(random));

        static void Use(byte[] stored)
        {
            RefusedEntries entries = new();
            if (!entries.TryLoad(stored)) { return; }
            ulong first = BitConverter.ToUInt64(stored);
            Assert.True(entries.Contains(first));
            entries.ForgetUpTo(first);
            Assert.False(entries.Contains(first));
            entries.Clear();
        }
    }

    private static StateTransferMessage Message() => new()
    {
        Op = StateTransferOp.Data,
        Flags = StateTransferMessage.More,
        Count = 1,
        Pg = Pg,
        Incarnation = 2,
        Index = 3,
        Term = 4,
        Object = new ObjectId(new ImageId(5), 7),
        Version = 6,
        Tag = 8,
        Items = [0xDD, 0xCC, 0xBB, 0xAA, 9, 0, 0, 0],
    };

    private static void Flip(byte[] bytes, Action<byte[]> read)
    {
        for (int bit = 0; bit < bytes.Length * 8; bit++)
        {
            byte[] flipped = [.. bytes];
            flipped[bit / 8] ^= (byte)(1 << (bit % 8));
            read(flipped);
        }
    }

    private static void Randomly(int maxBytes, Action<byte[], Prng> read)
    {
        Prng prng = new(6);
        for (int round = 0; round < 20_000; round++)
        {
            byte[] random = new byte[prng.Below(maxBytes + 1)];
            for (int i = 0; i < random.Length; i++) { random[i] = unchecked((byte)prng.Next()); }
            read(random, prng);
        }
    }
}
