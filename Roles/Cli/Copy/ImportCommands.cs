using System;
using System.CommandLine;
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

/// <summary><c>fastblock image import</c> and <c>image cp</c>: the commands that fill a new image.</summary>
internal static class ImportCommands
{
    private static readonly Option<string?> Format = new Option<string?>("--format")
    {
        Description = "raw, qcow2, vmdk, ova, vhd, vhdx or vdi; for a packed raw disk raw.gz, raw.xz, raw.zst or "
            + "raw.bz2. Without it: by the end of the name, else raw.",
        HelpName = "FORMAT",
    }.AcceptOnlyFromAmong(DiskKind.Choices);

    public static Command CreateImport()
    {
        Argument<string> file = CopyOptions.Named("FILE", "A file, a block device, or - for stdin."), image = Target();
        Option<string?> size = new("--size")
        {
            Description = "Size that the disk must have. It shows that a raw stream was cut off, and admits a raw "
                + "disk that only looks truncated.",
            HelpName = "SIZE",
        };
        ManualCommand import = new("import", "Make an image from a disk: raw, qcow2, VMDK, OVA, VHD, VHDX or VDI.",
            "fastblock image import debian.qcow2 vol/vm1", "fastblock image import /dev/vg0/vm2 vol/vm2 --format raw",
            "fastblock image import fedora.raw.xz vol/vm3");
        return import.With([file, image], Format, size, SectorOption.Option, CopyOptions.Encrypt,
            CommonOptions.ImageKey, CopyOptions.DataKeyFile, SpreadOption.Option, CopyOptions.Rate,
            CopyOptions.NoProgress).Does(parsed =>
        {
            ImageSpec spec = ImageSpec.Parse(parsed.GetRequiredValue(image));
            long sizeBytes = parsed.GetValue(size) is { } text ? ImageCommand.ParseImageSize(text) : 0;
            using InputFile input = SourceFile.Open(parsed, parsed.GetRequiredValue(file));
            QemuLocks.KeepWritersOut(input);
            DeviceClaim.KeepMountsOut(input);
            if (CommonOptions.TimeoutOf(parsed) > input.Patience) { input.Patience = CommonOptions.TimeoutOf(parsed); }
            return CopyRun.Run(parsed, run => ImportAsync(run, input, spec, sizeBytes));
        });
    }

    public static Command CreateCopy()
    {
        Argument<string> source = CopyOptions.Source(), image = Target();
        ManualCommand copy = new("cp", "Copy a snapshot or an image into a new image, in any pool.",
            "fastblock image cp vol/vm1@monday fast/vm1-test");
        copy.Aliases.Add("copy");
        return copy.With([source, image], CopyOptions.Encrypt, CopyOptions.Plain, CopyOptions.WithoutRoom,
            CommonOptions.ImageKey, SpreadOption.Option, SectorOption.Option, CopyOptions.Rate,
            CopyOptions.NoProgress).Does(parsed =>
        {
            ImageSpec from = ImageSpec.ParseImageOrSnapshot(parsed.GetRequiredValue(source)),
                to = ImageSpec.Parse(parsed.GetRequiredValue(image));
            CopyOptions.RefuseBoth(parsed, CopyOptions.Encrypt, CopyOptions.Plain);
            return CopyRun.Run(parsed, run => CopyAsync(run, from, to));
        });
    }

    private static Argument<string> Target() => CopyOptions.Named("POOL/IMAGE", "The new image.");

    private static async ReactorTask<ExitCode> ImportAsync(CopyRun run, InputFile file, ImageSpec spec, long sizeBytes)
    {
        _ = await NewImage.FindUnfinishedAsync(run, spec, UnfinishedKind.Import); // before a pipe is used up
        string? format = run.Parsed.GetValue(Format);
        if (format == DiskFormats.Raw && DiskKind.OfName(file.Name).IsPacked)
        {
            Console.Error.WriteLine($"fastblock: --format raw takes the bytes of {file.Name} as they are: without it, "
                + "the file is unpacked");
        }
        IDiskReader reader = await run.BlockAsync(() => DiskFormats.Open(file, format, sizeBytes));
        int sectorBytes = SectorOption.Of(run.Parsed) ?? await run.BlockAsync(() => DiskSectors.Of(file, reader));
        if (reader is RawReader raw) { raw.SectorBytes = sectorBytes; }
        using SourceFile source = await run.BlockAsync(
            () => new SourceFile(run, file, reader, DiskKind.Of(file.Name, format).Format ?? DiskFormats.Raw));
        bool isSizeOpen = sizeBytes == 0 && reader is RawReader { IsStream: true };
        await RequireSectorsAsync(run, sectorBytes, isSizeOpen ? 0 : source.SizeBytes);
        TargetImage target = await NewImage.MakeOrResumeAsync(run, spec, source.SizeBytes,
            TargetImage.MarkOf(UnfinishedKind.Import, source.Version), run.Keys);
        long from = target.Mark!.DoneBytes;
        await source.ResumeAsync(from);
        await WarnOfRoomAsync(run, source, spec);
        long bytes = await run.CopyAsync(source, async batch =>
        {
            if (source.SizeBytes > target.Image.SizeBytes) { await GrowAsync(target, source.SizeBytes); }
            await target.Image.Port.WriteAsync(batch, isEmpty: true);
        }, target.SaveAsync);
        await target.ResizeAsync(source.SizeBytes);
        await target.SetSectorsAsync(sectorBytes);
        await target.MarkAsync(null);
        CopyResult result = new(file.Name, $"{spec}", source.SizeBytes, bytes, from) { SectorBytes = sectorBytes };
        return result.Print(run.Json, "imported as");
    }

