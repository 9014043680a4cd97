using System;
using System.Buffers;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Backups;

/// <summary>Makes an open image of the right size equal to an image of a backup, whatever it holds now. It downloads
/// only frames that differ, so a second run resumes the first: docs/design/backups.md, "Mirrors".</summary>
/// <param name="target">Is read and written as it is stored, also if that is ciphertext.</param>
internal sealed class BackupApplier(SavedImage backup, ImagePort target, WorkMeter meter)
{
    private const int ComparedAtOnce = 8;

    private readonly Repository _repo = backup.Repo;
    private readonly FrameFetcher _fetcher = new(backup.Repo, backup.Folder, meter);
    private readonly BlockRuns _stored = new(target, 0, backup.SizeBytes);

    /// <summary>A backup that the target equals, apart from <see cref="Changes"/>; null = none is known.</summary>
    public SavedImage? Applied { get; init; }

    /// <summary>The blocks that may differ from <see cref="Applied"/>; null = none.</summary>
    public BlockRuns? Changes { get; init; }

    /// <summary>The one of <see cref="ZoneView.Origins"/> that the target stores. It must inherit the later ones.
    /// </summary>
    public int Origin { get; init; }

    /// <summary>Gets the offset and length of each lost range, which becomes zeros. Null = damage is thrown.</summary>
    public Action<long, long, DamageException>? OnDamage { get; init; }

    public long DownloadedBytes => _fetcher.DownloadedBytes;

    /// <summary>Number of the zone that is being applied, or at which the run has failed.</summary>
    public long Zone { get; private set; }

    public async ReactorTask RunAsync()
    {
        if (target.Image.SizeBytes != backup.SizeBytes)
        {
            throw new OperatorException(ExitCode.WrongState, $"image '{target.Image.Name}' was resized meanwhile");
        }
        for (long number = 0; number < _repo.Options.ZonesOf(backup.SizeBytes); number++)
        {
            meter.Advance(0);
            Zone = number;
            ImageZone zone = new(_repo.Options, number, backup.SizeBytes);
            if (await SuspectsAsync(zone) is { IsEmpty: false } suspects) { await ApplyAsync(zone, suspects); }
        }
    }

    /// <returns>The blocks that may differ; null = none.</returns>
    private async ReactorTask<BlockSet?> SuspectsAsync(ImageZone zone)
    {
        try
        {
            if (await backup.StackAsync(zone.Number) is not { } stack) { return await zone.BlocksAsync(_stored); }
            if (Applied is null || await Applied.StackAsync(zone.Number) is not { } old) { return zone.All(); }
            int shared = stack.Layers.Zip(old.Layers).TakeWhile(pair => pair.First.Equals(pair.Second)).Count();
            if (shared == 0) { return zone.All(); }

            BlockSet suspects = (Changes is null ? null : await zone.BlocksAsync(Changes)) ?? zone.None();
            suspects.Add(zone.RunOf(Applied.SizeBytes, zone.End));
            foreach (LayerRef layer in stack.Layers.Skip(shared).Concat(old.Layers.Skip(shared)))
            {
                suspects.Add((await _repo.LayerAsync(backup.Folder, layer)).Covered);
            }
            return suspects.IsEmpty ? null : suspects.And(zone.All());
        }
        catch (DamageException) { return zone.All(); } // if it is the new backup's damage, the view reports it
    }

