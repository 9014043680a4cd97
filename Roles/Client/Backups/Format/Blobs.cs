using System;
using System.IO.Compression;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Google.Protobuf;

namespace Fastblock.Roles.Client.Backups.Format;

/// <summary>Compresses and hashes the contents of blobs. Any thread.</summary>
internal static class Blobs
{
    public const int HashBytes = (int)DigestKind.Sha256;

    private const int Level = 1;

    /// <summary>Returns a bound for the compressed and encrypted size.</summary>
    public static int MostStoredBytes(int plainBytes) => plainBytes + (plainBytes / 256) + 128;

    public static byte[] HashOf(ReadOnlySpan<byte> bytes)
    {
        byte[] hash = new byte[HashBytes];
        Digest.Compute(DigestKind.Sha256, bytes, hash);
        return hash;
    }

    public static bool Matches(BlobRef blob, ReadOnlySpan<byte> plain) => blob.Sha256.Span.SequenceEqual(HashOf(plain));

    /// <param name="to">Has <see cref="MostStoredBytes"/>.</param>
    public static int Compress(ReadOnlySpan<byte> plain, Span<byte> to) =>
        ZstandardEncoder.TryCompress(plain, to, out int length, Level, windowLog2: 0) ? length
            : throw new InvalidOperationException($"zstd cannot compress {plain.Length} bytes into {to.Length}");

    /// <summary>Decompresses in one pass, which needs no window, whatever the blob's header asks for.</summary>
    /// <returns>The length; -1 if the bytes are damaged, or do not fit.</returns>
    public static int Expand(ReadOnlySpan<byte> packed, Span<byte> to) =>
        ZstandardDecoder.TryDecompress(packed, to, out int length) ? length : -1;

    /// <returns>Null if the bytes are no such message.</returns>
    public static T? Parse<T>(MessageParser<T> parser, ReadOnlySpan<byte> plain) where T : class, IMessage<T>
    {
        try { return parser.ParseFrom(plain); }
        catch (InvalidProtocolBufferException) { return null; }
    }
}
