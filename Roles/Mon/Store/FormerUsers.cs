using System.Collections.Generic;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Store;

/// <summary>Lets an image remember its last writers and attachments, however they have ended. A fence or a detach can
/// then tell a user that is gone from a mistyped name (docs/design/platforms.md, "Attachments").</summary>
internal static class FormerUsers
{
    /// <summary>One fence can end so many writers.</summary>
    public const int Most = ClusterLimits.MaxWriters;

    /// <summary>Returns the new record of an image, with the users that only its record in the map has.</summary>
    public static ImageInfo Note(ClusterMap map, ImageInfo image)
    {
        if (map.Cluster is not { HasOwnLevel: true } || !map.TryGetImage(image.Id, out ImageInfo? before))
        {
            return image;
        }
        if (!image.IsNamed) { return With(image, []); }
        if (before.Writers.Open.Length + before.Attachments.All.Length == 0) { return image; }
        List<WriterRecord> users = [.. image.Attachments.FormerUsers];
        foreach (AttachmentRecord attachment in before.Attachments.All)
        {
            if (image.Attachments.Find(attachment.Number) is null) { Add(users, new() { Host = attachment.Host }); }
        }
        foreach (WriterRecord writer in before.Writers.Open)
        {
            if (image.HasWriter(writer.Generation)) { continue; }
            Add(users, new()
            {
                Host = writer.Host,
                Client = writer.Client,
                Generation = writer.Generation,
                Instance = writer.Instance,
            });
        }
        return With(image, [.. users]);
    }

    private static void Add(List<WriterRecord> users, WriterRecord user)
    {
        _ = users.Remove(user);
        users.Add(user);
        if (users.Count <= Most) { return; }
        // A host whose server restarts again and again must not displace the other hosts.
        int repeated = users.FindIndex(one => !ReferenceEquals(one, users.FindLast(last => last.Host == one.Host)));
        users.RemoveAt(repeated < 0 ? 0 : repeated);
    }

    private static ImageInfo With(ImageInfo image, WriterRecord[] users) =>
        image with { Attachments = image.Attachments with { FormerUsers = users } };
}
