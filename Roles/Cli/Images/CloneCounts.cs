using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Cli.Images;

/// <summary>Counts the clones of snapshots. The map of a limited key lacks the clones that it may not see, and these
/// keep a snapshot's room in use all the same.</summary>
internal sealed class CloneCounts(ClusterSession session)
{
    private readonly Dictionary<(ulong Image, ulong Snapshot), int> _told = [];

    /// <summary>Asks the monitors, unless the map has all images.</summary>
    /// <param name="search">Names a pool or an image.</param>
    public async ReactorTask AskAsync(FindRequest search)
    {
        if (!MapKeys.HidesImages(session.Mon.View) && !session.Mon.Map.IsNarrow) { return; }
        search = new(search) { Snapshots = true, Cloned = true };
        ControlReply reply = await session.Images.FindAsync(search);
        ClusterSession.Require(reply, "the clones were not counted");
        foreach (FoundItem one in reply.FindResult.Items)
        {
            _told[(one.Image, one.Snapshot.Record.Id)] = (int)Math.Min(one.Snapshot.Clones, int.MaxValue);
        }
    }

    /// <summary>An older monitor tells no counts, which leaves those of the map.</summary>
    public int Of(ImageId image, ulong snapshot) => Math.Max(session.Mon.Map.Clones.CountChildren(image, snapshot),
        _told.GetValueOrDefault((image.Value, snapshot)));
}
