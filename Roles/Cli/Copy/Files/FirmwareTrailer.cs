using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Cli.Copy.Files;

/// <summary>The metadata and the signature that OpenWrt appends to a packed disk. Each ends in 16 bytes: "FWx0", a
/// checksum, a type, and its whole length. Other bytes behind packed data could be a damaged part of it.</summary>
internal static class FirmwareTrailer
{
    /// <summary>Limit of all of them together.</summary>
    public const int MaxBytes = (int)(64 * Units.KiB);

    private const int FooterBytes = 16;

    /// <param name="end">The last bytes of a file.</param>
    public static ReadOnlySpan<byte> Trim(ReadOnlySpan<byte> end)
    {
        while (end.Length >= FooterBytes && end[^FooterBytes..].StartsWith("FWx0"u8))
        {
            uint length = BinaryPrimitives.ReadUInt32BigEndian(end[^sizeof(uint)..]);
            if (length < FooterBytes || length > end.Length) { break; }
            end = end[..^(int)length];
        }
        return end;
    }
}
