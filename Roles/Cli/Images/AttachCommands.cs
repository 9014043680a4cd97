using System;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary><c>fastblock image attach|detach</c>.</summary>
internal static class AttachCommands
{
    public static ManualCommand CreateAttach()
    {
        Argument<string> spec = ImageCommand.SpecArgument();
        Option<string?> host = HostOption(isRequired: true);
        Option<bool> readOnly = new("--read-only") { Description = "The host only reads, and keeps no writer out." };
        Option<bool> incoming = new("--incoming")
        {
            Description = "For a live migration: the host's first write takes the image, and ends older attachments.",
        };
        Option<bool> shared = new("--shared") { Description = "The host is one of the image's several writers." };
        return new ManualCommand("attach", "Reserve an image for a host. Other hosts cannot write until the detach.",
            "fastblock image attach vol/demo --host host1", "fastblock image attach vol/demo --host host2 --incoming")
        {
            spec, host, readOnly, incoming, shared,
        }.Does(parsed =>
        {
            ImageSpec image = ImageSpec.Parse(parsed.GetRequiredValue(spec));
            ImageAttachRequest request = new() { Host = ParseHost(parsed.GetValue(host)!) };
            request.Mode = (parsed.GetValue(readOnly), parsed.GetValue(incoming), parsed.GetValue(shared)) switch
            {
                (false, false, false) => AttachMode.Write,
                (true, false, false) => AttachMode.ReadOnly,
                (false, true, false) => AttachMode.Incoming,
                (false, false, true) => AttachMode.Shared,
                _ => throw new OperatorException(ExitCode.Usage, "give only one of --read-only, --incoming, --shared"),
            };
            return ClusterSession.Run(parsed, session => AttachAsync(session, image, request));
        });
    }

    public static ManualCommand CreateDetach()
    {
        Argument<string> spec = ImageCommand.SpecArgument();
        Option<string?> host = HostOption(isRequired: false);
        Option<bool> all = new("--all") { Description = "All attached hosts." };
        Option<bool> force = new("--force") { Description = "Succeed even if the image does not know this host." };
        return new ManualCommand("detach",
            "Cut a host off from an image: when this ends, every PG refuses its writes. The host need not answer.",
            "fastblock image detach vol/demo --host host1") { spec, host, all, force }.Does(parsed =>
        {
            ImageSpec image = ImageSpec.Parse(parsed.GetRequiredValue(spec));
            ImageDetachRequest request = (parsed.GetValue(host), parsed.GetValue(all)) switch
            {
                (null, true) => new() { All = true },
                ({ } name, false) => new() { Host = ParseHost(name) },
                _ => throw new OperatorException(ExitCode.Usage, "image detach: give either --host NAME or --all"),
            };
            return ClusterSession.Run(parsed, session => DetachAsync(session, image, request, parsed.GetValue(force)));
        });
    }

    private static Option<string?> HostOption(bool isRequired) =>
        new("--host") { Description = "The name of the host.", HelpName = "NAME", Required = isRequired };

    private static string ParseHost(string text) => ImageSpec.ParseName(AttachedName.Of(text), "host");

    private static AttachmentAdmin AdminOf(ClusterSession session) => new(session.Calls,
        new OsdLinks(session.Reactor, session.Transport,
            new MonImageAuthority(session.Reactor, session.Mon, session.Instance), session.ImageOptions));

    private static async ReactorTask<ExitCode> AttachAsync(ClusterSession session, ImageSpec spec,
        ImageAttachRequest request)
    {
        request.Image = (await ImageShowCommands.FindAsync(session, spec, "--manage")).Image.Id.Value;
        ControlReply reply = await AdminOf(session).AttachAsync(request);
        ClusterSession.Require(reply, $"attaching '{spec}'");
        AttachmentRecord made = reply.Attachment;
        CommandOutput.PrintObject(session.Json, json =>
        {
            json.WriteString("image", spec.ToString());
            WriterText.WriteFields(json, made);
        }, $"image '{spec}' is attached to host {made.Host} ({ImageAttachments.NameOf(made.Mode)})");
        return ExitCode.Ok;
    }

    private static async ReactorTask<ExitCode> DetachAsync(ClusterSession session, ImageSpec spec,
        ImageDetachRequest request, bool isForced)
    {
        ImageInfo before = (await ImageShowCommands.FindAsync(session, spec, "--manage")).Image;
        request.Image = before.Id.Value;
        WriterChoice? name = request.All ? null : new(request.Host);
        if (name is not null) { new KnownUsers(before, spec).RequireOneHost(name); }
        ClusterSession.Require(await AdminOf(session).DetachAsync(request), $"detaching '{spec}'");
        ImageInfo after = session.Mon.Map.TryGetImage(before.Id, out ImageInfo? now) ? now : new();
        // Checked last: an unknown name ends nothing, but its request completes an earlier detach.
        if (name is not null && !isForced)
        {
            new KnownUsers(now ?? before, spec).RequireKnown(name, session.Mon.Map.Cluster,
                "nobody was detached; add --force if the name is right");
        }
        AttachmentRecord[] left = after.Attachments.All, ended =
            Array.FindAll(before.Attachments.All, one => request.All || HostName.MayBeSame(one.Host, request.Host));
        string done = ended.Length > 0 ? $"is detached from {HostsOf(ended)}"
            : $"was not attached to {(request.All ? "any host" : request.Host)}";
        CommandOutput.PrintObject(session.Json, json =>
        {
            json.WriteString("image", spec.ToString());
            WriterText.WriteList(json, "detached", ended);
            WriterText.WriteList(json, "attachments", left);
        }, $"image '{spec}' {done}{(left.Length > 0 ? $"; it is still attached to {HostsOf(left)}" : "")}");
        return ExitCode.Ok;
    }

    private static string HostsOf(AttachmentRecord[] all) => string.Join(", ", all.Select(one => one.Host));
}
