using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Nbd;

/// <summary>Answers the questions of one connection from the cluster as it is now. No name is cached.</summary>
/// <param name="pid">The client's process, for the log; 0 = it runs in another container.</param>
internal sealed class ExportFinder(ExportContext context, ImageTable images, int pid) : IExportFinder
{
    private ImageUse? _use;
    private ImageUse? _since; // the snapshot of the bitmap, which is not removed while it is open

    public async ReactorTask<ExportAnswer> AskAsync(ExportQuestion question)
    {
        long deadline = context.Deadline;
        string subject = "the list of exports";
        try
        {
            if (question.Name is null) { return await ListAsync(deadline); }
            if (Parse(question.Name) is not { } spec)
            {
                return new ExportAnswer { Text = "the name of an export is POOL/IMAGE or POOL/IMAGE@SNAP" };
            }
            subject = spec.ToString();
            ImageUse use = await images.JoinAsync(spec, pid, deadline);
            await LeaveAsync(); // only now: most often it is the same image
            _use = use;
            NbdExport export = new(subject, use, use.IsReadOnly)
            {
                Id = (use.Image.Id, use.Image.Snapshot),
                Seat = use.Image.Seat,
            };
            if (question.Chosen is { } bitmap && question.ChosenFor?.Id == export.Id)
            {
                _since = await images.JoinAsync(spec with { Snapshot = bitmap.Name }, pid, deadline);
                if (_since.Image.Snapshot != bitmap.Snapshot) { throw bitmap.Replaced(); }
            }
            return new ExportAnswer
            {
                Export = export,
                Bitmaps = question.WithBitmaps ? await BitmapsAsync(use.Image, deadline) : [],
            };
        }
        catch (OperatorException refusal)
        {
            context.Log.Warn($"process {pid} does not get {subject}: {refusal.Message}");
            bool isPolicy = refusal.Code is ExitCode.Permission || question.Name is null;
            uint error = isPolicy ? NbdWire.REP_ERR_POLICY : NbdWire.REP_ERR_UNKNOWN;
            return new ExportAnswer { Error = error, Text = refusal.Message };
        }
    }

    public async ReactorTask LeaveAsync()
    {
        // Both begin to close at once, so that the next tool finds either one closing, and waits for it.
        ReactorTask since = _since is null ? ReactorTask.Completed : images.LeaveAsync(_since);
        if (_use is { } use) { await images.LeaveAsync(use); }
        await since;
        (_use, _since) = (null, null);
    }

    /// <summary>Returns null for a wrong name. Its bytes reach neither the log nor the monitors.</summary>
    private static ImageSpec? Parse(string name)
    {
        string[] parts = name.Split('@', 2);
        return !ImageSpec.TryParse(parts[0], out ImageSpec? live) ? null
            : parts.Length == 1 ? live
            : Names.IsValidSnapshot(parts[1]) ? live with { Snapshot = parts[1] } : null;
    }

    private async ReactorTask<ExportAnswer> ListAsync(long deadline)
    {
        await context.CatchUpAsync(deadline);
        ImageInfo[] named = [.. context.Map.Images.Where(image => image.IsNamed).Take(NbdLimits.MaxListed + 1)];
        if (named.Sum(image => 1 + image.Snapshots.Count) > NbdLimits.MaxListed)
        {
            throw new OperatorException(ExitCode.Failed,
                $"there are more than {NbdLimits.MaxListed}: use 'fastblock image ls' and 'fastblock snap ls'");
        }
        List<string> names = [];
        foreach (ImageInfo image in named)
        {
            string name = context.Map.FullName(image.Pool, image.Name);
            if (image is { Unfinished: null, IsStandby: false }) { names.Add(name); }
            names.AddRange((await SnapshotsAsync(image, deadline)).Select(one => $"{name}@{one.Record.Name}"));
        }
        names.Sort(StringComparer.Ordinal);
        return new ExportAnswer { Names = names };
    }

    private async ReactorTask<DirtyBitmap[]> BitmapsAsync(ServedImage image, long deadline) =>
    [
        .. (await SnapshotsAsync(image.Reader.Info, deadline))
            .Where(one => !one.UnsafeBase && (image.Snapshot == 0 || one.Record.Id <= image.Snapshot))
            .Select(one => new DirtyBitmap(one.Record.Name, one.Record.Id, one.Record.SizeBytes)),
    ];

    private async ReactorTask<SnapshotStatus[]> SnapshotsAsync(ImageInfo image, long deadline)
    {
        if (image.Snapshots.Count == 0) { return []; }
        ControlReply reply = await context.ListSnapshots(image.Id, deadline - context.Reactor.NowNanos);
        return reply.SnapshotListResult is { } list ? [.. list.Snapshots.Where(one => one.Record is { Id: > 0 })]
            : reply.Status is ControlStatus.StatusNotFound or ControlStatus.StatusPermission ? [] // removed meanwhile
            : throw OperatorException.FromReply(reply, $"snapshots of {image.Name}");
    }
}
