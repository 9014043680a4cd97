using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Copy;

namespace Fastblock.Roles.Worker.Writing;

/// <summary>The backup of an image on which the next one builds.</summary>
/// <param name="Entry">Its line in the catalog, which gets the damage that is found.</param>
/// <param name="Changes">The blocks that may differ from it, including all beyond its size.</param>
/// <param name="StaleMillis">Layers from before this time are uploaded again.</param>
internal sealed record PreviousImage(SavedImage Image, CatalogEntry Entry, BlockRuns Changes, long StaleMillis)
{
    /// <summary>Null unless the backup lies in the folder of a former primary.</summary>
    public PackCopies? Copies { get; init; }

    /// <summary>What standbys have failed to read.</summary>
    public List<PackDamage> Reported { get; init; } = [];

    /// <summary>True if a standby has failed to read a pack of this stack.</summary>
    public bool IsReported(ZoneStack stack) => Reported.Exists(damage => damage.Zone == stack.Zone
        && stack.Layers.SelectMany(layer => layer.Packs).Any(use => use.File.Equals(damage.Pack)));
}
