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
        if (previous is { Copies: null or { IsRefused: false } })
        {
            ulong member = previous.Image.Record.Member;
            try
            {
                if (!DamagedRanges.Touch(previous.Entry, member, zone.Offset, zone.End))
                {
                    (ZoneStack? stack, bool isSame) = await UpdateAsync(zone, previous);
                    if (stack is null || previous.Copies is not { } copies) { return (stack, isSame); }
                    if (await copies.TryTakeOverAsync(stack) is { } own) { return (own, false); }
                }
            }
            catch (DamageException) { DamagedRanges.Add(previous.Entry, member, zone.Offset, zone.End); }
        }
        return (await WriteWholeAsync(zone, await zone.BlocksAsync(_stored)), false);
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
        if ((isStale ? zone.All() : await zone.BlocksAsync(before.Changes)) is not { } changed) { return (old, true); }
        if (await zone.BlocksAsync(_stored) is not { } stored) { return (null, old is null); }
        if (Sabotage.Is(SabotageKind.ShrinkForgotten))
        {
            changed = changed.Without(zone.None().Add(zone.RunOf(before.Image.SizeBytes, zone.End)).Without(stored));
        }
        return (await (old is null ? WriteWholeAsync(zone, stored.And(changed))
            : AddLayerAsync(zone, old, changed, stored)), false);
    }

    private async ReactorTask<ZoneStack?> AddLayerAsync(ImageZone zone, ZoneStack old, BlockSet changed,
        BlockSet stored)
    {
        ZoneStack stack = new(old) { Ticks = (old.Ticks % Cycle) + 1, LiveBytes = stored.Bytes };
        uint level = (uint)BitOperations.TrailingZeroCount(stack.Ticks) / LevelBits;
        while (stack.Layers is [_, .., LayerRef top] && (top.Level < level || level == TopLevel))
        {
            changed.Add((await files.Repo.LayerAsync(previous!.Image.Folder, top)).Covered);
            stack.Layers.RemoveAt(stack.Layers.Count - 1);
        }
        BlockSet data = changed.And(stored);
        if (data.Bytes == stack.LiveBytes || stack.Layers.Count == FormatRules.MaxLayers
            || stack.Layers.Sum(layer => layer.DataBytes) + data.Bytes > MostOverhead * stack.LiveBytes)
        {
            return await WriteWholeAsync(zone, stored);
        }
        stack.Layers.Add(await WriteLayerAsync(zone, data, changed));
        stack.Layers[^1].Level = level;
        stack.LiveBytes = Math.Min(stack.LiveBytes, stack.Layers.Sum(layer => layer.DataBytes));
        return stack;
    }

    private async ReactorTask<ZoneStack?> WriteWholeAsync(ImageZone zone, BlockSet? stored) =>
        stored is null || await WriteLayerAsync(zone, stored, covered: null) is not { } layer ? null : new ZoneStack
        {
            Zone = (uint)zone.Number,
            Layers = { layer },
            Ticks = (uint)(files.Repo.Options.Draw() % Cycle), // so that zones absorb their layers at different times
            LiveBytes = layer.DataBytes,
        };

    private async ReactorTask<LayerRef?> WriteLayerAsync(ImageZone zone, BlockSet stored, BlockSet? covered) =>
        await layers.WriteAsync(await ZonePort.OpenAsync(files.Repo.Reactor, source, zone), stored, covered);
}
