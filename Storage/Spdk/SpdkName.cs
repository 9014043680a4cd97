using System;
using System.Globalization;
using Fastblock.Native.Base;
using Fastblock.Native.Spdk;

namespace Fastblock.Storage.Spdk;

/// <summary>The parts of a name such as <c>spdk:0000:5e:00.0/2/blob=osd3</c>.</summary>
internal sealed class SpdkName
{
    /// <summary>Maximum length of a blob's name: that of SPDK's logical volumes.</summary>
    public const int MaxBlobLength = 63;

    private const string Prefix = "spdk:", BlobPrefix = "blob=";

    private SpdkName(string address, uint number, string? blob) => (Address, Namespace, Blob) = (address, number, blob);

    /// <summary>PCI address, as the kernel writes it.</summary>
    public string Address { get; }

    public uint Namespace { get; }

    /// <summary>Null = the whole namespace.</summary>
    public string? Blob { get; }

    /// <summary>True if the path means a disk through SPDK, however wrong the rest of it is.</summary>
    public static bool IsMeant(string path) => path.StartsWith(Prefix, StringComparison.Ordinal);

    /// <exception cref="SpdkException">The name is malformed.</exception>
    public static SpdkName Parse(string path)
    {
        string[] parts = path[Prefix.Length..].Split('/');
        string address = parts[0].ToLowerInvariant();
        if (Fits(address, "xx:xx.x")) { address = "0000:" + address; } // as lspci prints it
        int count = parts.Length;
        string? blob = count > 1 && parts[^1].StartsWith(BlobPrefix, StringComparison.Ordinal)
            ? parts[--count][BlobPrefix.Length..] : null;
        uint number = 1;
        if (!(Fits(address, "xxxx:xx:xx.x") || Fits(address, "xxxxx:xx:xx.x")) || count > 2
            || (count == 2 && !uint.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out number))
            || number is 0 or uint.MaxValue)
        {
            throw new SpdkException(Errno.Invalid, "the form is spdk:ADDRESS[/NSID][/blob=NAME], with a PCI address "
                + "such as 0000:5e:00.0 ('lspci -D') and a namespace from 1 on");
        }
        if (blob is not null && !IsBlobName(blob))
        {
            throw new SpdkException(Errno.Invalid,
                $"the name of a blob has 1 to {MaxBlobLength} letters, digits, '.', '-' or '_'");
        }
        return new SpdkName(address, number, blob);
    }

    /// <param name="pattern">An x stands for a hexadecimal digit.</param>
    private static bool Fits(string text, string pattern)
    {
        bool fits = text.Length == pattern.Length;
        for (int i = 0; fits && i < text.Length; i++)
        {
            fits = pattern[i] == 'x' ? char.IsAsciiHexDigit(text[i]) : text[i] == pattern[i];
        }
        return fits;
    }

    private static bool IsBlobName(string text)
    {
        bool fits = text.Length is > 0 and <= MaxBlobLength;
        foreach (char letter in text) { fits &= char.IsAsciiLetterOrDigit(letter) || letter is '.' or '-' or '_'; }
        return fits;
    }
}
