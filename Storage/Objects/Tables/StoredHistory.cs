namespace Fastblock.Storage.Objects.Tables;

/// <summary>The history pages of an object, as its record names them.</summary>
/// <param name="Root">First page of the root.</param>
/// <param name="Pages">Number of all pages that it owns: root, sheets and kept blocks.</param>
/// <param name="Stamp">Stamp of the last row in them.</param>
internal readonly record struct StoredHistory(TablePage Root, uint Pages, ulong Stamp)
{
    public static readonly StoredHistory None = new(TablePage.None, 0, 0);

    public bool Exists => Root.Exists;
}