    /// <summary>Refuses, before the work, sectors that the image could not get at its end.</summary>
    /// <param name="sizeBytes">0 = unknown.</param>
    private static ReactorTask RequireSectorsAsync(CopyRun run, int sectorBytes, long sizeBytes) =>
        sizeBytes % sectorBytes == 0 ? SectorOption.CheckAsync(run.Step(), sectorBytes)
            : throw new OperatorException(ExitCode.Failed, $"the disk has {sizeBytes} bytes, and so ends within a "
                + $"sector of {sectorBytes} bytes: check that it is complete, or give --sector-size 512");

    /// <summary>A stream tells its size only at its end. Its image grows ahead, as far as a quota allows.</summary>
    private static async ReactorTask GrowAsync(TargetImage target, long neededBytes)
    {
        long spareMib = Math.Min(neededBytes, Units.GiB) / Units.MiB;
        while (target.Image.SizeBytes < neededBytes)
        {
            long bytes = Math.Min(neededBytes + (spareMib * Units.MiB), ClusterLimits.MaxImageBytes);
            try { await target.ResizeAsync(bytes); }
            catch (OperatorException error) when (error.Reason == ErrorCode.QuotaExceeded && spareMib > 0)
            {
                spareMib /= 2;
            }
        }
    }

    private static async ReactorTask<ExitCode> CopyAsync(CopyRun run, ImageSpec from, ImageSpec to)
    {
        ImageInfo info = await run.FindAsync(from);
        bool decrypts = info.Encryption is not null, encrypts = run.Parsed.GetValue(CopyOptions.Encrypt);
        if (decrypts && !encrypts && !run.Parsed.GetValue(CopyOptions.Plain))
        {
            throw new OperatorException(ExitCode.Usage,
                $"image '{from.Live}' is encrypted: give --encrypt for an encrypted copy, or --plain");
        }
        // If only one side is encrypted, --image-key is meant for that side.
        SourceImage source = await SourceImage.OpenAsync(run, from, info, encrypts && !decrypts ? null : run.Keys);
        await source.RequireStillAsync();
        int sectorBytes = SectorOption.Of(run.Parsed) ?? info.SectorBytes;
        await RequireSectorsAsync(run, sectorBytes, source.SizeBytes);
        UnfinishedRecord mark = TargetImage.MarkOf(UnfinishedKind.Copy, source.Version);
        if (run.CountsRoom) { await RequireRoomAsync(run, source, to, mark); }
        TargetImage target =
            await NewImage.MakeOrResumeAsync(run, to, source.SizeBytes, mark, decrypts ? null : run.Keys);
        long done = target.Mark!.DoneBytes;
        long bytes = await run.CopyAsync(source.Extents(done),
            batch => target.Image.Port.WriteAsync(batch, isEmpty: true), async reached =>
        {
            await source.RequireStillAsync();
            await target.SaveAsync(reached);
        });
        await source.RequireStillAsync();
        await target.SetSectorsAsync(sectorBytes);
        await target.MarkAsync(null);
        if (from.Pool != to.Pool) { run.TellWhatStays($"{from.Live}"); }
        return new CopyResult($"{from}", $"{to}", source.SizeBytes, bytes, done).Print(run.Json, "copied to");
    }

    /// <summary>Counts the part that an earlier run has not done.</summary>
    private static async ReactorTask RequireRoomAsync(CopyRun run, SourceImage source, ImageSpec to,
        UnfinishedRecord mark)
    {
        ImageInfo? left = await NewImage.FindUnfinishedAsync(run, to, mark.Kind);
        bool resumes = left is not null && left.Unfinished!.Source
            == TargetImage.WithLosses(mark, left.SizeGeneration, run.RecoveredAt(to.Pool)).Source;
        RoomEstimate estimate = run.EstimateNew(to.Pool);
        await estimate.AddAsync(source.Extents(resumes ? left!.Unfinished!.DoneBytes : 0));
        await run.RoomOf(to.Pool, $"nothing was copied to '{to}'")
            .RequireAsync(estimate.Bytes, source.SizeBytes - (left?.SizeBytes ?? 0));
    }

    /// <summary>An import skips zeros, so its need is known only at its end.</summary>
    private static async ReactorTask WarnOfRoomAsync(CopyRun run, SourceFile source, ImageSpec spec)
    {
        long bytes = await source.CountAsync();
        long left = bytes == 0 ? 0 : await run.RoomOf(spec.Pool, "nothing was imported").AvailableAsync();
        if (bytes <= left) { return; }
        Console.Error.WriteLine($"fastblock: {source.Name} has {SizeText.Format(bytes)} of data, and pool "
            + $"'{spec.Pool}' has {SizeText.Format(left)} left: unless the rest is zeros, the import fills the pool");
    }
}
