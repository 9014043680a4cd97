using System.Collections.Generic;
using Fastblock.Roles.Client.Backups.Format;

namespace Fastblock.Roles.Client.Backups;

/// <summary>Tells where the blocks of a zone lie. Those in neither set are zeros.</summary>
/// <param name="Layers">The bottom one first, each with its blocks of data that no newer layer covers.</param>
/// <param name="Data">All those blocks.</param>
/// <param name="Unknown">The blocks that a damaged table or index may cover.</param>
internal sealed record ZoneView(List<(ZoneLayer Layer, BlockSet Visible)> Layers, BlockSet Data, BlockSet Unknown)
{
    /// <summary><see cref="Data"/> by its keys: the image's own blocks, and then those of each ancestor.</summary>
    public List<BlockSet> Origins { get; init; } = [Data];

    /// <summary>The reason for unknown blocks; null = there are none.</summary>
    public DamageException? Damage { get; init; }
}
