using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Work;

/// <summary>Makes the image into which a command copies, or finds the one that an earlier run has left.</summary>
internal static class NewImage
{
    private const string Refused = "was not made";

    /// <summary>Returns an empty image under this mark, or one that has the same source up to its mark.</summary>
    /// <param name="plainKeys">Judge an image that is not encrypted; null = none do.</param>
    public static async ReactorTask<TargetImage> MakeOrResumeAsync(CopyRun run, ImageSpec spec, long sizeBytes,
        UnfinishedRecord mark, IImageKeys? plainKeys)
    {
        if (await FindUnfinishedAsync(run, spec, mark.Kind) is not { } left)
        {
            return await MakeAsync(run, spec, sizeBytes, mark, plainKeys);
        }
        TargetImage target = await TargetImage.OwnAsync(run, spec, left.Id,
            left.Encryption is null ? plainKeys : run.Keys);
        if (target.Mark?.Kind != mark.Kind) { throw Exists(spec); } // the earlier run has just finished
        run.Aftermath = AftermathOf(spec);
        if (!target.Has(mark)) { await target.StartOverAsync(mark, snapshot: null); }
        await target.ResizeAsync(sizeBytes);
        return target;
    }

    /// <summary>Refuses a name that is taken, unless a run of the same command has left that image.</summary>
    /// <returns>Null if the name is free.</returns>
    public static async ReactorTask<ImageInfo?> FindUnfinishedAsync(CopyRun run, ImageSpec spec, UnfinishedKind kind)
    {
        ClusterMap map = await run.Step().MapOfAsync(spec);
        if (!map.TryGetImage(spec.Pool, spec.Image, out ImageInfo? info)) { return null; }
        if (info.Unfinished?.Kind != kind) { throw Exists(spec); }
        bool isEncrypted = info.Encryption is not null;
        return isEncrypted == run.Parsed.GetValue(CopyOptions.Encrypt) ? info
            : throw new OperatorException(ExitCode.WrongState,
                $"the earlier run was {(isEncrypted ? "with" : "without")} --encrypt; {AftermathOf(spec)}");
    }

    /// <summary>Makes an image that is unfinished from its first moment.</summary>
    public static async ReactorTask<TargetImage> MakeAsync(CopyRun run, ImageSpec spec, long sizeBytes,
        UnfinishedRecord mark, IImageKeys? plainKeys)
    {
        ImageCreateRequest create = new()
        {
            Pool = spec.Pool,
            Name = spec.Image,
            SizeBytes = sizeBytes,
            Spread = SpreadOption.Of(run.Parsed),
            Unfinished = TargetImage.WithLosses(mark, cuts: 0, run.RecoveredAt(spec.Pool)),
        };
        // A stream tells its size only at its end, and might outgrow any band.
        if (create.Spread == 0 && sizeBytes == Units.SectorBytes) { create.Spread = (uint)Band.Wide.Strands; }
        (IImageKeys? keys, NewImageKey? first) = (plainKeys, null);
        if (run.Parsed.GetValue(CopyOptions.Encrypt))
        {
            (DataKey key, first) = await ImageKeySubcommands.AddFirstKeyAsync(run.Step(), spec, create);
            // A passphrase from stdin could not be read again.
            keys = new KnownKey(key, "another command has replaced it");
        }
        else if (plainKeys is not null && run.Parsed.GetValue(CommonOptions.ImageKey) is not null)
        {
            throw new OperatorException(ExitCode.Usage, "--image-key is for images made with --encrypt");
        }
        ControlReply reply = await run.Images.CreateAsync(create);
        NewImageKey.Require(reply, $"image '{spec}' {Refused}", $"it is unknown whether image '{spec}' was made");
        if (first is not null)
        {
            Console.Error.WriteLine($"fastblock: the key of image '{spec}' is {first.Text}; without that nobody can "
                + "read it");
        }
        run.Aftermath = AftermathOf(spec);
        TargetImage target = await TargetImage.OwnAsync(run, spec, new ImageId(reply.ImageCreateResult.Id), keys);
        return target.Has(mark) ? target : throw Exists(spec); // another run has owned it first
    }

    public static string AftermathOf(ImageSpec spec) =>
        $"image '{spec}' is unfinished: remove the cause and repeat the command, or run 'fastblock image rm {spec}'";

    private static OperatorException Exists(ImageSpec spec) =>
        new(ExitCode.Exists, $"image '{spec}' {Refused}: there is an image of that name already");
}
