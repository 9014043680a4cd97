using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary>Tells groups from images, whose names look alike. The session must have the map.</summary>
internal static class GroupNames
{
    /// <summary>Finds a group. Throws if it does not exist.</summary>
    /// <param name="right">Option of 'auth rights' that the command needs for each member.</param>
    public static async ReactorTask<ImageGroupRecord> FindAsync(ClusterSession session, ImageSpec spec, string right)
    {
        ControlReply reply = await AskAsync(session, spec);
        if (reply.Status is ControlStatus.StatusNotFound)
        {
            await session.WatchAsync(spec);
            throw new OperatorException(ExitCode.NotFound, reply.Text
                + (IsImage(session, spec) ? $"; '{spec.Live}' is an image: see 'fastblock snap --help'" : "")
                + session.Mon.Unseen($"{right} POOL/IMAGE", "see each of its images"));
        }
        ClusterSession.Require(reply, $"group '{spec.Live}'");
        return reply.GroupListResult.Groups[0];
    }

    /// <summary>Throws if a name that should be an image's is only a group's.</summary>
    public static async ReactorTask RefuseAsImageAsync(ClusterSession session, ImageSpec spec)
    {
        await session.WatchAsync(spec);
        if (IsImage(session, spec) || (await AskAsync(session, spec)).Status is not ControlStatus.StatusOk) { return; }
        throw new OperatorException(ExitCode.NotFound, $"'{spec.Live}' is a group, not an image: use 'fastblock group "
            + "snap', --group for a schedule, or each image that 'fastblock group ls' lists")
        { Reason = session.Mon.CodeOfMissing(spec.Pool) };
    }

    private static bool IsImage(ClusterSession session, ImageSpec spec) =>
        session.Mon.Map.TryGetImage(spec.Pool, spec.Image, out _);

    private static ReactorTask<ControlReply> AskAsync(ClusterSession session, ImageSpec spec) =>
        session.Snapshots.GroupsAsync(spec.Pool, spec.Image);
}
