using System;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;

namespace Fastblock.Roles.Osd.Outliers;

/// <summary>What a shard tells the same shard of a peer about itself, and about that peer. The layout is in
/// docs/internals/wire-protocol.md ("Vitals").</summary>
internal readonly record struct Vitals
{
    public const int SizeBytes = 56;

    /// <summary>Size of a padded question: several packets at every MTU in use.</summary>
    public const int PaddedBytes = 16 * (int)Units.KiB;

    /// <summary>Largest figure that is believed. Multiples of it do not overflow.</summary>
    private const ulong FigureMax = 1UL << 48;

    public VitalFlags Flags { get; init; }

    /// <summary>Blocks of new data that may be on their way to the sender; 0 = no limit.</summary>
    public uint GrantBlocks { get; init; }

    /// <summary>Time of the question by its sender's clock. The answer repeats it.</summary>
    public long Stamp { get; init; }

    /// <summary>Drawn at each start of the sender.</summary>
    public ulong Run { get; init; }

    /// <summary>Recent time of the sender's device for a request; 0 = it has had none of late.</summary>
    public long ReadNanos { get; init; }

    /// <inheritdoc cref="ReadNanos"/>
    public long WriteNanos { get; init; }

    /// <summary>Bytes per second that the sender reads and writes for clients.</summary>
    public long Load { get; init; }

    /// <summary>Epoch of the sender's map; 0 = it has none.</summary>
    public ulong Epoch { get; init; }

    public bool Has(VitalFlags flag) => (Flags & flag) != 0;

    public void Write(Span<byte> body)
    {
        WireWriter writer = new(body);
        writer.U64((ulong)Flags | ((ulong)GrantBlocks << 32));
        writer.U64(unchecked((ulong)Stamp));
        writer.U64(Run);
        writer.U64((ulong)ReadNanos);
        writer.U64((ulong)WriteNanos);
        writer.U64((ulong)Load);
        writer.U64(Epoch);
    }

    /// <summary>Reads the fields that this version knows.</summary>
    public static bool TryRead(ReadOnlySpan<byte> body, out Vitals vitals)
    {
        vitals = default;
        WireReader reader = new(body);
        if (!reader.TryU64(out ulong flags) || !reader.TryU64(out ulong stamp) || !reader.TryU64(out ulong run)
            || !reader.TryU64(out ulong read) || !reader.TryU64(out ulong write) || !reader.TryU64(out ulong load))
        {
            return false;
        }
        vitals = new Vitals
        {
            Flags = (VitalFlags)(flags & uint.MaxValue),
            GrantBlocks = (uint)(flags >> 32),
            Stamp = unchecked((long)stamp),
            Run = run,
            ReadNanos = (long)Math.Min(read, FigureMax),
            WriteNanos = (long)Math.Min(write, FigureMax),
            Load = (long)Math.Min(load, FigureMax),
            Epoch = reader.TryU64(out ulong epoch) ? epoch : 0,
        };
        return true;
    }
}
