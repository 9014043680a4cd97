using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.FrontEnd;

/// <summary>Looks up a snapshot that an operator has named to a front end.</summary>
internal static class NamedSnapshot
{
    /// <param name="doing">Begins the error if there is no such snapshot.</param>
    public static async ReactorTask<SnapshotStatus> FindAsync(ClusterSession session, ImageSpec spec, string doing)
    {
        ClusterMap map = await session.MapOfAsync(spec);
        if (!map.TryGetImage(spec.Pool, spec.Image, out ImageInfo? image))
        {
            throw new OperatorException(ExitCode.NotFound,
                $"{doing}: there is no image '{spec.Live}'{session.Mon.Unseen($"--read {spec.Live}")}")
            { Reason = session.Mon.CodeOfMissing(spec.Pool) };
        }
        ControlReply reply = await session.Snapshots.FindAsync(image.Id, spec.Snapshot!);
        ClusterSession.Require(reply, doing);
        return reply.SnapshotListResult?.Snapshots is [{ Record: not null } found] ? found
            : throw new OperatorException(ExitCode.Failed, $"{doing}: the monitors sent an invalid snapshot");
    }
}
