using System;
using System.Buffers.Binary;
using System.Globalization;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Shared.HostKeys;

/// <summary>The form in which NVMe's tools pass secrets on: <c>PREFIX:HH:BASE64:</c>. HH names a digest, 00 = none. The
/// last four bytes are a CRC-32 of the others.</summary>
internal static class SecretText
{
    /// <summary>Length of the longest text.</summary>
    public const int MaxChars = 128;

    private const int SumBytes = 4;
    private const uint Polynomial = 0xEDB88320;

    /// <param name="prefix">Kind of the secret, as in DHHC-1.</param>
    /// <param name="digest">The number HH.</param>
    /// <returns>Null, or what is wrong.</returns>
    public static string? Read(string text, string prefix, out int digest, out byte[] secret)
    {
        (digest, secret) = (0, []);
        string[] parts = text.Split(':');
        if (text.Length > MaxChars || parts.Length != 4 || parts[3].Length > 0 || parts[0] != prefix
            || parts[1].Length != 2
            || !int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out digest))
        {
            return $"it does not look like {prefix}:01:...:";
        }
        byte[] bytes = new byte[MaxChars];
        if (!Base64Text.TryDecode(parts[2], bytes, out int length)
            || length - SumBytes is not (32 or 48 or 64))
        {
            return "it is cut short, or has a wrong character";
        }
        secret = bytes[..(length - SumBytes)];
        return BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(secret.Length)) == SumOf(secret) ? null
            : "its checksum is wrong: a character differs";
    }

    public static string Write(string prefix, int digest, ReadOnlySpan<byte> secret)
    {
        byte[] bytes = new byte[secret.Length + SumBytes];
        secret.CopyTo(bytes);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes.AsSpan(secret.Length), SumOf(secret));
        return $"{prefix}:{digest.ToString("D2", CultureInfo.InvariantCulture)}:{Convert.ToBase64String(bytes)}:";
    }

    /// <summary>Computes the CRC-32 of IEEE 802.3.</summary>
    private static uint SumOf(ReadOnlySpan<byte> bytes)
    {
        uint sum = uint.MaxValue;
        foreach (byte one in bytes)
        {
            sum ^= one;
            for (int bit = 0; bit < 8; bit++) { sum = (sum >> 1) ^ ((sum & 1) == 0 ? 0 : Polynomial); }
        }
        return ~sum;
    }
}
