using System.CommandLine;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy;

/// <summary><c>fastblock image flatten</c>. It takes no ownership, so the clone's writers go on.</summary>
internal static class FlattenCommand
{
    public static Command Create()
    {
        Argument<string> image = CopyOptions.Named("POOL/IMAGE", "The clone. It may be in use.");
        ManualCommand flatten = new("flatten", "Copy all inherited data into a clone, so that it needs no parent.",
            "fastblock image flatten vol/vm1 --rate 200M");
        return flatten.With([image], CopyOptions.WithoutRoom, CommonOptions.ImageKey, CopyOptions.Rate,
            CopyOptions.NoProgress).Does(parsed =>
        {
            ImageSpec spec = ImageSpec.Parse(parsed.GetRequiredValue(image));
            return CopyRun.Run(parsed, run => RunAsync(run, spec));
        });
    }

    private static async ReactorTask<ExitCode> RunAsync(CopyRun run, ImageSpec spec)
    {
        ImageInfo before = await run.FindAsync(spec, "--manage");
        if (!before.WasCloned) { throw new OperatorException(ExitCode.WrongState, $"image '{spec}' is no clone"); }
        long bytes = before.FlattenedAt == 0 ? await FlattenAsync(run, spec, before) : 0;
        int older = (await run.Step().LayoutAsync()).TryGetImage(before.Id, out ImageInfo? now)
            ? now.Snapshots.Live.Count(id => now.AncestorsOf(id).Length > 0) : 0;
        if (before.AncestorsOf(0) is [{ } parent, ..] && new PoolId(parent.Pool) != before.Pool)
        {
            run.TellWhatStays("its parent");
        }
        CommandOutput.PrintObject(run.Json, json =>
        {
            json.WriteString("flattened", spec.ToString());
            json.WriteNumber("copied_bytes", bytes);
            json.WriteNumber("snapshots_with_parent", older);
        }, $"image '{spec}' "
            + (before.FlattenedAt == 0 ? $"flattened: {SizeText.Format(bytes)} copied" : "is flat already")
            + (older == 0 ? "" : $"; its older snapshots ({older}) still need the parent"));
        return ExitCode.Ok;
    }

    private static async ReactorTask<long> FlattenAsync(CopyRun run, ImageSpec spec, ImageInfo image)
    {
        (Epoch began, string refused) = (run.Step().Mon.Map.Epoch, $"image '{spec}' was not flattened");
        ImageFlattenRequest trial = new() { Image = image.Id.Value, Began = began.Value, CheckOnly = true };
        _ = await run.Calls.AskAsync(new ControlRequest { ImageFlatten = trial }, refused);
        CopyImage clone = await run.OpenAsync(spec, image.Id, ImageOpenMode.ReadOnly, run.Keys);
        PoolRoom? room = run.CountsRoom ? run.RoomOf(spec.Pool, refused) : null;
        try
        {
            long bytes = 0;
            ControlReply reply = await run.Images.FlattenAsync(clone, began, room, async () =>
            {
                run.Aftermath = "the clone can be used, and a repeated command copies only the rest";
                bytes = await run.CopyInheritedAsync(clone);
            });
            ClusterSession.Require(reply, $"image '{spec}' may still have its parent");
            run.Aftermath = "";
            return bytes;
        }
        catch (OperatorException error) when (error.Code is ExitCode.Permission or ExitCode.NotFound)
        {
            run.Aftermath = "";
            throw;
        }
    }
}
