using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Cli.Snapshots;

/// <summary><c>fastblock snap trust</c>: clears the <see cref="RecoveryMark"/> of snapshots.</summary>
internal static class SnapTrustCommand
{
    public static ManualCommand Create()
    {
        Argument<string> name = new("POOL/IMAGE[@SNAP]") { Description = "A snapshot, or all those of an image." };
        ManualCommand trust = new("trust", "Allow the use of a snapshot that a recovery may have changed.",
            "fastblock snap trust vol/demo@monday", "fastblock snap trust vol/demo") { name };
        return trust.Does(parsed =>
        {
            ImageSpec spec = ImageSpec.ParseImageOrSnapshot(parsed.GetRequiredValue(name));
            return SnapSession.Run(parsed, hasAllImages: false, session => TrustAsync(session, spec));
        });
    }

    private static async ReactorTask TrustAsync(SnapSession session, ImageSpec spec)
    {
        (ulong image, _) = await session.FindAsync(spec, isGroup: false, "--write");
        IList<SnapshotStatus> found =
            await session.Cluster.Snapshots.RequireListAsync(new() { Image = image, Name = spec.Snapshot ?? "" });
        SnapshotStatus[] marked = [.. found.Where(one => RecoveryMark.Of(session.Map, one) != 0)];
        foreach (SnapshotStatus one in marked)
        {
            LabelChangeRequest change = new() { Image = image, Snapshot = one.Record.Id };
            change.Set[RecoveryMark.Label] = RecoveryMark.ValueFor(RecoveryMark.Of(session.Map, one));
            session.Cluster.RenewTimeout();
            ClusterSession.Require(await session.Cluster.Images.ChangeLabelsAsync(change),
                $"snapshot '{spec.Live}@{one.Record.Name}' keeps its mark");
        }
        string count = marked.Length == 1 ? "1 snapshot" : $"{marked.Length} snapshots";
        CommandOutput.PrintObject(session.Json, json => json.WriteNumber("trusted", marked.Length),
            marked.Length == 0 ? $"'{spec}' needs no trust"
                : $"{count} of '{spec.Live}' can be used again: check what you restore");
    }
}
