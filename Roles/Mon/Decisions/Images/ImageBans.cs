using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.Decisions.Images;

/// <summary>Fences that last. A supervisor restarts a fenced owner within seconds, and that owner would take the image
/// back. With several writers the bans add up; otherwise the newest one replaces the last.</summary>
internal static class ImageBans
{
    public static string? WhyNot(ImageInfo image, ImageBan? ban, long wallMillis)
    {
        if (ban is null || ban.Keep || ban.ForMs == 0) { return null; }
        if (ban.ForMs < 0 || ban.ForMs > ClusterLimits.MaxBanMillis)
        {
            return $"a client is kept away for at most {ClusterLimits.MaxBanMillis / 86_400_000} days";
        }
        bool hasClient = UuidBytes.TryRead(ban.Instance, out Guid instance) && instance != Guid.Empty;
        bool hasHost = ban.Host.Length > 0;
        if (!RequestChecks.IsText(ban.Host) || hasHost == hasClient)
        {
            return "either a host or a client is kept away";
        }
        return With(image, ban, wallMillis).Writers.EarlierBans.Length >= ClusterLimits.MaxBans
            ? $"at most {ClusterLimits.MaxBans} hosts and clients are kept away: --for 0 lets them in" : null;
    }

    /// <summary>Adds a ban. One without a time lifts the ban of its host, or all if it names none.</summary>
    public static ImageInfo With(ImageInfo image, ImageBan? ban, long wallMillis)
    {
        if (ban is null || ban.Keep) { return image; }
        _ = UuidBytes.TryRead(ban.Instance, out Guid instance);
        bool keepsOthers = image.Writers.Most > 1 && (ban.ForMs > 0 || ban.Host.Length > 0)
            && !Sabotage.Is(SabotageKind.OnlyOneBan);
        BanRecord[] others = !keepsOthers ? []
            : Array.FindAll(image.ListBans(wallMillis), one => !Covers(one, ban.Host, ban.Instance));
        return image with
        {
            BannedUntilMillis = ban.ForMs > 0 ? wallMillis + ban.ForMs : 0,
            BannedHost = ban.ForMs > 0 ? ban.Host : "",
            BannedInstance = ban.ForMs > 0 ? instance : Guid.Empty,
            Writers = image.Writers with { EarlierBans = others },
        };
    }

    /// <summary>Finds a ban that keeps a client away now.</summary>
    public static BanRecord? Find(ImageInfo image, WriterRecord client, long wallMillis)
    {
        string host = AttachmentRules.HostOf(client);
        return Sabotage.Is(SabotageKind.FenceForgotten) ? null
            : Array.Find(image.ListBans(wallMillis), one => Covers(one, host, client.Instance));
    }

    /// <summary>True for a fence of single writers on another host. A banned host may send none: two nodes that lose
    /// sight of each other both try, and one must survive.</summary>
    public static bool StrikesOtherHost(ImageInfo image, ImageAcquireRequest request) => request.Shares
        && ((request.Ban is { ForMs: > 0, Host.Length: > 0 } ban && !HostName.MayBeSame(ban.Host, request.Host))
            || Array.Exists(image.Writers.Open,
                one => request.Ends.Contains(one.Generation) && one.Host != request.Host));

    public static MonVerdict Refuse(ClusterMap map, ImageInfo image, BanRecord ban, long wallMillis)
    {
        string only = image.Writers.Most > 1 && ban.Host.Length > 0 ? $" --writer {ban.Host}" : "";
        MonVerdict refused = MonVerdict.WrongState(
            $"image {image.Name}: a fence keeps {(ban.Host.Length > 0 ? $"host {ban.Host}" : "this client")} away for "
                + $"{(ban.UntilMs - wallMillis + 999) / 1000} s more, until {WallTime.Format(ban.UntilMs)}; "
                + $"'fastblock image fence {map.FullName(image.Id)}{only} --for 0' ends that");
        refused.Reply.ImageAcquireResult = new ImageAcquireResult { KeptAwayUntilMs = ban.UntilMs };
        return refused;
    }

    private static bool Covers(BanRecord ban, string host, ByteString instance) =>
        ban.Host.Length > 0 ? HostName.MayBeSame(ban.Host, host) : ban.Instance == instance;
}
