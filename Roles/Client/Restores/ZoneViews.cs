using System;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;

namespace Fastblock.Roles.Client.Restores;

/// <summary>The tables and indexes of a saved image, for many readers at once.</summary>
internal sealed class ZoneViews(SavedImage image, OutageWait outages, long cacheBytes)
{
    private const int MaxTables = 16;

    /// <summary>Estimates of the memory of an index.</summary>
    private const int BytesPerFrame = 192, BytesPerRun = 8, SetsPerLayer = 3;

    private readonly RepoOptions _options = image.Repo.Options;

    // A SavedImage keeps one table, so each table has its own.
    private readonly LoadCache<long, (SavedImage Image, bool IsDamaged)> _tables =
        new(image.Repo.Reactor, MaxTables, table => (1, table.IsDamaged));

    private readonly LoadCache<long, ZoneView> _views =
        new(image.Repo.Reactor, cacheBytes, view => (BytesOf(view, image.Repo.Options), view.Damage is not null));

    public ImageZone ZoneAt(long offset) => new(_options, offset / _options.ZoneBytes, image.SizeBytes);

    /// <returns>Null if the zone holds zeros.</returns>
    public async ReactorTask<ZoneView?> OfAsync(ImageZone zone) => _views.Find(zone.Number) is { } known
        ? await known.ValueAsync() : await TableWithAsync(zone.Number) is not { } table ? null
        : await _views.GetAsync(zone.Number, () => outages.RunAsync(() => table.ViewAsync(zone.Number)));

    /// <summary>Skips the zones without layers, but not beyond <paramref name="end"/>.</summary>
    public async ReactorTask<long> EndOfHoleAsync(long at, long end)
    {
        while (at < end && await TableWithAsync(ZoneAt(at).Number) is null) { at = ZoneAt(at).End; }
        return Math.Min(at, end);
    }

    private static long BytesOf(ZoneView view, RepoOptions options) =>
        ((view.Layers.Count + 1L) * (SetsPerLayer + view.Origins.Count - 1) * options.ZoneBlocks / 8)
        + view.Layers.Sum(one => one.Layer.Frames.Sum(frame => BytesPerFrame + (BytesPerRun * frame.Runs.Length)));

    /// <returns>Null if the zone certainly has no layers.</returns>
    private async ReactorTask<SavedImage?> TableWithAsync(long zone)
    {
        if (image.TableOf(zone) is not { } file) { return null; }
        (SavedImage table, bool isDamaged) = await _tables.GetAsync(file.Number, async () =>
        {
            SavedImage own = new(image.Repo, image.Folder, image.Record);
            try { _ = await outages.RunAsync(() => own.StackAsync(zone)); }
            catch (DamageException) { return (own, true); }
            return (own, false);
        });
        return isDamaged || await table.StackAsync(zone) is not null ? table : null;
    }
}
