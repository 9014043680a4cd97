using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Shared.Access.KeyFiles;

/// <summary>The two forms of a key: a PEM file with readable text in front, which OpenSSL reads, too, and one line.
/// Both are read as people save and paste them: other line ends, a byte order mark, UTF-16, quotes, indentation, text
/// around them. docs/operate/access.md shows them.</summary>
internal static class KeyText
{
    /// <summary>Maximum size of a file: far more than one needs with all monitors and comments.</summary>
    public const int MaxBytes = 64 * 1024;

    private const string LineStart = "fastblock-key-1:";
    private const string SecretPart = "PRIVATE KEY";
    private const string CertificatePart = "CERTIFICATE";

    /// <summary>Bytes of a line without its names: their length, secret, authority, cluster, checksum.</summary>
    private const int FixedBytes = 2 + KeyFile.SecretBytes + PublicKey.SizeBytes + 16 + 4;

    /// <summary>Begin of every Ed25519 private key in PKCS #8 (RFC 8410 §7); its 32 bytes follow.</summary>
    private static ReadOnlySpan<byte> Pkcs8Start =>
        [0x30, 0x2E, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06, 0x03, 0x2B, 0x65, 0x70, 0x04, 0x22, 0x04, 0x20];

    /// <summary>True if a text is a key, not the name of a file with one.</summary>
    public static bool IsKey(string text) =>
        text.Contains(LineStart, StringComparison.Ordinal) || text.Contains("BEGIN ", StringComparison.Ordinal);

    /// <summary>Returns the text of a key file.</summary>
    public static string ToPem(KeyFile key)
    {
        StringBuilder text = new();
        text.Append($"This is the key of {key.Name} for a fastblock cluster. Keep it secret: it has all rights of "
            + $"{key.Name}.\nSee what it may do: fastblock auth ls --key FILE\n\n");
        text.Append($"name: {key.Name}\ncluster: {key.Cluster}\n");
        if (key.Mons.Count > 0) { text.Append($"monitors: {string.Join(',', key.Mons)}\n"); }
        text.Append($"authority: {Convert.ToHexStringLower(key.Authority.ToBytes())}\n\n");
        AddPart(text, SecretPart, [.. Pkcs8Start, .. key.Secret]);
        if (key.Certificate.Length > 0) { AddPart(text, CertificatePart, key.Certificate); }
        return text.ToString();
    }

    /// <summary>Returns the same in one line, without the certificate.</summary>
    public static string ToLine(KeyFile key)
    {
        string names = $"{key.Name}\n{string.Join(',', key.Mons)}\n";
        // whole groups of base64 digits, so that the end needs no care
        while ((FixedBytes + Encoding.UTF8.GetByteCount(names)) % 3 != 0) { names += "\n"; }
        byte[] bytes = new byte[FixedBytes + Encoding.UTF8.GetByteCount(names)];
        BinaryPrimitives.WriteUInt16BigEndian(bytes, (ushort)(bytes.Length - FixedBytes));
        key.Secret.CopyTo(bytes, 2);
        key.Authority.Write(bytes.AsSpan(2 + KeyFile.SecretBytes));
        _ = key.Cluster.TryWriteBytes(bytes.AsSpan(FixedBytes - 20), bigEndian: true, out _);
        _ = Encoding.UTF8.GetBytes(names, bytes.AsSpan(FixedBytes - 4));
        Span<byte> sum = bytes.AsSpan(bytes.Length - 4);
        BinaryPrimitives.WriteUInt32BigEndian(sum, Crc32C.Compute(bytes.AsSpan(0, bytes.Length - 4)));
        return LineStart + Convert.ToBase64String(bytes).Replace('+', '-').Replace('/', '_');
    }

