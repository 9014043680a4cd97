using System.Collections.Generic;
using System.CommandLine;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli;

/// <summary><c>fastblock cluster set|unset</c>: switches that keep the cluster from healing itself during
/// maintenance, encryption of connections, and the election time.</summary>
internal static class ClusterCommand
{
    public static Command Create()
    {
        ManualCommand cluster = new("cluster", "Switches and settings of the whole cluster.");
        cluster.Subcommands.Add(
            CreateSwitch("set",
                "Set a switch: noout (silent OSDs are not put out) or norebalance (nothing moves away from OSDs "
                    + "that are up, be they out or not) or encrypt (connections of clients and OSDs with a key are "
                    + "encrypted, not only signed); or election-time TIME (500ms to 60s): for how long a "
                    + "silent leader is waited for, longer on a slow network."));
        cluster.Subcommands.Add(CreateSwitch("unset", "Take a switch back, or the election time."));
        return cluster;
    }

    private static ManualCommand CreateSwitch(string name, string description)
    {
        Argument<string[]> flags = new("noout|norebalance|encrypt")
        {
            Description = "One or more; or election-time.",
            Arity = ArgumentArity.OneOrMore,
        };
        ManualCommand command = new(name, description, $"fastblock cluster {name} noout",
            $"fastblock cluster {name} encrypt");
        command.Arguments.Add(flags);
        return command.Does(parsed =>
        {
            string[] names = parsed.GetRequiredValue(flags);
            if (names[0] == ElectionTimeCommand.Name)
            {
                if (names.Length != (name == "set" ? 2 : 1))
                {
                    throw new OperatorException(ExitCode.Usage,
                        "write 'cluster set election-time 2s' or 'cluster unset election-time'");
                }
                return ElectionTimeCommand.Run(parsed, name == "set" ? ElectionTimeCommand.Parse(names[1]) : 0);
            }
            ulong bits = 0;
            foreach (string flag in names) { bits |= (ulong)Parse(flag); }
            ClusterFlagsRequest request = name == "set" ? new() { Set = bits } : new() { Clear = bits };
            return ClusterSession.Run(parsed, session => SetAsync(session, request, name, names));
        });
    }

    private static async ReactorTask<ExitCode> SetAsync(ClusterSession session, ClusterFlagsRequest request,
        string name, IReadOnlyList<string> flags)
    {
        _ = await session.AskAsync(new ControlRequest { ClusterFlags = request }, $"cluster {name}");
        bool isPartial = (request.Set & (ulong)ClusterFlag.Encrypt) != 0
            && (await session.LayoutAsync()).Cluster is { Auth: AuthMode.AuthOptional };
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteStartArray(name);
            foreach (string flag in flags) { json.WriteStringValue(flag); }
            json.WriteEndArray();
            json.WriteEndObject();
        }, output =>
        {
            output.WriteLine($"{string.Join(" and ", flags)} {name}");
            if (isPartial) { output.WriteLine("connections of peers without a key stay plain: see 'auth require'"); }
        });
        return ExitCode.Ok;
    }

    private static ClusterFlag Parse(string flag) => flag switch
    {
        "noout" => ClusterFlag.Noout,
        "norebalance" => ClusterFlag.Norebalance,
        "encrypt" => ClusterFlag.Encrypt,
        _ => throw new OperatorException(ExitCode.Usage,
            $"'{flag}': the switches are noout, norebalance and encrypt; election-time is set alone"),
    };
}
