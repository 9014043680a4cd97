using System;
using System.Buffers.Binary;
using System.Text;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Client.Backups.Format;

/// <summary>Encrypts the blobs of one file with AES-256-GCM, or leaves them as they are in a plain repository. The key
/// depends on the file's path, and the nonce is the blob's offset, so no blob can be moved. Any thread.</summary>
internal sealed class FileCipher
{
    public const int KeyBytes = 32;

    private readonly byte[]? _key;

    /// <param name="format">That of the file. It is a part of the key, so that no header can be changed.</param>
    public FileCipher(RepoAccess repo, string path, uint format = Envelope.Version)
    {
        if (repo.Key.IsEmpty) { return; }
        _key = Derive(repo, format == Envelope.Version ? $"file {path}" : $"format {format} file {path}");
    }

    public int TagBytes => _key is null ? 0 : AesGcm.TagBytes;

    /// <summary>Derives 32 bytes from the repository's key, or from zeros if it has none.</summary>
    public static byte[] Derive(RepoAccess repo, string purpose)
    {
        byte[] middle = new byte[KeyBytes], key = new byte[KeyBytes];
        Digest.HkdfExtract(DigestKind.Sha256, repo.Key.IsEmpty ? key : repo.Key.Span, repo.Uuid.Span, middle);
        Digest.HkdfExpand(DigestKind.Sha256, middle, Encoding.UTF8.GetBytes($"fastblock backup {purpose}"), key);
        return key;
    }

    /// <param name="to">Longer by <see cref="TagBytes"/>. It may begin at the same place.</param>
    public void Seal(long offset, ReadOnlySpan<byte> packed, Span<byte> to)
    {
        if (_key is null)
        {
            packed.CopyTo(to);
            return;
        }
        using AesGcm cipher = Begin(offset, decrypts: false);
        cipher.Transform(packed, to);
        cipher.Finish(to[packed.Length..]);
    }

    /// <summary>Decrypts a blob in place, and decompresses it.</summary>
    /// <returns>The plain length; -1 if the blob is damaged.</returns>
    public int Open(long offset, Span<byte> stored, Span<byte> plain)
    {
        if (stored.Length <= TagBytes) { return -1; }
        Span<byte> packed = stored[..^TagBytes];
        if (_key is not null)
        {
            using AesGcm cipher = Begin(offset, decrypts: true);
            cipher.Transform(packed, packed);
            if (!cipher.Matches(stored[^TagBytes..])) { return -1; }
        }
        return Blobs.Expand(packed, plain);
    }

    private AesGcm Begin(long offset, bool decrypts)
    {
        Span<byte> nonce = stackalloc byte[AesGcm.NonceBytes];
        nonce.Clear();
        BinaryPrimitives.WriteInt64LittleEndian(nonce, offset);
        AesGcm cipher = new(_key, decrypts);
        cipher.Begin(nonce);
        return cipher;
    }
}
