using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Backups;

/// <summary>One image of a restore. Its mark is "MEMBER SERIES BACKUP". A later run compares all data, so it needs no
/// offset, and may bring another backup of the same member.</summary>
internal sealed class RestoredImage(CopyRun run, ChosenBackup backup, SavedImage saved, ImageSpec spec)
{
    /// <summary>Most lost ranges that are named. The last one grows to cover the rest.</summary>
    private const int MaxRanges = 1000;

    private readonly UnfinishedRecord _mark = TargetImage.MarkOf(UnfinishedKind.Restore,
        $"{saved.Record.Member:x16} {backup.Head.Folder.IdText} {backup.Entry.Name}");

    private readonly List<(long Offset, long End)> _lost = [];
    private TargetImage? _target;
    private long _downloadedBytes;

    /// <summary>The last stage of an encrypted clone that this run has owned; null = none.</summary>
    private ImageId? _ancestor;

    public SavedImage Saved => saved;

    public ImageSpec Spec => spec;

    public ulong Id => _target!.Id.Value;

    /// <summary>The image that had the name when the command began.</summary>
    public ImageInfo? Left { get; } =
        run.Step().Mon.Map.TryGetImage(spec.Pool, spec.Image, out ImageInfo? old) ? old : null;

    public bool IsOfSameBackup => Left?.Unfinished?.Source.Split('#')[0] == _mark.Source;

    /// <summary>True if an earlier restore of the same image has left <see cref="Left"/> unfinished.</summary>
    public bool IsLeftOwn => Left is not null && IsOwn(Left.Unfinished);

    /// <summary>The one of <see cref="CloneStages"/> at which the restore begins.</summary>
    public int Stage => CloneStages.StageOf(saved.Record, Left);

    /// <summary>True if it takes the place of a lost image, and so gets the labels of drivers, too.</summary>
    public bool IsOriginal { get; init; }

    /// <summary>As in <see cref="ImageCreateRequest.Spread"/>.</summary>
    public uint Spread { get; init; } = SpreadOption.Of(run.Parsed);

    public bool TellsOfKeys { get; init; } = true;

    public long LostBytes { get; private set; }

    public string Text => $"'{Source}' restored as '{spec}': size {SizeText.Format(saved.SizeBytes)}, "
        + $"{SizeText.Format(_downloadedBytes)} downloaded"
        + string.Concat(_lost.Select(one => $"\n  lost: {one.End - one.Offset} bytes at byte {one.Offset}"));

    private string Origin => $"{saved.Record.Pool}/{saved.Record.Name}";

    private string Source => $"{Origin}@{backup.Entry.Name}";

    /// <summary>With its own labels, a driver would take the copy for its volume.</summary>
    private Dictionary<string, string> Labels =>
        new(saved.Record.Labels.Where(label =>
            IsOriginal || label.Key.Split('.') is not ["csi" or "cinder" or "pve", _, ..]));

    /// <summary>Owns the image that an earlier run has left, and refuses any other.</summary>
    /// <returns>The room that the restore still needs.</returns>
    public async ReactorTask<long> ResumeAsync()
    {
        _ = ImageShowCommands.FindPool(run.Step(), run.Step().Mon.Map, spec.Pool, "--manage");
        if (Left is null) { return saved.DataBytes; }
        await OwnLeftAsync();
        return Math.Max(0, saved.DataBytes - await new ImageSource(_target!.Image.Port, changes: null).CountAsync());
    }

    public ReactorTask OwnLeftAsync()
    {
        RequireOwn(Left?.Unfinished);
        return OwnAsync(Left!.Id);
    }

    /// <summary>Makes the image, unfinished, unless it exists, and leaves it to a later instance. Its id stays from
    /// then on.</summary>
    public async ReactorTask CreateAsync()
    {
        if (Left is not null && !IsLeftOwn) { return; }
        try { _ = await MakeWithAncestorsAsync(saved.Record); }
        catch (OperatorException error) when (error.Code is not (ExitCode.Timeout or ExitCode.NoConnection))
        {
            // The settings of the clone must not go to its ancestor.
            await CloseAsync();
            if (_ancestor is { } id)
            {
                _ = await run.Images.RemoveAsync(new() { Pool = spec.Pool, Name = spec.Image, Id = id.Value });
            }
            throw;
        }
    }

    public ReactorTask CloseAsync() => _target is null ? ReactorTask.Completed : run.CloseAsync(_target.Image);

    /// <summary>Makes the image unless it exists, and gives it the size and the key slots.</summary>
    public async ReactorTask PrepareAsync(bool wantsOldKeys)
    {
        bool hasLaterKeys = saved.Record.Cipher != 0 && !wantsOldKeys;
        ManifestImage withKeys = hasLaterKeys ? (await backup.WithLaterKeysAsync(saved.Record))[0] : saved.Record;
        ImageId id = await MakeWithAncestorsAsync(withKeys);
        if (_target is null) { await OwnAsync(id); }
        else if (!IsOfSameBackup) { await ReplaceLabelsAsync(); }
        await _target!.MarkAsync(_mark);
        await _target.ResizeAsync(saved.SizeBytes);
        if (saved.Record.Cipher == 0) { return; }
        RestoredKeys keys = new(run, spec, withKeys, wantsOldKeys);
        await keys.StoreAsync(Id);
        if (TellsOfKeys || saved.Record.Keys.Count == 0) { keys.Tell(); }
    }

    public ReactorTask FillAsync(WorkMeter meter) => FillAsync(meter, stage: 0);

    public ReactorTask FinishAsync() => _target!.MarkAsync(null);

