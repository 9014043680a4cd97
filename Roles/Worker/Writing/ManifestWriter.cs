using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Copy;

namespace Fastblock.Roles.Worker.Writing;

/// <summary>Writes the images of one backup, table by table, with checkpoints on the way.</summary>
/// <param name="manifest">Without images and checkpoint.</param>
/// <param name="identity">Names the snapshots and the base in checkpoints.</param>
internal sealed class ManifestWriter(NewFiles files, WorkMeter meter, BackupManifest manifest,
    BackupCheckpoint identity, long checkpointNanos)
{
    private readonly Repository _repo = files.Repo;
    private readonly LayerWriter _layers = new(files, meter);
    private long _savedNanos = files.Repo.Reactor.NowNanos;
    private BackupManifest? _resumed;

    /// <summary>Includes what earlier jobs have uploaded for this backup.</summary>
    public long UploadedBytes => files.UploadedBytes + (_resumed?.Checkpoint.UploadedBytes ?? 0);

    /// <summary>Takes over the work in a checkpoint, if it fits and has all its files.</summary>
    public async ReactorTask ResumeAsync(BackupManifest saved)
    {
        if (saved.Checkpoint.Base != identity.Base) { return; }
        bool hasSameSnapshots = saved.Checkpoint.Snapshot == identity.Snapshot && saved.TakenMs == manifest.TakenMs;
        if (!hasSameSnapshots && !Sabotage.Is(SabotageKind.CheckpointOfOtherSnapshot)) { return; }
        try
        {
            foreach (TableRef table in saved.Images.SelectMany(image => image.Tables))
            {
                if (!(await _repo.TableAsync(files.Folder, table)).Zones.All(files.Listing.HasPacksOf)) { return; }
            }
        }
        catch (DamageException) { return; }
        _resumed = saved;
        meter.Advance(saved.Checkpoint.DoneBytes);
    }

    /// <param name="record">Without tables.</param>
    /// <param name="previous">Null = the image is written whole.</param>
    public async ReactorTask AddAsync(ManifestImage record, ImagePort source, PreviousImage? previous)
    {
        Invariant.Require(record.Tables.Count == 0);
        manifest.Images.Add(record);
        StackWriter stacks = new(files, _layers, source, previous);
        SavedImage? resumed = SavedImage.Of(_repo, files.Folder, _resumed, record.Member);
        long zones = _repo.Options.ZonesOf(record.SizeBytes);
        long resumedZones = CountResumed(resumed, zones);
        long perTable = _repo.Options.ZonesPerTable;
        for (long first = 0; first < zones; first += perTable)
        {
            long end = Math.Min(zones, first + perTable);
            TableRef? file = end <= resumedZones ? resumed!.TableOf(first) : await SaveTableAsync(first, end);
            if (file is not null) { record.Tables.Add(file); }
            // Zones without changes wait for nothing, so the reactor's other work gets its turn here.
            await _repo.Reactor.Delay(0);
        }

        async ReactorTask<TableRef?> SaveTableAsync(long first, long end)
        {
            ZoneTable table = new();
            // An unchanged table is shared with the previous backup, unless that lies in another folder.
            bool canShare = previous is { Copies: null } && previous.Image.SizeBytes == record.SizeBytes;
            for (long zone = first; zone < end; zone++)
            {
                meter.Advance(0); // throws if the job was stopped
                if (zone < resumedZones)
                {
                    if (await resumed!.StackAsync(zone) is { } saved) { table.Zones.Add(saved); }
                    canShare = false;
                    continue;
                }
                (ZoneStack? stack, bool isSame) =
                    await stacks.SaveAsync(new ImageZone(_repo.Options, zone, record.SizeBytes));
                if (stack is not null) { table.Zones.Add(stack); }
                if (isSame) { continue; }
                canShare = false;
                await CheckpointIfDueAsync(table, zone + 1);
            }
            return canShare ? previous!.Image.TableOf(first) : await WriteAsync(table);
        }
    }

    /// <summary>Writes the manifest, once all that it names is stored.</summary>
    public async ReactorTask<RepoFileName> FinishAsync()
    {
        await _layers.FlushAsync();
        return await files.WriteAsync(RepoFileKind.Manifest, manifest);
    }

    /// <summary>Returns the number of an image's zones that the checkpoint has. Only its last image is incomplete.
    /// </summary>
    private long CountResumed(SavedImage? resumed, long zones)
    {
        if (resumed is null) { return 0; }
        return resumed.Record == _resumed!.Images[^1] ? _resumed.Checkpoint.NextZone : zones;
    }

    /// <returns>Null if all zones of the table hold zeros.</returns>
    private async ReactorTask<TableRef?> WriteAsync(ZoneTable table)
    {
        if (table.Zones.Count == 0) { return null; }
        RepoFileName file = await files.WriteAsync(RepoFileKind.Table, table);
        return new TableRef
        {
            Number = table.Zones[0].Zone / (uint)_repo.Options.ZonesPerTable,
            File = file.ToRef(),
            DataBytes = table.Zones.Sum(stack => stack.LiveBytes),
            OldestMs = table.Zones.SelectMany(stack => stack.Layers).Min(layer => layer.WrittenMs),
        };
    }

    private async ReactorTask CheckpointIfDueAsync(ZoneTable partial, long nextZone)
    {
        if (_repo.Reactor.NowNanos - _savedNanos < checkpointNanos) { return; }
        await _layers.FlushAsync();
        BackupManifest saved = new(manifest)
        {
            Checkpoint = new(identity) { NextZone = nextZone, DoneBytes = meter.DoneBytes },
        };
        if (await WriteAsync(partial) is { } table) { saved.Images[^1].Tables.Add(table); }
        saved.Checkpoint.UploadedBytes = UploadedBytes;
        await files.WriteAsync(RepoFileKind.Checkpoint, saved);
        _savedNanos = _repo.Reactor.NowNanos;
    }
}