    /// <summary>Reads either form.</summary>
    /// <param name="whyNot">What is wrong, to follow the name of the file and a colon.</param>
    public static bool TryRead(ReadOnlySpan<byte> file, [NotNullWhen(true)] out KeyFile? key, out string whyNot)
    {
        key = null;
        whyNot = file.Length > MaxBytes ? "it is far too large for a key file" : "";
        string text = whyNot.Length > 0 ? "" : Decode(file);
        if (whyNot.Length == 0 && text.AsSpan().Trim().Length == 0) { whyNot = "it is empty"; }
        if (whyNot.Length > 0) { return false; }
        (key, whyNot) = text.Contains(LineStart, StringComparison.Ordinal) ? ReadLine(text) : ReadPem(text);
        if (key is not null && !Names.IsValid(key.Name)) { (key, whyNot) = (null, "the name in it is damaged"); }
        return key is not null;
    }

    private static (KeyFile? Key, string WhyNot) ReadLine(string text)
    {
        int from = text.IndexOf(LineStart, StringComparison.Ordinal) + LineStart.Length;
        StringBuilder digits = new();
        // A chat or a terminal may have broken the line, so that blanks do not end it.
        foreach (char c in text.AsSpan(from))
        {
            if (char.IsAsciiLetterOrDigit(c) || c is '-' or '_' or '+' or '/') { digits.Append(c); }
            else if (!char.IsWhiteSpace(c) && c is not ('\u200B' or '>' or '\\')) { break; }
        }
        // The length is at the begin: words behind the key are not part of it.
        byte[] bytes = FromBase64(digits.ToString(0, digits.Length / 4 * 4));
        int length = bytes.Length < FixedBytes ? int.MaxValue
            : FixedBytes + BinaryPrimitives.ReadUInt16BigEndian(bytes);
        if (length > bytes.Length) { return (null, "the key is incomplete: copy the whole line again"); }
        ReadOnlySpan<byte> body = bytes.AsSpan(0, length - 4), rest = body[2..];
        if (Crc32C.Compute(body) != BinaryPrimitives.ReadUInt32BigEndian(bytes.AsSpan(length - 4)))
        {
            return (null, "the key is damaged: copy the whole line again");
        }
        string[] names = Encoding.UTF8.GetString(rest[(KeyFile.SecretBytes + PublicKey.SizeBytes + 16)..]).Split('\n');
        return (new KeyFile
        {
            Name = names[0],
            Cluster = new Guid(rest.Slice(KeyFile.SecretBytes + PublicKey.SizeBytes, 16), bigEndian: true),
            Authority = new PublicKey(rest.Slice(KeyFile.SecretBytes, PublicKey.SizeBytes)),
            Mons = names.Length < 2 ? [] : ListOf(names[1]),
            Secret = rest[..KeyFile.SecretBytes].ToArray(),
        }, "");
    }

    private static (KeyFile? Key, string WhyNot) ReadPem(string text)
    {
        if (text.Contains("ENCRYPTED PRIVATE KEY", StringComparison.OrdinalIgnoreCase))
        {
            return (null, "the key has a passphrase, which no server could type: 'openssl pkey' removes it");
        }
        (byte[] secret, int secrets) = PartOf(text, SecretPart);
        if (secrets == 0) { return (null, "it is no key file of fastblock: there is no private key in it"); }
        if (secrets > 1) { return (null, "it has more than one key, and a file is for one client"); }
        if (!secret.AsSpan().StartsWith(Pkcs8Start) || secret.Length != Pkcs8Start.Length + KeyFile.SecretBytes)
        {
            return (null, "the private key is damaged, or not one that fastblock has made");
        }
        string name = ValueOf(text, "name"), cluster = ValueOf(text, "cluster"), authority = ValueOf(text, "authority");
        if (name.Length == 0 || cluster.Length == 0 || authority.Length == 0)
        {
            string missing = name.Length == 0 ? "name" : cluster.Length == 0 ? "cluster" : "authority";
            return (null, $"the line '{missing}: ...' is missing: a key file is used as a whole, with its text");
        }
        if (!Guid.TryParse(cluster, out Guid uuid)) { return (null, $"cluster '{cluster}' is no uuid"); }
        if (!TryHex(authority, out PublicKey signer)) { return (null, "the line 'authority: ...' is damaged"); }
        return (new KeyFile
        {
            Name = name,
            Cluster = uuid,
            Authority = signer,
            Mons = ListOf(ValueOf(text, "monitors")),
            Secret = secret[Pkcs8Start.Length..],
            Certificate = PartOf(text, CertificatePart).Bytes,
        }, "");
    }

