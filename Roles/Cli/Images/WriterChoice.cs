using System;
using System.Globalization;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary>The users that <c>image fence --writer</c> or <c>image detach</c> names. One field is set.</summary>
internal sealed record WriterChoice(string Host = "", ulong Generation = 0, Guid Instance = default)
{
    public static WriterChoice Parse(string text, FenceTime how)
    {
        WriterChoice choice = Guid.TryParseExact(text, "D", out Guid instance) ? new(Instance: instance)
            : ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong generation)
                ? new(Generation: generation) : new(text);
        string? wrong = choice == new WriterChoice() ? "--writer needs a host, a generation or an instance"
            : how.Host.Length > 0 ? "give --writer or --host, not both"
            : choice.Host.Length > 0 && how.OnlyClient ? "--client needs the writer's generation or instance"
            : choice.Host.Length == 0 && how.Millis == 0 ? "--for 0 lets in a host, or all clients without --writer"
            : null;
        return wrong is null ? choice : throw new OperatorException(ExitCode.Usage, $"image fence: {wrong}");
    }

    /// <summary>Returns the listed writers that are meant. There are none when a fence is repeated.</summary>
    public WriterRecord[] FindIn(ImageInfo image, ImageSpec spec) =>
        image.Writers.Most == 1 ? throw new OperatorException(ExitCode.WrongState,
            $"image '{spec}' allows only one writer: leave --writer out, or give --instance")
        : Generation > image.OwnerGeneration ? throw new OperatorException(ExitCode.NotFound,
            $"image '{spec}' has never had generation {Generation}: see 'fastblock image watchers {spec}'")
        : Array.FindAll(image.ListWriters(), Matches);

    /// <summary>True if this host or client is kept away from the image.</summary>
    public bool IsBannedFrom(ImageInfo image) => Array.Exists(WriterText.BansOf(image),
        ban => Matches(new WriterRecord { Host = ban.Host, Instance = ban.Instance }));

    /// <summary>Returns the ban of --for. Those in force stay as they are if the writer is no longer known.</summary>
    public ImageBan BanFor(WriterRecord[] found, FenceTime how)
    {
        ImageBan ban = new() { ForMs = how.Millis ?? 0, Host = Host };
        if (how.OnlyClient && Instance != Guid.Empty) { ban.Instance = UuidBytes.ToBytes(Instance); }
        else if (how.OnlyClient && found.Length > 0) { ban.Instance = found[0].Instance; }
        else if (Host.Length == 0 && found.Length > 0) { ban.Host = WriterText.HostOf(found[0]); }
        return how.Millis is null || (ban.Host.Length == 0 && ban.Instance.IsEmpty) ? new() { Keep = true } : ban;
    }

    public bool Matches(WriterRecord writer)
    {
        if (Host.Length > 0) { return HostName.MayBeSame(Host, WriterText.HostOf(writer)); }
        return Generation > 0 ? writer.Generation == Generation : writer.Instance == UuidBytes.ToBytes(Instance);
    }

    public override string ToString()
    {
        if (Host.Length > 0) { return $"host {Host}"; }
        return Generation > 0 ? $"generation {Generation}" : $"client {Instance}";
    }
}
