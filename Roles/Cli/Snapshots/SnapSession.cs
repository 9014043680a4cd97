using System;
using System.CommandLine;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Cli.Images;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Snapshots;

/// <summary>The session of a command about snapshots, groups or the trash. It has the map, and turns names into
/// ids.</summary>
internal sealed class SnapSession(ClusterSession session)
{
    public ClusterSession Cluster => session;

    public ClusterMap Map => session.Mon.Map;

    public bool Json => session.Json;

    public static ExitCode Run(ParseResult parsed, Func<SnapSession, ReactorTask> body) =>
        Run(parsed, hasAllImages: true, body);

    /// <param name="hasAllImages">False if the map needs only the images that the command finds by name.</param>
    public static ExitCode Run(ParseResult parsed, bool hasAllImages, Func<SnapSession, ReactorTask> body) =>
        ClusterSession.Run(parsed, async session =>
        {
            _ = await (hasAllImages ? session.MapAsync() : session.LayoutAsync());
            await body(new SnapSession(session));
            return ExitCode.Ok;
        });

    /// <summary>Parses POOL/GROUP, or throws a usage error.</summary>
    public static ImageSpec ParseGroup(string text) => ImageSpec.TryParse(text, out ImageSpec? spec) ? spec
        : throw new OperatorException(ExitCode.Usage,
            $"'{text}' is not a group: write pool/group, as in vol/db ({Names.Rule})");

    public static Argument<string> GroupArgument() =>
        new("POOL/GROUP") { Description = "The group, for example vol/db." };

    public static Argument<string?> PoolArgument() =>
        new("POOL") { Description = "Only this pool.", Arity = ArgumentArity.ZeroOrOne };

    public static Argument<string> SnapshotArgument(bool isGroup) => isGroup
        ? new("POOL/GROUP@SNAP") { Description = "The group's snapshot, for example vol/db@monday." }
        : new("POOL/IMAGE@SNAP") { Description = "The snapshot, for example vol/demo@monday." };

    /// <inheritdoc cref="ImageShowCommands.Find"/>
    public ulong ImageOf(ImageSpec spec, string right) =>
        ImageShowCommands.Find(session, Map, spec.Live, right).Image.Id.Value;

    public PoolId PoolOf(string name, string right = "--read") =>
        ImageShowCommands.FindPool(session, Map, ImageSpec.ParseName(name, "pool"), right).Id;

    /// <summary>Finds an image or a group. The other id is 0.</summary>
    public async ReactorTask<(ulong Image, ulong Group)> FindAsync(ImageSpec spec, bool isGroup, string right)
    {
        if (isGroup) { return (0, (await GroupNames.FindAsync(session, spec, right)).Id); }
        await GroupNames.RefuseAsImageAsync(session, spec);
        return ((await ImageShowCommands.FindAsync(session, spec.Live, right)).Image.Id.Value, 0);
    }
}
