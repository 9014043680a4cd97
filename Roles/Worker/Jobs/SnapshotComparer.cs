using System;
using System.Buffers;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Worker.Jobs;

/// <summary>Compares an image of a backup with the snapshot that it should equal. It uses the frames that a
/// verification downloads anyway, and passes over damaged ones.</summary>
/// <param name="entry">The backup's entry in the catalog. It gets the damage that the comparison meets.</param>
internal sealed class SnapshotComparer(SavedImage backup, CatalogEntry entry, ImagePort snapshot, WorkMeter meter)
{
    private const int FramesAtOnce = 4;

    /// <summary>The turn that stands for the blocks in no layer, which come last.</summary>
    private const ulong Unlayered = ulong.MaxValue;

    private readonly BlockRuns _stored = new(snapshot, 0, snapshot.Image.SizeBytes);

    public bool Differs { get; private set; } = backup.SizeBytes != snapshot.Image.SizeBytes;

    /// <summary>Verifies a zone of all backups, and compares that of this one.</summary>
    /// <returns>As <see cref="BackupVerifier.CheckAsync"/>.</returns>
    public async ReactorTask<ZonePlace?> CheckAsync(BackupVerifier verifier, long number, ZonePlace from)
    {
        ImageZone zone = new(backup.Repo.Options, number, backup.SizeBytes);
        BlockSet? stored = Differs ? null : await zone.BlocksAsync(_stored);
        // Nothing is left to compare if a difference is known, or if both sides hold only zeros.
        if (Differs || (stored is null && backup.TableOf(number) is null))
        {
            return await verifier.CheckAsync(backup.Record.Member, number, from);
        }
        ZonePort port = await ZonePort.OpenAsync(backup.Repo.Reactor, snapshot, zone);
        ZoneView view = await backup.ViewAsync(number);
        BlockSet filled = FilledSince(view, port);
        ZonePlace? next = await verifier.CheckAsync(backup.Record.Member, number, from, (layer, frames) =>
        {
            // The verifier also reads the layers of other backups, which this one does not show.
            BlockSet? visible = view.Layers.Find(one => one.Layer.Ref.Equals(layer)).Visible?.Without(filled);
            if (visible is null) { return ReactorTask.Completed; }
            return Pipeline.RunAsync(frames, FramesAtOnce,
                frame => CompareAsync(port, frame.Plain, [.. frame.Frame.PartsIn(visible)]));
        });
        // The verifier may not have met this damage: it leaves out the layers that an earlier slice has passed, and
        // those that the zone has gained since the first slice.
        if (view.Damage is not null) { DamagedRanges.Add(entry, backup.Record.Member, zone.Offset, zone.End); }
        if (stored is null || next is not null) { return next; }

        // Stored blocks that the backup lacks must be zeros.
        byte[] zeros = new byte[backup.Repo.Options.FrameBlocks * Units.BlockBytes];
        BlockSet lacked = stored.Without(view.Data).Without(view.Unknown);
        FrameSlice slice = new(backup.Repo.Options, from.Turn == Unlayered ? from.Block : 0, () => verifier.IsTimeUp);
        await Pipeline.RunAsync(slice.Of(lacked.Groups(backup.Repo.Options.FrameBlocks), runs => runs),
            FramesAtOnce, async runs =>
            {
                await meter.PayAsync(runs.Sum(run => run.Bytes));
                await CompareAsync(port, zeros, Array.ConvertAll(runs, run => (run, 0)));
            });
        return slice.NextBlock is { } block ? new ZonePlace(Unlayered, block) : null;
    }

    /// <summary>Returns the blocks that a late Fill has copied from an ancestor. They have another key now.</summary>
    private static BlockSet FilledSince(ZoneView view, ZonePort port)
    {
        BlockSet filled = port.Zone.None();
        BlockSet nearer = port.Zone.None();
        foreach ((BlockSet saved, BlockSet present) in view.Origins.Zip(port.Origins))
        {
            filled.Add(saved.And(nearer));
            nearer.Add(present);
        }
        return filled;
    }

    private async ReactorTask CompareAsync(ZonePort port, ReadOnlyMemory<byte> plain, (BlockRun Run, int Place)[] parts)
    {
        byte[] local = ArrayPool<byte>.Shared.Rent(plain.Length);
        // Where the cluster has lost blocks, the backup is the better copy, and its verification must go on.
        try { await port.ReadAsync(Array.ConvertAll(parts, part => part.Run), local); }
        catch (OperatorException error) when (error.Code == ExitCode.Failed) { return; }
        int at = 0;
        foreach ((BlockRun run, int place) in parts)
        {
            Differs |= !plain.Span[place..].StartsWith(local.AsSpan(at, port.Zone.RangeOf(run).Bytes));
            at += run.Bytes;
        }
        ArrayPool<byte>.Shared.Return(local);
    }
}