    private async ReactorTask ApplyAsync(ImageZone zone, BlockSet suspects)
    {
        ZoneView view = await backup.ViewAsync(zone.Number, suspects);
        if (view.Damage is not null) { Report(zone, view.Unknown.Runs(), view.Damage); }
        ZonePort port = await ZonePort.OpenAsync(_repo.Reactor, target, zone);
        BlockSet stored = await zone.BlocksAsync(_stored) ?? zone.None(), zeros = suspects.Without(view.Data);
        BlockSet wanted = view.Origins.Skip(Origin).Aggregate(zone.None(), (all, one) => all.Add(one));
        foreach ((ZoneLayer layer, BlockSet uncovered) in view.Layers)
        {
            BlockSet visible = uncovered.And(wanted);
            List<LayerFrame> differing = await DifferingAsync(port, layer, visible, stored);
            try { await _fetcher.FetchAsync(layer.Ref, differing, frames => TakeAsync(frames, visible)); }
            finally { await port.EndWritesAsync(); }
        }
        if (!Sabotage.Is(SabotageKind.HolesNotZeroed)) { await port.DiscardAsync(zeros.And(stored)); }

        async ReactorTask TakeAsync(List<FetchedFrame> frames, BlockSet visible)
        {
            foreach (FetchedFrame one in frames)
            {
                foreach ((BlockRun run, int place) in one.Frame.PartsIn(visible))
                {
                    if (one.Damage is not null)
                    {
                        Report(zone, [run], one.Damage);
                        zeros.Add(run);
                        continue;
                    }
                    await RequireInheritedAsync(view, port, run, one.Plain[place..]);
                    foreach (BlockRun own in view.Origins[Origin].RunsIn(run))
                    {
                        await port.BeginWriteAsync(own, one.Plain[(place + own.OffsetBytes - run.OffsetBytes)..]);
                    }
                }
            }
        }
    }

    /// <summary>Requires the inherited blocks of a run to be there. No write could mend them without a key.</summary>
    private async ReactorTask RequireInheritedAsync(ZoneView view, ZonePort port, BlockRun run,
        ReadOnlyMemory<byte> expected)
    {
        for (int older = 1; Origin + older < view.Origins.Count; older++)
        {
            BlockSet? inherited = port.Origins.ElementAtOrDefault(older);
            foreach (BlockRun part in view.Origins[Origin + older].RunsIn(run))
            {
                ReadOnlyMemory<byte> data = expected[(part.OffsetBytes - run.OffsetBytes)..];
                if (inherited?.HasAll(part) is true && await HasAsync(port, part, data)) { continue; }
                throw new OperatorException(ExitCode.Failed, $"the encrypted clone '{target.Image.Name}' no longer "
                    + "inherits all that its backup does: remove it, or its mirror, and begin anew");
            }
        }
    }

    private static async ReactorTask<bool> HasAsync(ZonePort port, BlockRun run, ReadOnlyMemory<byte> expected)
    {
        byte[] local = ArrayPool<byte>.Shared.Rent(run.Bytes);
        await port.ReadAsync([run], local);
        bool isEqual = expected.Span.StartsWith(local.AsSpan(0, port.Zone.RangeOf(run).Bytes));
        ArrayPool<byte>.Shared.Return(local);
        return isEqual;
    }

    /// <summary>Finds the needed frames whose data the target lacks. No frame has a block of zeros, so one that touches
    /// a hole differs.</summary>
    private async ReactorTask<List<LayerFrame>> DifferingAsync(ZonePort port, ZoneLayer layer, BlockSet visible,
        BlockSet stored)
    {
        List<LayerFrame> differing = [];
        await Pipeline.RunAsync<LayerFrame, LayerFrame?>(layer.Frames.Where(frame => frame.Touches(visible)),
            ComparedAtOnce, async frame => frame.Runs.All(stored.HasAll) && await HasAsync(port, frame) ? null : frame,
            frame =>
            {
                if (frame is not null) { differing.Add(frame); }
                return ReactorTask.Completed;
            });
        return differing;
    }

    private async ReactorTask<bool> HasAsync(ZonePort port, LayerFrame frame)
    {
        byte[] local = ArrayPool<byte>.Shared.Rent(frame.PlainBytes);
        try { await port.ReadAsync(frame.Runs, local); }
        catch (OperatorException error) when (error.Code == ExitCode.Failed) { return false; } // a write mends it
        bool isEqual = await _repo.ComputeAsync(() => Blobs.Matches(frame.Blob, local.AsSpan(0, frame.PlainBytes)));
        ArrayPool<byte>.Shared.Return(local);
        meter.Advance(isEqual ? frame.PlainBytes : 0);
        return isEqual;
    }

    private void Report(ImageZone zone, IEnumerable<BlockRun> runs, DamageException damage)
    {
        if (OnDamage is null) { throw damage; }
        foreach ((long offset, int bytes) in runs.Select(zone.RangeOf)) { OnDamage(offset, bytes, damage); }
    }
}
