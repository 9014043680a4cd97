using System;
using System.Security.Cryptography;
using Fastblock.Native.Base;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Secure;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Native;
using Xunit;

namespace Fastblock.Tests.Unit.Net;

/// <summary>Frames are accepted once, in order and unchanged, whether they are signed or encrypted.</summary>
public sealed class FrameSealTests
{
    private static readonly byte[] Secret = new byte[FrameSeal.SecretBytes];

    private readonly byte[] _body = new byte[100];

    /// <summary>Header and body as they travel.</summary>
    private byte[] Send(FrameSeal seal, FrameType type = FrameType.DataRequest)
    {
        byte[] frame = new byte[FrameHeader.SizeBytes + _body.Length];
        FrameHeader.WriteStart(frame, type, _body.Length, 0);
        Span<byte> body = frame.AsSpan(FrameHeader.SizeBytes);
        _body.CopyTo(body);
        if (seal.Encrypts(type))
        {
            seal.Begin(frame, frame.Length);
            seal.Transform(body, body);
            seal.Finish(frame);
        }
        else
        {
            seal.Sign(frame, body, frame.Length);
        }
        return frame;
    }

    private bool Takes(FrameSeal seal, byte[] frame)
    {
        byte[] body = frame[FrameHeader.SizeBytes..];
        bool isOpen = seal.TryOpen((FrameType)frame[4], frame, body);
        if (isOpen) { Assert.Equal(_body, body); }
        return isOpen;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Each_frame_is_taken_once_and_in_order(bool seals)
    {
        using FrameSeal sends = new(Secret, receives: false, seals), receives = new(Secret, receives: true, seals);
        byte[] first = Send(sends), second = Send(sends);
        Assert.NotEqual(first, second); // the same message never looks the same
        Assert.True(Takes(receives, first), "the first frame was refused");
        using FrameSeal late = new(Secret, receives: true, seals);
        Assert.False(Takes(late, second), "a frame was taken although the one before it is missing");
        Assert.False(Takes(receives, first), "a repeated frame was taken");
    }

    [Fact]
    public void One_nonce_for_all_frames_would_be_noticed()
    {
        _ = Defect.MustBeNoticed(SabotageKind.NonceRepeated, "Not", () => Each_frame_is_taken_once_and_in_order(true));
        _ = Defect.MustBeNoticed(SabotageKind.TagUnchecked, "taken although",
            () => Each_frame_is_taken_once_and_in_order(false));
        _ = Defect.MustBeNoticed(SabotageKind.TagUnchecked, "Equal", () => Each_frame_is_taken_once_and_in_order(true));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void No_bit_can_be_changed(bool seals)
    {
        using FrameSeal sends = new(Secret, receives: false, seals);
        byte[] frame = Send(sends);
        for (int bit = 0; bit < frame.Length * 8; bit++)
        {
            frame[bit / 8] ^= (byte)(1 << (bit % 8));
            if (bit / 8 != 4) // another type may need another way to check it
            {
                using FrameSeal receives = new(Secret, receives: true, seals);
                Assert.False(Takes(receives, frame), $"bit {bit}");
            }
            frame[bit / 8] ^= (byte)(1 << (bit % 8));
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void After_many_frames_both_sides_take_the_next_key(bool seals)
    {
        using FrameSeal sends = new(Secret, receives: false, seals), receives = new(Secret, receives: true, seals);
        byte[] first = Send(sends);
        Assert.True(Takes(receives, first));
        sends.Skip(FrameSeal.FramesPerKey - 2);
        receives.Skip(FrameSeal.FramesPerKey - 2);
        byte[] nextSecret = HKDF.Expand(HashAlgorithmName.SHA256, Secret, Secret.Length, [.. "fastblock next"u8]);
        using FrameSeal next = new(nextSecret, receives: false, seals);
        for (int i = 0; i < 3; i++)
        {
            byte[] frame = Send(sends);
            Assert.NotEqual(first, frame);
            // After the last frame of the first key, all is as on a new connection with the next secret.
            if (i > 0) { Assert.Equal(Send(next), frame); }
            Assert.True(Takes(receives, frame), $"frame {i}");
        }
    }

    [Fact]
    public void A_signed_frame_allocates_nothing()
    {
        using FrameSeal sends = new(Secret, receives: false, seals: false);
        byte[] header = new byte[FrameHeader.SizeBytes];
        FrameHeader.WriteStart(header, FrameType.DataRequest, _body.Length, 0);
        Assert.Equal(0, Allocations.LeastOf(() =>
        {
            for (int i = 0; i < 1000; i++) { sends.Sign(header, _body, 132); }
        }));
    }
}
