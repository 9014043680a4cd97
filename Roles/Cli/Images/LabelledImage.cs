using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf.Collections;

namespace Fastblock.Roles.Cli.Images;

/// <summary>An image of the map, with the labels that only the monitors have.</summary>
internal sealed record LabelledImage(ImageInfo Image, PoolInfo Pool, MapField<string, string> Labels)
{
    /// <summary>Asks for labels, until as many images match as the search wants.</summary>
    public static async ReactorTask<List<LabelledImage>> AskAsync(ClusterSession session,
        IEnumerable<(ImageInfo Image, PoolInfo Pool)> images, FindRequest search)
    {
        List<LabelledImage> found = [];
        foreach ((ImageInfo Image, PoolInfo Pool)[] some in images.Chunk(ImageAdmin.ImagesAsked))
        {
            ControlReply reply = await session.Images.LabelsAsync(Array.ConvertAll(some, one => one.Image.Id.Value));
            ClusterSession.Require(reply, "labels");
            ILookup<ulong, LabelRecord> records = reply.LabelGetResult.Records.ToLookup(one => one.Image);
            foreach ((ImageInfo image, PoolInfo pool) in some)
            {
                MapField<string, string> labels = records[image.Id.Value].FirstOrDefault()?.Labels ?? [];
                if (LabelRules.Match(labels, search)) { found.Add(new LabelledImage(image, pool, labels)); }
                if (found.Count == ListOptions.LimitOf(search)) { return found; }
            }
        }
        return found;
    }
}
