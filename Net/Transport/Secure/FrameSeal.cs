using System;
using System.Buffers.Binary;
using System.Runtime.Intrinsics;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;

namespace Fastblock.Net.Transport.Secure;

/// <summary>Protects the frames of one direction of a connection with AES-128-GCM. Each frame has a tag in bytes 16 to
/// 31 of its header; docs/internals/wire-protocol.md says what it covers. The nonce is counted on both sides and never
/// sent. So a frame that is missing, repeated or out of order has a wrong tag, too. One thread.</summary>
/// <param name="secret">Secret of this direction; see <see cref="SecretBytes"/>.</param>
/// <param name="seals">True if bodies and payloads are encrypted; otherwise they are only signed.</param>
internal sealed class FrameSeal(ReadOnlySpan<byte> secret, bool receives, bool seals) : IDisposable
{
    public const int SecretBytes = 32;

    /// <summary>Number of bytes at the start of a header that the tag covers. The tag follows them.</summary>
    public const int HeadBytes = 16;

    /// <summary>Number of frames after which the next key is used.</summary>
    public const ulong FramesPerKey = 1 << 24;

    /// <summary>Number of bytes after which the next key is used.</summary>
    public const long BytesPerKey = 64 * Units.GiB;

    private const int KeyBytes = 16;

    private readonly byte[] _secret = secret.ToArray();
    private readonly byte[] _key = new byte[KeyBytes + AesGcm.NonceBytes];
    private GcmTags? _tags;
    private AesGcm? _cipher;
    private AesGcm? _signer; // on processors without GcmTags
    private ulong _frames; // with the present key
    private long _bytes = BytesPerKey; // the first frame takes the first key

    /// <summary>True if all bodies and payloads are encrypted.</summary>
    public bool IsSealed => seals;

    private ReadOnlySpan<byte> Nonce => _key.AsSpan(KeyBytes);

    /// <summary>True if a frame of this type is encrypted. Those whose payload may hold checksums always are: other
    /// payloads have theirs in the signed body. So is the ticket of a lane.</summary>
    public bool Encrypts(FrameType type) => seals || type is FrameType.RepairReply or FrameType.Lane;

    /// <summary>Writes the tag of a frame that stays readable.</summary>
    /// <param name="header">The whole header.</param>
    /// <param name="frameBytes">Size of the frame, with its payload.</param>
    public void Sign(Span<byte> header, ReadOnlySpan<byte> body, int frameBytes) =>
        Compute(header[..HeadBytes], body, Count(frameBytes), header[HeadBytes..FrameHeader.SizeBytes]);

    /// <summary>Checks the tag of a frame that stays readable. Must be called once for each frame, in order.</summary>
    /// <inheritdoc cref="Sign"/>
    public bool Verify(ReadOnlySpan<byte> header, ReadOnlySpan<byte> body, int frameBytes)
    {
        Span<byte> tag = stackalloc byte[AesGcm.TagBytes];
        Compute(header[..HeadBytes], body, Count(frameBytes), tag);
        return AreEqual(tag, header[HeadBytes..FrameHeader.SizeBytes]) || Sabotage.Is(SabotageKind.TagUnchecked);
    }

    /// <summary>Begins a frame that is encrypted or decrypted. Its body follows, then its payload, then its
    /// end.</summary>
    /// <inheritdoc cref="Sign"/>
    public void Begin(ReadOnlySpan<byte> header, int frameBytes)
    {
        ulong number = Count(frameBytes);
        _cipher ??= new AesGcm(_key.AsSpan(0, KeyBytes), receives);
        BeginCipher(_cipher, number);
        _cipher.Authenticate(header[..HeadBytes]);
    }

    /// <summary>Encrypts or decrypts the next bytes, also in place.</summary>
    public void Transform(ReadOnlySpan<byte> from, Span<byte> to) => _cipher!.Transform(from, to);

    /// <summary>Ends an encrypted frame with its tag.</summary>
    public void Finish(Span<byte> header) => _cipher!.Finish(header[HeadBytes..FrameHeader.SizeBytes]);

    /// <summary>Ends a decrypted frame. Nothing of it may be used before.</summary>
    /// <returns>False if the frame is not the one that was sent.</returns>
    public bool Matches(ReadOnlySpan<byte> header) =>
        _cipher!.Matches(header[HeadBytes..FrameHeader.SizeBytes]) || Sabotage.Is(SabotageKind.TagUnchecked);

    /// <summary>Checks a whole frame without a payload, and decrypts its body in place if it has to.</summary>
    public bool TryOpen(FrameType type, ReadOnlySpan<byte> header, Span<byte> body)
    {
        int frameBytes = FrameHeader.SizeBytes + body.Length;
        if (!Encrypts(type)) { return Verify(header, body, frameBytes); }
        Begin(header, frameBytes);
        Transform(body, body);
        return Matches(header);
    }

    public void Dispose()
    {
        Forget();
        _secret.AsSpan().Clear();
        _key.AsSpan().Clear();
    }

    /// <summary>Tests only: goes on as if this many frames had passed.</summary>
    internal void Skip(ulong frames) => _frames += frames;

    private void Compute(ReadOnlySpan<byte> head, ReadOnlySpan<byte> body, ulong number, Span<byte> tag)
    {
        if (GcmTags.IsSupported)
        {
            _tags ??= new GcmTags(_key.AsSpan(0, KeyBytes), Nonce);
            _tags.Compute(number, head, body, tag);
            return;
        }
        _signer ??= new AesGcm(_key.AsSpan(0, KeyBytes), decrypts: false);
        BeginCipher(_signer, number);
        _signer.Authenticate(head);
        _signer.Authenticate(body);
        _signer.Finish(tag);
    }

    private void BeginCipher(AesGcm cipher, ulong number)
    {
        Span<byte> nonce = stackalloc byte[AesGcm.NonceBytes];
        Nonce.CopyTo(nonce);
        BinaryPrimitives.WriteUInt64BigEndian(nonce[4..], BinaryPrimitives.ReadUInt64BigEndian(nonce[4..]) ^ number);
        cipher.Begin(nonce);
    }

    /// <summary>Compares two tags in one step, so that its time says nothing.</summary>
    private static bool AreEqual(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) =>
        Vector128.Create(one) == Vector128.Create(other);

    /// <summary>Counts a frame.</summary>
    /// <returns>Its number, which no other frame with the same key has.</returns>
    private ulong Count(int frameBytes)
    {
        if (_frames >= FramesPerKey || _bytes >= BytesPerKey) { TakeNextKey(); }
        _bytes += frameBytes;
        return Sabotage.Is(SabotageKind.NonceRepeated) ? 0 : _frames++;
    }

    private void TakeNextKey()
    {
        Digest.HkdfExpand(DigestKind.Sha256, _secret, "fastblock frames"u8, _key);
        Digest.HkdfExpand(DigestKind.Sha256, _secret, "fastblock next"u8, _secret);
        Forget();
        _frames = 0;
        _bytes = 0;
    }

    private void Forget()
    {
        _tags?.Dispose();
        _cipher?.Dispose();
        _signer?.Dispose();
        _tags = null;
        _cipher = null;
        _signer = null;
    }
}
