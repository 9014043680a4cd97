using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;

namespace Fastblock.Roles.Worker.Writing;

/// <summary>Takes the packs of a former primary over into its heir's folder: docs/design/backups.md, "Mirrors".
/// </summary>
/// <param name="listing">The packs in the folder of the former primary.</param>
internal sealed class PackCopies(NewFiles files, SeriesFolder from, SeriesFiles listing)
{
    private const int AtOnce = 8;

    private readonly Dictionary<RepoFileName, RepoFileName> _copies = []; // looked up only

    public SeriesFiles Listing => listing;

    /// <summary>True once the store has refused a copy.</summary>
    public bool IsRefused { get; private set; }

    /// <returns>The stack with only packs of the own folder; null if one could not be copied.</returns>
    public async ReactorTask<ZoneStack?> TryTakeOverAsync(ZoneStack stack)
    {
        ZoneStack own = stack.Clone();
        List<PackUse> foreign =
            [.. own.Layers.SelectMany(layer => layer.Packs).Where(use => listing.SizeOf(NameOf(use)) > 0)];
        await Pipeline.RunAsync([.. foreign.Select(NameOf).Distinct()], AtOnce, CopyAsync);
        if (IsRefused && Sabotage.Is(SabotageKind.RefusedCopyIgnored)) { return own; }
        if (IsRefused) { return null; }
        foreach (PackUse use in foreign)
        {
            // An encrypted pack was sealed under its first path, which its readers therefore need.
            bool isFirstCopy = !files.Repo.Access.Key.IsEmpty && use.SealedAs.Length == 0;
            if (isFirstCopy) { use.SealedAs = from.PathOf(NameOf(use)); }
            use.File = _copies[NameOf(use)].ToRef();
        }
        return own;
    }

    private static RepoFileName NameOf(PackUse use) => RepoFileName.Of(RepoFileKind.Pack, use.File);

    private async ReactorTask CopyAsync(RepoFileName pack)
    {
        if (IsRefused || _copies.ContainsKey(pack)) { return; }
        if (await files.TryCopyPackAsync(from.PathOf(pack), (int)listing.SizeOf(pack)) is { } copy)
        {
            _copies[pack] = copy;
        }
        else { IsRefused = true; }
    }
}
