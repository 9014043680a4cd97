using System;
using System.Linq;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary>Checks the name that a fence or a detach was given against the present and former users of an image. With
/// a mistyped name the command would cut nobody off, and its caller would start a second writer.</summary>
internal sealed class KnownUsers(ImageInfo image, ImageSpec spec)
{
    private readonly WriterRecord[] _users =
    [
        .. image.ListWriters(),
        .. image.Attachments.All.Select(one => new WriterRecord { Host = one.Host }),
        .. image.Attachments.FormerUsers,
        new WriterRecord { Host = image.OwnerHost }, // it stays after the owner has ended
    ];

    /// <summary>Throws if a short name stands for several hosts.</summary>
    public void RequireOneHost(WriterChoice name)
    {
        string[] hosts = HostsOf(Array.FindAll(_users, name.Matches));
        if (Array.TrueForAll(hosts, one => Array.TrueForAll(hosts, other => HostName.MayBeSame(one, other))))
        {
            return;
        }
        throw new OperatorException(ExitCode.NotFound,
            $"image '{spec}': {name} may be {string.Join(" or ", hosts)}: give the full name");
    }

    /// <summary>Throws unless the name is that of a user.</summary>
    /// <param name="advice">Ends the message.</param>
    public void RequireKnown(WriterChoice name, ClusterInfo? cluster, string advice)
    {
        if (Array.Exists(_users, name.Matches)) { return; }
        string[] present = HostsOf([.. image.ListWriters(),
            .. image.Attachments.All.Select(one => new WriterRecord { Host = one.Host })]);
        // Below this level no former users are stored, so a repetition looks like a mistake. It passes if no user is
        // left that could have been meant.
        if (cluster is not { HasOwnLevel: true } && present.Length == 0) { return; }
        string users = present.Length == 0 ? "no host uses it" : $"it is used by {string.Join(", ", present)}";
        throw new OperatorException(ExitCode.NotFound, $"image '{spec}' knows no {name}, and {users}: {advice}");
    }

    private static string[] HostsOf(WriterRecord[] users) =>
        [.. users.Select(WriterText.HostOf).Where(host => host.Length > 0).Distinct(StringComparer.OrdinalIgnoreCase)];
}
