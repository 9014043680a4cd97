using System;
using System.Linq;
using System.Numerics;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Copy;

namespace Fastblock.Roles.Worker.Writing;

/// <summary>Brings the stacks of an image's zones up to date: docs/design/backups.md, "Layers".</summary>
/// <param name="previous">Null = the backup is full.</param>
internal sealed class StackWriter(NewFiles files, LayerWriter layers, ImagePort source, PreviousImage? previous)
{
    /// <summary>A layer of each level comes an eighth as often as one of the level below.</summary>
    private const int LevelBits = 3, TopLevel = 3, Cycle = 1 << (LevelBits * TopLevel);

    /// <summary>Most bytes in a stack for each byte of live data.</summary>
    private const int MostOverhead = 2;

    private readonly BlockRuns _stored = new(source, 0, source.Image.SizeBytes);

    /// <returns>The stack, which is null for zeros, and whether it is that of the previous backup.</returns>
    public async ReactorTask<(ZoneStack? Stack, bool IsSame)> SaveAsync(ImageZone zone)
    {
        if (previous is not null && await TryBuildOnAsync(zone, previous) is { } updated) { return updated; }
        return (await WriteWholeAsync(zone, await zone.BlocksAsync(_stored)), false);
    }

    /// <returns>Null if the zone must be written whole: its old stack is damaged, or the store will not copy it.
    /// </returns>
    private async ReactorTask<(ZoneStack? Stack, bool IsSame)?> TryBuildOnAsync(ImageZone zone, PreviousImage before)
    {
        if (before.Copies is { IsRefused: true }) { return null; }
        ulong member = before.Image.Record.Member;
        if (DamagedRanges.Touch(before.Entry, member, zone.Offset, zone.End)) { return null; }
        try
        {
            (ZoneStack? stack, bool isSame) = await UpdateAsync(zone, before);
            if (stack is null || before.Copies is not { } copies) { return (stack, isSame); }
            return await copies.TryTakeOverAsync(stack) is { } own ? (own, false) : null;
        }
        catch (DamageException)
        {
            DamagedRanges.Add(before.Entry, member, zone.Offset, zone.End);
            return null;
        }
    }

    private async ReactorTask<(ZoneStack? Stack, bool IsSame)> UpdateAsync(ImageZone zone, PreviousImage before)
    {
        ZoneStack? old = await before.Image.StackAsync(zone.Number);
        SeriesFiles listing = before.Copies?.Listing ?? files.Listing;
        if (old is not null && !listing.HasPacksOf(old) && !Sabotage.Is(SabotageKind.MissingPackIgnored))
        {
            throw new DamageException(files.Folder.Path, "incomplete");
        }
        if (old is not null && before.IsReported(old) && !Sabotage.Is(SabotageKind.StandbyFindingIgnored))
        {
            throw new DamageException(files.Folder.Path, "unreadable at a standby");
        }
        bool isStale = old is not null && old.Layers.Any(layer => layer.WrittenMs < before.StaleMillis);
        BlockSet? changed = isStale ? zone.All() : await zone.BlocksAsync(before.Changes);
        if (changed is null) { return (old, true); }
        if (await zone.BlocksAsync(_stored) is not { } stored) { return (null, old is null); }
        if (Sabotage.Is(SabotageKind.ShrinkForgotten))
        {
            changed = changed.Without(zone.None().Add(zone.RunOf(before.Image.SizeBytes, zone.End)).Without(stored));
        }
        // Without an old stack the zone held zeros, so only its changed blocks can have data.
        if (old is null) { return (await WriteWholeAsync(zone, stored.And(changed)), false); }
        return (await AddLayerAsync(zone, old, changed, stored), false);
    }

    private async ReactorTask<ZoneStack?> AddLayerAsync(ImageZone zone, ZoneStack old, BlockSet changed,
        BlockSet stored)
    {
        ZoneStack stack = new(old) { Ticks = (old.Ticks % Cycle) + 1, LiveBytes = stored.Bytes };
        // Every 8th layer absorbs the seven before it, every 64th the 63, and every 512th all but the bottom one. Their
        // blocks count as changed, and so are read from the cluster again.
        uint level = (uint)BitOperations.TrailingZeroCount(stack.Ticks) / LevelBits;
        while (stack.Layers is [_, .., LayerRef top] && (top.Level < level || level == TopLevel))
        {
            changed.Add((await files.Repo.LayerAsync(previous!.Image.Folder, top)).Covered);
            stack.Layers.RemoveAt(stack.Layers.Count - 1);
        }
        BlockSet data = changed.And(stored);
        bool replacesAll = data.Bytes == stack.LiveBytes;
        bool isTooHigh = stack.Layers.Count == FormatRules.MaxLayers;
        bool isWasteful = stack.Layers.Sum(layer => layer.DataBytes) + data.Bytes > MostOverhead * stack.LiveBytes;
        if (replacesAll || isTooHigh || isWasteful) { return await WriteWholeAsync(zone, stored); }
        stack.Layers.Add(await WriteLayerAsync(zone, data, changed));
        stack.Layers[^1].Level = level;
        stack.LiveBytes = Math.Min(stack.LiveBytes, stack.Layers.Sum(layer => layer.DataBytes));
        return stack;
    }

    /// <returns>Null if the zone holds zeros.</returns>
    private async ReactorTask<ZoneStack?> WriteWholeAsync(ImageZone zone, BlockSet? stored)
    {
        if (stored is null) { return null; }
        if (await WriteLayerAsync(zone, stored, covered: null) is not { } layer) { return null; }
        return new ZoneStack
        {
            Zone = (uint)zone.Number,
            Layers = { layer },
            Ticks = (uint)(files.Repo.Options.Draw() % Cycle), // so that zones absorb their layers at different times
            LiveBytes = layer.DataBytes,
        };
    }

    private async ReactorTask<LayerRef?> WriteLayerAsync(ImageZone zone, BlockSet stored, BlockSet? covered) =>
        await layers.WriteAsync(await ZonePort.OpenAsync(files.Repo.Reactor, source, zone), stored, covered);
}
