using System;
using System.Runtime.InteropServices;
using Fastblock.Storage.Objects.History;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Snapshots;

/// <summary>The start of the items in an answer about a history. Rows or checksums follow it.
/// docs/internals/wire-protocol.md, "Histories".</summary>
/// <param name="Edition">See <see cref="ObjectHistory.Edition"/>.</param>
/// <param name="Epoch">See <see cref="SnapshotCatalog.Epoch"/>.</param>
/// <param name="Applied">Index that the replica has applied.</param>
/// <param name="LeaderTerm">Its term if it leads; otherwise 0.</param>
/// <param name="LostUpTo">Rows: see <see cref="ObjectHistory.LostUpTo"/>.</param>
/// <param name="Next">Rows: the stamp to ask for next; 0 = there are no more.</param>
[StructLayout(LayoutKind.Sequential)]
internal readonly record struct HistoryHead(
    ulong Edition, ulong Epoch, ulong Applied, ulong LeaderTerm, ulong LostUpTo, ulong Next, ulong Flags)
{
    public const int Bytes = 56;

    /// <summary>The replica leads, and has applied all entries of earlier terms.</summary>
    public const ulong Serving = 1;

    /// <summary>The replica's map has the snapshot of the question.</summary>
    public const ulong Live = 2;

    public static HistoryHead Of(byte[] answer) => MemoryMarshal.Read<HistoryHead>(answer);

    public static ReadOnlySpan<T> ItemsOf<T>(byte[] answer) where T : struct =>
        MemoryMarshal.Cast<byte, T>(answer.AsSpan(Bytes));

    public byte[] With<T>(ReadOnlySpan<T> items) where T : struct =>
        [.. MemoryMarshal.AsBytes(new ReadOnlySpan<HistoryHead>(in this)), .. MemoryMarshal.AsBytes(items)];
}
