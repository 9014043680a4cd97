using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Google.Protobuf.Collections;

namespace Fastblock.Roles.Cli.Access;

/// <summary><c>fastblock auth rights|rm</c>. Both end when every OSD that is up knows the change.</summary>
internal static class AuthChangeCommands
{
    private const long AskAgainNanos = 50 * Units.NanosPerMilli;

    public static Command CreateRights()
    {
        Argument<string> name = NameArgument();
        RightsOptions rights = new();
        ManualCommand command = new("rights", "Replace all rights of a client. Open connections follow at once.",
            "fastblock auth rights vm1 --write vol/vm1", "fastblock auth rights vm1 --add --read vol/golden");
        Option<bool> add = new("--add") { Description = "Keep the present rights, and add these." };
        command.Arguments.Add(name);
        rights.AddTo(command);
        command.Options.Add(add);
        return command.Does(parsed =>
        {
            (ulong may, List<AuthGrantName> grants) = rights.Of(parsed);
            AuthRightsRequest request = new() { Name = parsed.GetRequiredValue(name), May = may };
            request.Grants.AddRange(grants);
            request.Add = parsed.GetValue(add);
            string done = $"{request.Name} may now{(request.Add ? " also" : "")}: {RightsOptions.Show(may, grants)}";
            return ClusterSession.Run(parsed, async session =>
            {
                ExitCode code = await ChangeAsync(session, new() { AuthRights = request }, "auth rights", done);
                if (request.Add || (may & (ulong)AuthRight.Admin) != 0 || session.Mon.IsRefused) { return code; }
                foreach (string note in GatewayLosses(await session.MapAsync(), request.Name, grants))
                {
                    Console.Error.WriteLine($"fastblock: {note}");
                }
                return code;
            });
        });
    }

    /// <summary>Names the subsystems that the gateways of a client cannot serve with these rights.</summary>
    private static IEnumerable<string> GatewayLosses(ClusterMap map, string client, List<AuthGrantName> grants)
    {
        bool MayWrite(NamespaceInfo volume) => !map.TryGetImage(volume.Image, out ImageInfo? image)
            || !map.TryGetPool(image.Pool, out PoolInfo? pool)
            || grants.Exists(grant => grant.Level >= AuthLevel.Write && (grant.Pool == "*" || grant.Pool == pool.Name)
                && (grant.Image.Length == 0 || grant.Image == image.Name));
        return from gateway in map.Fabrics.Gateways
               where gateway.Client == client
               from subsystem in map.Fabrics.Subsystems
               where !subsystem.Namespaces.All(MayWrite)
               select $"gateway {gateway.Name} has this key, which may not write to all volumes of {subsystem.Nqn}: "
                   + "their hosts need another gateway";
    }

    public static Command CreateRemove()
    {
        Argument<string> name = NameArgument();
        ManualCommand command = new("rm", "Remove a client: its key is worth nothing from then on, and its connections "
            + "are closed.", "fastblock auth rm vm1");
        command.Arguments.Add(name);
        return command.Does(parsed =>
        {
            AuthRemoveRequest request = new() { Name = parsed.GetRequiredValue(name) };
            return ClusterSession.Run(parsed, session =>
                ChangeAsync(session, new ControlRequest { AuthRemove = request }, "auth rm", "removed"));
        });
    }

    public static Argument<string> NameArgument() => new("NAME") { Description = "Of the client, as in 'auth ls'." };

    /// <summary>Makes a change, and waits until the OSDs that are up obey it.</summary>
    /// <param name="done">What has been changed, to begin the output.</param>
    public static async ReactorTask<ExitCode> ChangeAsync(ClusterSession session, ControlRequest request, string doing,
        string done)
    {
        _ = await session.AskAsync(request, doing);
        IReadOnlyList<uint> behind = await WaitForOsdsAsync(session, doing);
        int up = 0;
        foreach (OsdInfo osd in (await session.LayoutAsync()).Osds) { up += osd.Up ? 1 : 0; }
        if (behind.Count > 0)
        {
            throw new OperatorException(ExitCode.Timeout,
                $"{doing}: {done}, but these OSDs do not know it yet and go on as before: osd."
                    + $"{string.Join(", osd.", behind)}. They follow when they reach a monitor; stop them if that is "
                    + "too late");
        }
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteBoolean("done", true);
            json.WriteNumber("osds", up);
            json.WriteEndObject();
        }, output => output.WriteLine($"{done}; {up} of {up} OSDs know it"));
        return ExitCode.Ok;
    }

    /// <returns>OSDs that are up and still lack the newest rights when the time is over.</returns>
    private static async ReactorTask<IReadOnlyList<uint>> WaitForOsdsAsync(ClusterSession session, string doing)
    {
        while (true)
        {
            RepeatedField<uint> behind = (await AuthStatusCommand.AskAsync(session, doing)).OsdsBehind;
            if (behind.Count == 0 || session.LeftNanos < Units.NanosPerSecond) { return behind; }
            await session.Reactor.Delay(AskAgainNanos);
        }
    }
}
