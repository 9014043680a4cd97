using System;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>The first records of a stream in Ceph's format "rbd diff v1". Each record begins with a letter. Numbers are
/// little-endian.</summary>
/// <param name="From">The snapshot to which the diff applies; empty = an image without data.</param>
/// <param name="To">The snapshot to which it leads; empty = none.</param>
/// <param name="SizeBytes">Size of the image afterwards.</param>
internal sealed record DiffHeader(string From, string To, long SizeBytes)
{
    public const byte FromTag = (byte)'f', ToTag = (byte)'t', SizeTag = (byte)'s', DataTag = (byte)'w',
        ZerosTag = (byte)'z', EndTag = (byte)'e';

    public static ReadOnlySpan<byte> Banner => "rbd diff v1\n"u8;
}
