using System;
using System.Buffers.Binary;
using System.Text;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Backups.Format;

/// <summary>The bytes around a document: a header, one blob, and a checksum. The checksum is checked before the
/// version, so damage is never mistaken for a newer format, nor the reverse. Any thread.</summary>
internal static class Envelope
{
    public const int HeaderBytes = 16, Version = 1;

    /// <summary>Format of a document that a reader of format 1 would get wrong.</summary>
    public const int NewerVersion = 2;

    private const int VersionAt = 8, LengthAt = 12;

    private static ReadOnlySpan<byte> Magic => "FBBACKUP"u8;

    public static int MostFileBytes(int plainBytes) =>
        HeaderBytes + Blobs.MostStoredBytes(plainBytes) + Blobs.HashBytes;

    /// <param name="plainBytes">0 for a pack.</param>
    public static byte[] HeaderOf(int plainBytes, uint version = Version)
    {
        byte[] header = new byte[HeaderBytes];
        Magic.CopyTo(header);
        BinaryPrimitives.WriteUInt32LittleEndian(header.AsSpan(VersionAt), version);
        BinaryPrimitives.WriteInt32LittleEndian(header.AsSpan(LengthAt), plainBytes);
        return header;
    }

    public static ReadOnlyMemory<byte> Seal(RepoAccess repo, string path, ReadOnlySpan<byte> plain,
        uint version = Version, int maxBytes = FormatRules.MaxDocumentBytes)
    {
        if (plain.Length > maxBytes)
        {
            throw new OperatorException(ExitCode.Failed, $"{path} would exceed the limit of "
                + $"{SizeText.Format(maxBytes)}: keep fewer backups, or use smaller groups");
        }
        byte[] file = new byte[MostFileBytes(plain.Length)];
        HeaderOf(plain.Length, version).CopyTo(file, 0);
        FileCipher cipher = new(repo, path, version);
        int packed = Blobs.Compress(plain, file.AsSpan(HeaderBytes)), end = HeaderBytes + packed + cipher.TagBytes;
        cipher.Seal(HeaderBytes, file.AsSpan(HeaderBytes, packed), file.AsSpan(HeaderBytes..end));
        SumOf(path, file.AsSpan(0, end)).CopyTo(file, end);
        return file.AsMemory(0, end + Blobs.HashBytes);
    }

    /// <param name="file">Is overwritten.</param>
    /// <exception cref="OperatorException">The file is damaged, or has a newer format.</exception>
    public static byte[] Open(RepoAccess repo, string path, Span<byte> file,
        int maxBytes = FormatRules.MaxDocumentBytes)
    {
        if (file.Length < HeaderBytes + Blobs.HashBytes || !file.StartsWith(Magic))
        {
            throw new DamageException(path, "truncated, or not one of fastblock");
        }
        Span<byte> body = file[..^Blobs.HashBytes];
        if (!file.EndsWith(SumOf(path, body))) { throw new DamageException(path, "truncated or corrupt"); }
        uint version = BinaryPrimitives.ReadUInt32LittleEndian(body[VersionAt..]);
        if (version > NewerVersion) { throw Newer($"the repository's file {path}", version); }

        uint length = BinaryPrimitives.ReadUInt32LittleEndian(body[LengthAt..]);
        byte[] plain = new byte[Math.Min(length, (uint)maxBytes)];
        FileCipher cipher = new(repo, path, version);
        return version >= Version && cipher.Open(HeaderBytes, body[HeaderBytes..], plain) == length
            ? plain : throw new DamageException(path, "forged, or encrypted with another key");
    }

    public static OperatorException Newer(string what, uint version) => new(ExitCode.WrongState,
        $"{what} has format {version}, which this version cannot read: upgrade fastblock")
    { Reason = ErrorCode.UpgradeNeeded };

    /// <summary>Returns a checksum that also covers the path, so that a file under a wrong name is noticed.</summary>
    public static byte[] SumOf(string path, ReadOnlySpan<byte> body)
    {
        byte[] sum = new byte[Blobs.HashBytes];
        Digest.Hmac(DigestKind.Sha256, Encoding.UTF8.GetBytes(path), body, sum);
        return sum;
    }
}
