using System;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Cli.Images;

/// <summary>Every key of a clone leads to the data keys of its ancestors. So a clone gets only keys that open its
/// parent anyway, unless the operator shares the parent's key on purpose.</summary>
internal static class ParentKeyRule
{
    public static Option<bool> Share { get; } = new("--share-parent-key")
    {
        Description = "Give a clone a key that its encrypted parent lacks. That key then reveals the data keys of all "
            + "its ancestors.",
    };

    /// <summary>Throws unless the key opens the parent. Makes no key file.</summary>
    /// <param name="otherWay">The way that shares no key.</param>
    public static async ReactorTask RequireAsync(ClusterSession session, ImageSpec clone, NewImageKey key,
        ImageId parent, string otherWay)
    {
        if (await OpensAsync(session, key, parent)) { return; }
        throw new OperatorException(ExitCode.WrongState, $"the new key of clone '{clone}' is not known to open its "
            + $"parent, and would reveal the data keys of all its ancestors: {otherWay}, or give --share-parent-key");
    }

    /// <summary>Tells the operator that a key that a parent has lost still leads to its data key. That is no reason to
    /// refuse: a leaked key must go at once, and the clones can only follow their parent.</summary>
    public static async ReactorTask TellOfClonesAsync(ClusterSession session, ImageSpec spec, ImageInfo parent)
    {
        if (parent.Snapshots.Live.Length == 0) { return; }
        ControlReply snapshots = await session.Snapshots.ListAsync(new() { Image = parent.Id.Value });
        bool hasClones = parent.Snapshots.Hidden.Length > 0
            || snapshots.SnapshotListResult?.Snapshots.Any(one => one.Clones > 0) is true;
        if (!hasClones) { return; }
        Console.Error.WriteLine($"fastblock: a clone that has the old key still reveals the data key of '{spec}': "
            + $"change the keys of those that 'fastblock image children {spec} --descendants' lists");
    }

    /// <returns>False also for a parent that was removed, or that this client may not read.</returns>
    private static async ReactorTask<bool> OpensAsync(ClusterSession session, NewImageKey key, ImageId parent)
    {
        await session.WatchAsync(parent);
        ClusterMap map = session.Mon.Map;
        if (!map.TryGetImage(parent, out ImageInfo? image) || image.Encryption is not { } encryption) { return false; }
        string name = map.FullName(parent);
        ControlReply reply = await session.Calls.TryAsync(new() { ImageKeys = new() { Image = parent.Value } });
        if (reply.Status is ControlStatus.StatusNotFound or ControlStatus.StatusPermission) { return false; }
        ClusterSession.Require(reply, $"the keys of image '{name}'");
        bool opens = await BlockingWork.RunAsync(session.Reactor,
            () => key.Opens(reply.ImageKeysResult.Keys, name, encryption.Check));
        session.RenewTimeout(); // a person may have typed meanwhile
        return opens;
    }
}