    /// <summary>Returns the text of a file that an editor or a shell has saved in its own encoding.</summary>
    private static string Decode(ReadOnlySpan<byte> file)
    {
        string text = file switch
        {
            [0xFF, 0xFE, ..] => Encoding.Unicode.GetString(file[2..]),
            [0xFE, 0xFF, ..] => Encoding.BigEndianUnicode.GetString(file[2..]),
            [0xEF, 0xBB, 0xBF, ..] => Encoding.UTF8.GetString(file[3..]),
            [_, 0, _, 0, ..] => Encoding.Unicode.GetString(file),
            _ => Encoding.UTF8.GetString(file),
        };
        // A file that became one value of JSON or YAML has its line ends spelled out.
        return text.Replace("\\r", "", StringComparison.Ordinal).Replace("\\n", "\n", StringComparison.Ordinal);
    }

    /// <summary>Returns the word after "name:". It may stand anywhere in a line before the first PEM part.</summary>
    private static string ValueOf(string text, string name)
    {
        int end = text.IndexOf("BEGIN ", StringComparison.Ordinal);
        string[] words = (end < 0 ? text : text[..end]).Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        for (int i = 0; i < words.Length - 1; i++)
        {
            if (words[i].Trim(Wrapping).Equals(name + ":", StringComparison.OrdinalIgnoreCase))
            {
                return words[i + 1].Trim(Wrapping);
            }
        }
        return "";
    }

    private static readonly char[] Wrapping = [.. "\"'`*>|\u200B\uFEFF"];

    private static List<string> ListOf(string mons) =>
        [.. mons.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)];

    /// <summary>Returns the bytes of the first part of a kind, and how many parts of that kind there are.</summary>
    private static (byte[] Bytes, int Count) PartOf(string text, string kind)
    {
        string begin = $"BEGIN {kind}", end = $"END {kind}";
        int from = text.IndexOf(begin, StringComparison.Ordinal), count = 0;
        for (int at = from; at >= 0; at = text.IndexOf(begin, at + 1, StringComparison.Ordinal)) { count++; }
        if (count == 0) { return ([], 0); }
        int to = text.IndexOf(end, from, StringComparison.Ordinal);
        StringBuilder digits = new();
        foreach (char c in text.AsSpan((from + begin.Length)..(to < 0 ? text.Length : to)))
        {
            if (char.IsAsciiLetterOrDigit(c) || c is '+' or '/') { digits.Append(c); }
        }
        return (FromBase64(digits.ToString()), count);
    }

    private static void AddPart(StringBuilder text, string kind, ReadOnlySpan<byte> bytes)
    {
        string digits = Convert.ToBase64String(bytes);
        text.Append($"-----BEGIN {kind}-----\n");
        for (int at = 0; at < digits.Length; at += 64)
        {
            text.Append(digits.AsSpan(at, Math.Min(64, digits.Length - at))).Append('\n');
        }
        text.Append($"-----END {kind}-----\n");
    }

    /// <returns>Nothing if these are no digits of base64.</returns>
    private static byte[] FromBase64(string digits)
    {
        string whole = digits.Replace('-', '+').Replace('_', '/').PadRight((digits.Length + 3) / 4 * 4, '=');
        byte[] bytes = new byte[whole.Length / 4 * 3];
        return Base64Text.TryDecode(whole, bytes, out int length) ? bytes[..length] : [];
    }

    private static bool TryHex(string text, out PublicKey key)
    {
        key = default;
        if (text.Length != 2 * PublicKey.SizeBytes) { return false; }
        foreach (char c in text)
        {
            if (!char.IsAsciiHexDigit(c)) { return false; }
        }
        return PublicKey.TryRead(Convert.FromHexString(text), out key);
    }
}
