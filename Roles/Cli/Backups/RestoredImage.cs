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

    public SavedImage Saved => saved;

    public ImageSpec Spec => spec;

    public ulong Id => _target!.Id.Value;

    /// <summary>The image that had the name when the command began.</summary>
    public ImageInfo? Left { get; } =
        run.Step().Mon.Map.TryGetImage(spec.Pool, spec.Image, out ImageInfo? old) ? old : null;

    public bool IsOfSameBackup => Left?.Unfinished?.Source.Split('#')[0] == _mark.Source;

    /// <summary>True if an earlier restore of the same image has left <see cref="Left"/> unfinished.</summary>
    public bool IsLeftOwn => Left is not null && IsOwn(Left.Unfinished);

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

    /// <summary>Makes the image, unfinished, and leaves it to a later instance.</summary>
    public async ReactorTask CreateAsync() => _ = await MakeAsync((await KeysAsync(wantsOld: true))?.First);

    public ReactorTask CloseAsync() => _target is null ? ReactorTask.Completed : run.CloseAsync(_target.Image);

    /// <summary>Makes the image unless it exists, and gives it the size and the key slots.</summary>
    public async ReactorTask PrepareAsync(bool wantsOldKeys)
    {
        RestoredKeys? keys = await KeysAsync(wantsOldKeys);
        if (_target is null) { await OwnAsync(await MakeAsync(keys?.First)); }
        else if (!IsOfSameBackup) { await ReplaceLabelsAsync(); }
        await _target!.MarkAsync(_mark);
        await _target.ResizeAsync(saved.SizeBytes);
        if (keys is null) { return; }
        await keys.StoreAsync(Id);
        if (TellsOfKeys || saved.Record.Keys.Count == 0) { keys.Tell(); }
    }

    public async ReactorTask FillAsync(WorkMeter meter, bool skipsDamage)
    {
        BackupApplier applier = new(saved, _target!.Image.Port, meter)
        {
            OnDamage = skipsDamage ? (offset, bytes, _) => NoteLoss(offset, offset + bytes) : null,
        };
        try { await applier.RunAsync(); }
        catch (DamageException damage)
        {
            throw new OperatorException(damage.Code, $"backup '{Source}' is damaged: {damage.Message}; choose another "
                + "backup, or give --skip-damaged to get zeros for the lost data");
        }
        _downloadedBytes = applier.DownloadedBytes;
    }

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

    /// <returns>Null if the image is not encrypted.</returns>
    private async ReactorTask<RestoredKeys?> KeysAsync(bool wantsOld) => saved.Record.Cipher == 0 ? null
        : new(run, spec, wantsOld ? saved.Record : (await backup.WithLaterKeysAsync(saved.Record))[0], wantsOld);

    private async ReactorTask<ImageId> MakeAsync(ImageKeySlot? key)
    {
        ImageCreateRequest create = new()
        {
            Pool = spec.Pool,
            Name = spec.Image,
            SizeBytes = saved.SizeBytes,
            SectorBytes = saved.Record.SectorBytes,
            Cipher = saved.Record.Cipher,
            KeyCheck = saved.Record.KeyCheck,
            Key = key,
            Writers = saved.Record.MaxWriters,
            Unfinished = _mark,
            Labels = { Labels },
            Spread = Spread,
        };
        await SpreadOption.CheckAsync(run.Step(), create.Spread);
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
        _target = await TargetImage.OwnAsync(run, spec, id, keys: null);
        RequireOwn(_target.Mark); // another run may just have finished
    }

    private bool IsOwn(UnfinishedRecord? mark) =>
        mark?.Kind is UnfinishedKind.Restore && mark.Source.Split(' ')[0] == _mark.Source.Split(' ')[0]
        && (Left is null || (Left.Encryption?.Check ?? 0) == saved.Record.KeyCheck);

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
