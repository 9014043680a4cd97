using System.Runtime.InteropServices;
using Fastblock.Storage.Blobs;

namespace Fastblock.Storage.Objects.Tables;

/// <summary>What a block was before its first change under a stamp. It has the same 18 bytes in memory and in a history
/// page.</summary>
/// <param name="Stamp">0 = no row.</param>
/// <param name="Page">A page that the history owns, or one of the constants.</param>
[StructLayout(LayoutKind.Sequential, Pack = 2)]
internal readonly record struct HistoryRow(ulong Stamp, uint Page, uint Crc, ushort Block)
{
    public const int Bytes = 18;

    /// <summary>The contents are unknown. With checksum 0 the block was marked as lost, so no replica has it.</summary>
    public const uint Lost = BlobGeometry.None;

    public const uint Hole = Lost - 1;

    /// <summary>The object's unit or tables still name the contents, beneath a patch. Never in a page.</summary>
    public const uint Beneath = Lost - 2;

    /// <summary>The contents are those of the block at home. Only in memory.</summary>
    public const uint Home = Lost - 3;

    /// <summary><see cref="Crc"/> is the number of a covered overlay entry. Only in memory.</summary>
    public const uint Covered = Lost - 4;

    public bool HasPage => Page < Covered;
    public bool HasData => Page < Hole;

    /// <summary>True if this replica has lost contents that another one may have.</summary>
    public bool IsDamaged => Page == Lost && Crc != 0;

    /// <summary>For a listed row with contents: false if their checksum is lost.</summary>
    public bool KnowsCrc => !CrcPageFormat.IsUnknown(Crc) && !(IsDamaged && Crc == 1);

    /// <summary>Returns the row with contents that a repair must fetch.</summary>
    public HistoryRow AsDamaged() => this with { Page = Lost, Crc = uint.Max(Crc, 1) };
}
