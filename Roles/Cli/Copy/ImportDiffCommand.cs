using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using System.Linq;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Cli.Copy.Formats;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy;

/// <summary><c>fastblock image import-diff</c>. The source in its mark begins with the id of the base snapshot, so that
/// an unfinished image takes only diffs from that base. The chain in a folder counts as one diff of a whole
/// disk.</summary>
/// <param name="name">Names the file or the folder.</param>
internal sealed class ImportDiffCommand(CopyRun run, SourceFile source, IDiffReader diff, string name, ImageSpec spec,
    string? from, string? to)
{
    /// <summary>Number of records that the estimate of the room reads at a time.</summary>
    private const int RecordsAtOnce = 4096;

    public static readonly Option<string?> To = new("--to")
    {
        Description = "The snapshot at which the chain ends. A folder needs it.",
        HelpName = "SNAP",
    };

    private SnapshotStatus? _base;

    private DiffChain? Chain => diff as DiffChain;

    /// <summary>True while a pipe may still bring a seal.</summary>
    private bool AwaitsSeal => diff is DiffReader { File.IsPipe: true, Seal: null };

    private int SectorBytes => diff.Seal?.SectorBytes ?? Units.SectorBytes;
    private string Prefix => $"{_base?.Record.Id ?? 0} ";
    private string Rollback => $"'fastblock snap rollback {spec}@{from}'";

    public static Command Create()
    {
        Argument<string> file = FileOrFolder(), image = CopyOptions.Named(
            "POOL/IMAGE", "The image. A diff that begins at no snapshot makes it, unless it exists without data.");
        ManualCommand import = new("import-diff",
            "Apply a diff of fastblock or rbd, or restore and verify a folder of them. Take the snapshot at the end.",
            "fastblock image import-diff full.diff vol/restored",
            "fastblock image import-diff tuesday.diff vol/restored",
            "fastblock image import-diff /backup/vm1 vol/restored --to tuesday");
        return import.With([file, image], To, CopyOptions.TrustBase, CopyOptions.Encrypt, CopyOptions.Plain,
            CopyOptions.DataKeyFile, CopyOptions.WithoutRoom, CommonOptions.ImageKey, SpreadOption.Option,
            CopyOptions.Rate, CopyOptions.NoProgress).Does(parsed =>
        {
            ImageSpec spec = ImageSpec.Parse(parsed.GetRequiredValue(image));
            CopyOptions.RefuseBoth(parsed, CopyOptions.Plain, CopyOptions.DataKeyFile);
            string path = parsed.GetRequiredValue(file);
            if (IsFolder(parsed, path))
            {
                using DiffFolder folder = new(path);
                DiffChain chain = folder.FindNamedChain(parsed.GetValue(To), parsed.GetValue(CopyOptions.TrustBase));
                return Run(parsed, chain.Newest, chain, path, spec);
            }
            using InputFile input = SourceFile.Open(parsed, path);
            return Run(parsed, input, new DiffReader(input), input.Name, spec);
        });
    }

    public static Argument<string> FileOrFolder() =>
        CopyOptions.Named("FILE", "A diff, - for stdin, or a folder whose files *.diff are a chain.");

    public static bool IsFolder(ParseResult parsed, string path)
    {
        bool isFolder = path != "-" && Directory.Exists(path);
        return isFolder || parsed.GetValue(To) is null ? isFolder
            : throw new OperatorException(ExitCode.Usage, $"--to needs a folder of diffs, and '{path}' is none");
    }

    /// <summary>Returns the name that a diff's snapshot has here, or null. Ceph allows more characters.</summary>
    internal static string? LocalName(string name)
    {
        if (name.Length == 0) { return null; }
        if (Names.IsValidSnapshot(name)) { return name; }
        string sum = $"-{Crc32C.Compute(Encoding.UTF8.GetBytes(name)):x8}"; // keeps similar names apart
        string readable = string.Concat(name.Select(c => Names.IsValidSnapshot($"a{c}") ? c : '_')
            .SkipWhile(c => !char.IsAsciiLetterOrDigit(c)).Take(ClusterLimits.MaxNameChars - sum.Length));
        return (readable + sum).TrimStart('-');
    }

    private static ExitCode Run(ParseResult parsed, InputFile input, IDiffReader diff, string name, ImageSpec spec) =>
        CopyRun.Run(parsed, async run =>
    {
        string? from = LocalName(diff.Header.From), to = LocalName(diff.Header.To);
        using SourceFile source = await run.BlockAsync(() => new SourceFile(run, input, diff));
        return await new ImportDiffCommand(run, source, diff, name, spec, from, to).RunAsync();
    });

    private async ReactorTask<ExitCode> RunAsync()
    {
        RequireKey();
        await SectorOption.CheckAsync(run.Step(), SectorBytes);
        (TargetImage target, UnfinishedRecord mark, bool isNew) = await OpenAsync();
        if (target.Mark is { } left
            && (left.Kind != UnfinishedKind.Diff || !left.Source.StartsWith(Prefix, StringComparison.Ordinal)))
        {
            throw new OperatorException(ExitCode.WrongState, $"image '{spec}' was left unfinished by another command, "
                + "or by a diff from another snapshot: repeat that first");
        }
        long done = source.SizeBytes, bytes = 0;
        if (!await HasEndAsync(target))
        {
            if (to is not null) { await target.TakeSnapshotAsync(to, checkOnly: true); }
            bool isJudged = !AwaitsSeal;
            await BeginAsync(target, mark, isNew);
            done = target.Mark!.DoneBytes;
            await source.ResumeAsync(done);
            bytes = await run.CopyAsync(source, batch => target.Image.Port.WriteAsync(batch, isEmpty: false),
                target.SaveAsync);
            if (!isJudged) { await JudgeLateAsync(target); }
            // A diff that tells no sectors leaves those that the operator has given to the image.
            await target.SetSectorsAsync(Math.Max(SectorBytes, target.SectorBytes));
            if (Chain is not null) { await VerifyWrittenAsync(target); }
            if (to is not null) { await new DiffOrigins(run).TakeAsync(target, to, diff.Seal?.To ?? default); }
        }
        if (target.Mark is not null) { await target.MarkAsync(null); }
        else { done = 0; } // only verified
        if (Chain is { Unchecked: > 0 })
        {
            Console.Error.WriteLine($"fastblock: diffs without a checksum in {name}: {Chain.Unchecked} of "
                + $"{Chain.Count}; damage to their data would pass unnoticed");
        }
        return new CopyResult(name, $"{spec with { Snapshot = to }}", source.SizeBytes, bytes, done)
            .Print(run.Json, Chain is null ? "imported as" : "restored and verified as");
    }

    private void RequireKey()
    {
        if (diff.Seal is not { } seal || seal.KeyCheck == source.KeyCheck) { return; }
        throw new OperatorException(ExitCode.Usage, seal.KeyCheck == 0 ? $"{name} is plain text: leave --data-key out"
            : $"{name} is ciphertext{(source.KeyCheck == 0 ? "" : " of another key")}: give --data-key with the file "
                + "that 'fastblock image key export' wrote for its image");
    }

    private async ReactorTask<OperatorException?> JudgeBaseAsync(TargetImage target)
    {
        if (_base is null) { return null; }
        if (SectorBytes > target.SectorBytes)
        {
            return new OperatorException(ExitCode.WrongState, $"{name} is of a disk with sectors of {SectorBytes} "
                + $"bytes, and those of image '{spec}' have {target.SectorBytes}: import a full diff into a new image");
        }
        return await new DiffOrigins(run).JudgeAsync(target, _base, name, diff.Seal?.From ?? default);
    }

    /// <summary>A pipe shows its seal after its data. A diff for another base, or for an unproven one, is undone
    /// then.</summary>
    private async ReactorTask JudgeLateAsync(TargetImage target)
    {
        RequireKey();
        if (await JudgeBaseAsync(target) is not { } wrong) { return; }
        await ForgetProgressAsync(target);
        _ = await target.RestoreAsync(_base!);
        await target.MarkAsync(null);
        run.Aftermath = "";
        throw wrong;
    }

    private ReactorTask ForgetProgressAsync(TargetImage target) =>
        target.MarkAsync(TargetImage.MarkOf(UnfinishedKind.Diff, version: null, Prefix));

    private async ReactorTask VerifyWrittenAsync(TargetImage target)
    {
        OperatorException differs = new(ExitCode.Failed,
            $"the data that was read back differs from {name}: check the disk of that folder, and 'fastblock health'");
        await target.SaveAsync(source.SizeBytes);
        try { await VerifyAsync(target.Image, differs); }
        catch (OperatorException error) when (error == differs)
        {
            await ForgetProgressAsync(target);
            throw;
        }
    }

    private async ReactorTask VerifyAsync(CopyImage image, OperatorException differs)
    {
        if (image.SizeBytes != source.SizeBytes) { throw differs; }
        await run.BlockAsync(() => Chain!.Rewind(0));
        await new ReadBack(image, differs).RequireAsync(run, source);
    }

    private async ReactorTask<(TargetImage Target, UnfinishedRecord Mark, bool IsNew)> OpenAsync()
    {
        bool makes = !(await run.Step().MapOfAsync(spec)).TryGetImage(spec.Pool, spec.Image, out _);
        if (makes && from is not null) // no similar name is offered: the diff might fit that image, and ruin it
        {
            throw new OperatorException(ExitCode.NotFound, $"there is no image '{spec}', and {name} begins at "
                + $"snapshot '{from}': import the earlier diffs first{run.Step().Mon.Unseen($"--manage {spec}")}")
            { Reason = run.Step().Mon.CodeOfMissing(spec.Pool) };
        }
        ImageInfo? info = makes ? null : await run.FindAsync(spec, "--manage");
        bool encrypts = run.Parsed.GetValue(CopyOptions.Encrypt);
        if (encrypts && info is { Encryption: null })
        {
            throw new OperatorException(ExitCode.Usage, $"--encrypt: image '{spec}' exists, and is not encrypted");
        }
        if ((encrypts || info?.Encryption is not null) && !run.Parsed.GetValue(CopyOptions.Plain)
            && run.Parsed.GetValue(CopyOptions.DataKeyFile) is null)
        {
            throw new OperatorException(ExitCode.Usage, "for an encrypted image, give --plain if the diff is plain "
                + "text, or --data-key if it was exported with --ciphertext");
        }
        if (from is not null)
        {
            _base = await run.TryFindAsync(info!.Id, from) ?? throw new OperatorException(ExitCode.WrongState,
                $"{name} begins at snapshot '{from}', which image '{spec}' does not have: import the earlier "
                    + "diffs first. If the source has renamed that snapshot, do the same here");
        }
        UnfinishedRecord mark = TargetImage.MarkOf(UnfinishedKind.Diff,
            Chain is null ? source.Version : $"{source.Version} {Chain.Version}", Prefix);
        if (info is not null) { return (await TargetImage.OwnAsync(run, spec, info.Id, run.Keys), mark, false); }
        if (run.CountsRoom) { await RequireRoomAsync(run.EstimateNew(spec.Pool), 0, source.SizeBytes); }
        return (await NewImage.MakeAsync(run, spec, source.SizeBytes, mark, run.Keys), mark, true);
    }

    /// <param name="done">Offset up to which an earlier run has come.</param>
    private async ReactorTask RequireRoomAsync(RoomEstimate estimate, long done, long growthBytes)
    {
        using IEnumerator<CopyExtent[]> pages = diff.ListExtents(done).Chunk(RecordsAtOnce).GetEnumerator();
        while (await run.BlockAsync(pages.MoveNext))
        {
            foreach (CopyExtent extent in pages.Current) { await estimate.AddAsync(extent); }
        }
        await run.RoomOf(spec.Pool, $"nothing was imported into '{spec}'").RequireAsync(estimate.Bytes, growthBytes);
    }

    /// <summary>Refuses a diff whose last snapshot exists, unless a run was killed right after taking it. A chain
    /// is verified instead.</summary>
    private async ReactorTask<bool> HasEndAsync(TargetImage target)
    {
        if (to is null || await run.TryFindAsync(target.Id, to) is not { } end) { return false; }
        OperatorException other = new(ExitCode.WrongState, $"{name} ends at snapshot '{to}', and image '{spec}' has "
            + "another snapshot of that name: rename or remove that one, or name a new image");
        if (DiffOrigins.ImportedAs(end).Contradicts(diff.Seal?.To ?? default)) { throw other; }
        if (Chain is not null)
        {
            CopyImage snapshot = await target.OpenAsync(end);
            await VerifyAsync(snapshot, other);
            await snapshot.CloseAsync();
            await target.RequireSameAsync(end, new OperatorException(ExitCode.WrongState, $"image '{spec}' differs "
                + $"from snapshot '{to}' in {name}: name a new image, or run 'fastblock snap rollback {spec}@{to}'"));
            return true;
        }
        OperatorException exists = new(ExitCode.Exists,
            $"{name} ends at snapshot '{to}', which image '{spec}' has already");
        if (target.Mark is null || end.UnsafeBase) { throw exists; }
        await target.RequireSameAsync(end, exists);
        return true;
    }

    private async ReactorTask BeginAsync(TargetImage target, UnfinishedRecord mark, bool isNew)
    {
        if (_base is { UnsafeBase: true })
        {
            throw new OperatorException(ExitCode.WrongState,
                $"a recovery may have changed '{spec}@{from}': import a full backup into a new image");
        }
        if (target.Image.Client.Info.AncestorsOf(0) is [{ } parent, ..] && source.SizeBytes < parent.SizeBytes)
        {
            throw new OperatorException(ExitCode.WrongState, $"{name} would make the clone '{spec}' smaller "
                + $"than its parent: first 'fastblock image flatten {spec}'");
        }
        if (!AwaitsSeal && await JudgeBaseAsync(target) is { } wrong) { throw wrong; }
        if (target.Mark is null)
        {
            await target.RequireSameAsync(_base, new OperatorException(ExitCode.WrongState, _base is null
                ? $"{name} holds a whole disk, and image '{spec}' has data: name a new image"
                : $"image '{spec}' has changed since snapshot '{from}', at which {name} begins: {Rollback} "
                    + "gives the changes up"));
        }
        if (run.CountsRoom && !isNew)
        {
            await RequireRoomAsync(await target.EstimateAsync(getsSnapshot: false),
                target.Has(mark) ? target.Mark!.DoneBytes : 0, source.SizeBytes - target.Image.SizeBytes);
        }
        if (target.Mark is null) { await TargetImage.BeginAllAsync([target], mark, [source.SizeBytes]); }
        run.Aftermath = _base is null ? NewImage.AftermathOf(spec)
            : $"image '{spec}' is unfinished: remove the cause and repeat the command, or run {Rollback}";
        if (!target.Has(mark)) { await target.StartOverAsync(mark, _base, Prefix); }
        await target.ResizeAsync(source.SizeBytes);
    }
}
