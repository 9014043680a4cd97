using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;

namespace Fastblock.Roles.Client.Backups;

/// <summary>One image of a backup. It keeps the table that was used last.</summary>
internal sealed class SavedImage(Repository repo, SeriesFolder folder, ManifestImage record)
{
    private readonly Dictionary<long, TableRef> _tables = record.Tables.ToDictionary(table => (long)table.Number);
    private (TableRef? Ref, Dictionary<long, ZoneStack>? Stacks, DamageException? Damage) _last;

    public Repository Repo => repo;

    public SeriesFolder Folder => folder;

    public ManifestImage Record => record;

    public long SizeBytes => record.SizeBytes;

    /// <summary>An estimate of the bytes that are not zeros.</summary>
    public long DataBytes => record.Tables.Sum(table => table.DataBytes);

    /// <returns>Null if the manifest has no such member.</returns>
    public static SavedImage? Of(Repository repo, SeriesFolder folder, BackupManifest? manifest, ulong member) =>
        manifest?.Images.FirstOrDefault(image => image.Member == member) is { } found ? new(repo, folder, found) : null;

    /// <returns>Null if all zones of the table hold zeros.</returns>
    public TableRef? TableOf(long zone) => _tables.GetValueOrDefault(zone / repo.Options.ZonesPerTable);

    /// <returns>Null if the zone holds zeros.</returns>
    /// <exception cref="DamageException">Its table is damaged.</exception>
    public async ReactorTask<ZoneStack?> StackAsync(long zone)
    {
        if (TableOf(zone) is not { } table) { return null; }
        if (_last.Ref != table)
        {
            try
            {
                ZoneTable read = await repo.TableAsync(folder, table);
                _last = (table, read.Zones.ToDictionary(stack => (long)stack.Zone), null);
            }
            catch (DamageException damage) { _last = (table, null, damage); }
        }
        return _last.Stacks is { } stacks ? stacks.GetValueOrDefault(zone) : throw _last.Damage!;
    }

    /// <summary>Reads a zone's indexes from the top, until the origin of the wanted blocks is known. Damage is
    /// returned in the view.</summary>
    /// <param name="wanted">Null = all blocks of the zone, up to the image's end.</param>
    public async ReactorTask<ZoneView> ViewAsync(long zone, BlockSet? wanted = null)
    {
        BlockSet open = wanted ?? new ImageZone(repo.Options, zone, SizeBytes).All();
        ZoneView view = new([], new BlockSet(repo.Options.ZoneBlocks), new BlockSet(repo.Options.ZoneBlocks));
        try
        {
            ZoneStack? stack = await StackAsync(zone);
            for (int i = (stack?.Layers.Count ?? 0) - 1; i >= 0 && !open.IsEmpty; i--)
            {
                ZoneLayer layer = await repo.LayerAsync(folder, stack!.Layers[i]);
                if (layer.Inherited.Count > record.Ancestors.Count)
                {
                    throw new DamageException(Repository.PathOf(folder, layer.Ref, layer.Ref.Index), "malformed");
                }
                view.Layers.Insert(0, (layer, layer.Data.And(open)));
                view.Data.Add(view.Layers[0].Visible);
                open = open.Without(layer.Covered);
            }
        }
        catch (DamageException damage) { view = view with { Unknown = open, Damage = damage }; }
        return record.Ancestors.Count == 0 ? view : view with { Origins = OriginsOf(view) };
    }

    private List<BlockSet> OriginsOf(ZoneView view)
    {
        List<BlockSet> inherited = [.. record.Ancestors.Select(_ => new BlockSet(repo.Options.ZoneBlocks))];
        foreach ((ZoneLayer layer, BlockSet visible) in view.Layers)
        {
            for (int i = 0; i < layer.Inherited.Count; i++) { inherited[i].Add(layer.Inherited[i].And(visible)); }
        }
        return [inherited.Aggregate(view.Data, (own, foreign) => own.Without(foreign)), .. inherited];
    }
}
