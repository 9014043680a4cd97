using System;
using System.Buffers.Binary;
using System.Linq;
using System.Text;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Client.Backups.Format;

/// <summary>Encrypts the blobs of one file with AES-256-GCM, or leaves them as they are in a plain repository. The key
/// depends on the file's path, and the nonce is the blob's offset, so no blob can be moved. Any thread.</summary>
internal sealed class FileCipher
{
    public const int KeyBytes = 32;

    private readonly RepoAccess _repo;
    private readonly string _purpose;
    private readonly byte[]? _key;

    /// <param name="format">That of the file. It is a part of the key, so that no header can be changed.</param>
    public FileCipher(RepoAccess repo, string path, uint format = Envelope.Version)
    {
        _repo = repo;
        _purpose = format == Envelope.Version ? $"file {path}" : $"format {format} file {path}";
        _key = repo.Key.IsEmpty ? null : Derive(repo, repo.Key, _purpose);
    }

    public int TagBytes => _key is null ? 0 : AesGcm.TagBytes;

    /// <summary>Derives 32 bytes from the repository's first key, for names that must never change.</summary>
    public static byte[] Derive(RepoAccess repo, string purpose) => Derive(repo, RepoKeys.All(repo).First(), purpose);

    /// <summary>Derives 32 bytes from one of the repository's keys, or from zeros if it has none.</summary>
    public static byte[] Derive(RepoAccess repo, ByteString from, string purpose)
    {
        byte[] middle = new byte[KeyBytes], key = new byte[KeyBytes];
        Digest.HkdfExtract(DigestKind.Sha256, from.IsEmpty ? key : from.Span, repo.Uuid.Span, middle);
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
        using AesGcm cipher = Begin(_key, offset, decrypts: false);
        cipher.Transform(packed, to);
        cipher.Finish(to[packed.Length..]);
    }

    /// <summary>Decrypts a blob in place, and decompresses it.</summary>
    /// <returns>The plain length; -1 if the blob is damaged.</returns>
    public int Open(long offset, Span<byte> stored, Span<byte> plain)
    {
        if (stored.Length <= TagBytes) { return -1; }
        if (_key is not null && !TryDecrypt(_key, offset, stored) && !TryFormerKeys(offset, stored)) { return -1; }
        return Blobs.Expand(stored[..^TagBytes], plain);
    }

    /// <summary>No file says which key it has.</summary>
    private bool TryFormerKeys(long offset, Span<byte> stored)
    {
        byte[] tried = _key!;
        foreach (ByteString former in _repo.FormerKeys.Reverse())
        {
            _ = TryDecrypt(tried, offset, stored); // GCM adds a key stream, so a second pass undoes the first
            tried = Derive(_repo, former, _purpose);
            if (TryDecrypt(tried, offset, stored)) { return true; }
        }
        return false;
    }

    private bool TryDecrypt(byte[] key, long offset, Span<byte> stored)
    {
        using AesGcm cipher = Begin(key, offset, decrypts: true);
        cipher.Transform(stored[..^TagBytes], stored[..^TagBytes]);
        return cipher.Matches(stored[^TagBytes..]);
    }

    private static AesGcm Begin(byte[] key, long offset, bool decrypts)
    {
        Span<byte> nonce = stackalloc byte[AesGcm.NonceBytes];
        nonce.Clear();
        BinaryPrimitives.WriteInt64LittleEndian(nonce, offset);
        AesGcm cipher = new(key, decrypts);
        cipher.Begin(nonce);
        return cipher;
    }
}
