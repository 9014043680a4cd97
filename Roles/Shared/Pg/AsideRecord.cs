using System;
using System.Buffers.Binary;
using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Pg;

/// <summary>Mark of a replica that is set aside; docs/internals/on-disk-format.md, "PG state".</summary>
/// <param name="Incarnation">The mark is void in any other incarnation.</param>
/// <param name="Id">Random. The operator's decision names it, and so never hits a later replica.</param>
internal readonly record struct AsideRecord(PgAside Reason, ulong Incarnation, ulong Id)
{
    public const int SizeBytes = 24;

    public static bool TryRead(ReadOnlySpan<byte> from, out AsideRecord record)
    {
        bool isSound = from.Length >= SizeBytes && (PgAside)from[0] is PgAside.Restored or PgAside.Diverged;
        record = isSound
            ? new AsideRecord((PgAside)from[0], BinaryPrimitives.ReadUInt64LittleEndian(from[8..]),
                BinaryPrimitives.ReadUInt64LittleEndian(from[16..]))
            : default;
        return isSound;
    }

    public void Write(Span<byte> to)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(to, (ulong)Reason);
        BinaryPrimitives.WriteUInt64LittleEndian(to[8..], Incarnation);
        BinaryPrimitives.WriteUInt64LittleEndian(to[16..], Id);
    }
}
