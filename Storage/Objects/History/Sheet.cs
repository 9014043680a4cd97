using System.Runtime.InteropServices;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.History;

/// <summary>A page of rows, as the root of a history lists it.</summary>
/// <param name="First">Stamp of its first row.</param>
/// <param name="Last">Stamp of its last row.</param>
[StructLayout(LayoutKind.Sequential, Pack = 2)]
internal readonly record struct Sheet(TablePage Page, ulong First, ulong Last, ushort Rows)
{
    public const int Bytes = 26;
}
