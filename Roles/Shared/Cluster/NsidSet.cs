using System;
using Google.Protobuf;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>A set of volume numbers. Immutable.</summary>
/// <param name="Bits">Bit N - 1, the lowest first, stands for number N. Trailing zero bytes are left out.</param>
internal sealed record NsidSet(ByteString Bits)
{
    public static readonly NsidSet Empty = new(ByteString.Empty);

    public bool IsEmpty => Bits.IsEmpty;

    public bool Has(uint nsid) => ByteOf(nsid) < Bits.Length && (Bits[ByteOf(nsid)] & MaskOf(nsid)) != 0;

    public NsidSet With(uint nsid)
    {
        byte[] bits = new byte[Math.Max(Bits.Length, ByteOf(nsid) + 1)];
        Bits.CopyTo(bits, 0);
        bits[ByteOf(nsid)] |= MaskOf(nsid);
        return new NsidSet(ByteString.CopyFrom(bits));
    }

    private static int ByteOf(uint nsid) => (int)(nsid - 1) / 8;

    private static byte MaskOf(uint nsid) => (byte)(1 << ((int)(nsid - 1) % 8));
}
