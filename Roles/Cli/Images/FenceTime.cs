using System;
using System.Globalization;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary>Client or host that <c>image fence</c> keeps away, and for how long.</summary>
/// <param name="Millis">Null = a fence for the current owner only; 0 = no client is kept away.</param>
/// <param name="Host">Host to keep away; empty = the owner's.</param>
/// <param name="OnlyClient">True to keep away only the client, not its host.</param>
internal sealed record FenceTime(long? Millis, string Host, bool OnlyClient)
{
    public static FenceTime Parse(string? time, string? host, bool onlyClient)
    {
        if (time is null && (host is not null || onlyClient))
        {
            throw new OperatorException(ExitCode.Usage, "image fence: --host and --client go with --for TIME");
        }
        if (host is not null && onlyClient)
        {
            throw new OperatorException(ExitCode.Usage, "image fence: give --host or --client, not both");
        }
        return new FenceTime(time is null ? null : MillisOf(time), host ?? "", onlyClient);
    }

    private static long MillisOf(string text)
    {
        return DurationText.TryParse(text, out long millis) && millis <= ClusterLimits.MaxBanMillis ? millis
            : throw new OperatorException(ExitCode.Usage,
                $"--for '{text}': write a time such as 90s, 10m or 2h, at most "
                    + $"{ClusterLimits.MaxBanMillis / 86_400_000}d");
    }

    /// <param name="before">The image, with the owner to fence.</param>
    public ImageBan BanFor(ImageInfo before, ImageSpec spec)
    {
        if (Millis is not { } millis) { return new ImageBan { Keep = true }; }
        ImageBan ban = new() { ForMs = millis };
        if (millis == 0 && (before.Writers.Most == 1 || Host.Length == 0)) { return ban; }
        if (Host.Length > 0) { ban.Host = Host; }
        else if (!before.Owned)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"image '{spec}' has {(before.Writers.Most > 1 ? "several writers" : "no owner")}: say with --host "
                    + "which host is to be kept away");
        }
        else if (OnlyClient) { ban.Instance = UuidBytes.ToBytes(before.OwnerInstance); }
        else
        {
            ban.Host = before.OwnerHost.Length > 0 ? before.OwnerHost
                : ClientDescription.HostIn(before.OwnerDescription);
            if (ban.Host.Length == 0)
            {
                throw new OperatorException(ExitCode.WrongState,
                    $"image '{spec}': the owner does not say on which host it is: give --host, or --client");
            }
        }
        return ban;
    }

    /// <param name="after">The image as the monitors know it now.</param>
    /// <returns>Text about the fence in force; empty = none was requested.</returns>
    public string Tell(ImageInfo after, ImageBan asked)
    {
        if (Millis is null) { return ""; }
        if (asked.Keep) { return "--for had no effect, since that writer is no longer listed: name its host"; }
        if (Millis == 0 && asked.Host.Length > 0) { return $"host {asked.Host} is not kept away any more"; }
        if (Millis == 0) { return "no client is kept away any more"; }
        string until = DateTimeOffset.FromUnixTimeMilliseconds(after.BannedUntilMillis)
            .ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
        return $"{(after.BannedHost.Length > 0 ? $"host {after.BannedHost}" : $"client {after.BannedInstance}")} is "
            + $"kept away until {until} UTC";
    }
}