    public void WriteJson(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteString("source", Source);
        json.WriteString("image", $"{spec}");
        json.WriteNumber("size_bytes", saved.SizeBytes);
        json.WriteBoolean("encrypted", saved.Record.Cipher != 0);
        json.WriteNumber("downloaded_bytes", _downloadedBytes);
        json.WriteStartArray("lost");
        foreach ((long offset, long end) in _lost)
        {
            json.WriteStartObject();
            json.WriteNumber("offset_bytes", offset);
            json.WriteNumber("length_bytes", end - offset);
            json.WriteEndObject();
        }
        json.WriteEndArray();
        json.WriteEndObject();
    }

    /// <summary>Makes the image, or goes on with the stages of an encrypted clone.</summary>
    /// <param name="withKeys">The backup whose key slots it gets.</param>
    private async ReactorTask<ImageId> MakeWithAncestorsAsync(ManifestImage withKeys)
    {
        int stage = Stage;
        ImageId id = Left?.Id ?? await MakeAsync(stage, withKeys, parent: null);
        if (stage > 0) { Notice.Tell($"'{spec}' is an encrypted clone, and first gets the data that it inherits"); }
        for (; stage > 0; stage--)
        {
            if (_target is null) { await OwnAsync(id); }
            _ancestor = id;
            await FillAsync(new WorkMeter(run.Reactor) { BytesPerSecond = CopyOptions.RateOf(run.Parsed) }, stage);
            await run.RequireNoRecoveryAsync();
            await CloseAsync();
            _target = null;
            id = await MakeAsync(stage - 1, withKeys, CloneStages.AsParent(saved.Record, stage, id.Value));
        }
        return id;
    }

    private async ReactorTask FillAsync(WorkMeter meter, int stage)
    {
        SavedImage source = new(saved.Repo, saved.Folder, CloneStages.RecordOf(saved.Record, stage));
        BackupApplier applier = new(source, _target!.Image.Port, meter)
        {
            Origin = stage,
            OnDamage = run.Parsed.GetValue(RestoreCommand.SkipDamaged) ? OnDamage : null,
        };
        try { await applier.RunAsync(); }
        catch (DamageException damage)
        {
            Notice.Tell(await DamageReport.SendAsync(run.Step(), saved.Folder));
            throw new OperatorException(damage.Code, $"backup '{Source}' is damaged: {damage.Message}; choose another "
                + "backup, or give --skip-damaged to get zeros for the lost data");
        }
        _downloadedBytes += applier.DownloadedBytes;
        if (LostBytes > 0) { Notice.Tell(await DamageReport.SendAsync(run.Step(), saved.Folder)); }

        // The last stage meets the losses of the others again.
        void OnDamage(long offset, long bytes, DamageException damage)
        {
            if (stage == 0) { NoteLoss(offset, offset + bytes); }
        }
    }

    private async ReactorTask<ImageId> MakeAsync(int stage, ManifestImage withKeys, AncestorRecord? parent)
    {
        ManifestImage record = CloneStages.RecordOf(saved.Record, stage);
        ImageKeySlot key = (stage == 0 ? withKeys : record).Keys.FirstOrDefault(CloneStages.VoidSlot);
        ImageCreateRequest create = new()
        {
            Pool = spec.Pool,
            Name = spec.Image,
            SizeBytes = record.SizeBytes,
            SectorBytes = record.SectorBytes,
            Cipher = record.Cipher,
            KeyCheck = record.KeyCheck,
            Key = record.Cipher == 0 ? null : key,
            Writers = record.MaxWriters,
            Parent = parent,
            ReplacesParent = parent is not null,
            Unfinished = _mark,
            Labels = { Labels },
            Spread = Spread,
        };
        await SectorOption.CheckAsync(run.Step(), SectorSize.FromField(create.SectorBytes));
        ControlReply reply = await run.Images.CreateAsync(create);
        NewImageKey.Require(reply, $"image '{spec}' was not made", $"it is unknown whether image '{spec}' was made");
        return new ImageId(reply.ImageCreateResult.Id);
    }

    private async ReactorTask ReplaceLabelsAsync()
    {
        string refused = $"the labels of '{spec}' were not set";
        ControlReply old = MonCalls.Accepted(await run.Images.LabelsAsync([Id]), refused);
        LabelChangeRequest change = new() { Image = Id, Set = { Labels } };
        change.Remove.AddRange(old.LabelGetResult.Records.SelectMany(one => one.Labels.Keys).Except(change.Set.Keys));
        _ = MonCalls.Accepted(await run.Images.ChangeLabelsAsync(change), refused);
    }

    private async ReactorTask OwnAsync(ImageId id)
    {
        _target = await TargetImage.OfAsync(run, await run.OwnStoredAsync(spec, id), keys: null);
        RequireOwn(_target.Mark); // another run may just have finished
    }

    private bool IsOwn(UnfinishedRecord? mark) =>
        mark?.Kind is UnfinishedKind.Restore && mark.Source.Split(' ')[0] == _mark.Source.Split(' ')[0]
        && (Left is null || (Left.Encryption?.Check ?? 0) == saved.Record.KeyCheck || Stage > 0);

    private void RequireOwn(UnfinishedRecord? mark)
    {
        if (IsOwn(mark)) { return; }
        throw new OperatorException(ExitCode.Exists,
            $"there is an image '{spec}' already, and a restore overwrites none: choose another name");
    }

    private void NoteLoss(long offset, long end)
    {
        LostBytes += end - offset;
        if (_lost is [.., (long first, long last)] && (last == offset || _lost.Count == MaxRanges))
        {
            _lost[^1] = (Math.Min(first, offset), Math.Max(last, end));
        }
        else { _lost.Add((offset, end)); }
    }
}
