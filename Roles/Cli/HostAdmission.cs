using System.Collections.Generic;
using System.Linq;
using System.Net;
using System.Text.Json;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.HostKeys;

namespace Fastblock.Roles.Cli;

/// <summary>An NVMe host that was let in with a secret, and the commands by which it connects.</summary>
/// <param name="Commands">One for each address of each gateway.</param>
internal sealed record HostAdmission(HostSecretRecord Secrets, IReadOnlyList<string> Commands)
{
    /// <summary>Ends what a command says after it has allowed hosts without a secret.</summary>
    public const string NeedsTrust = "without a secret, gateways serve only root on their own machine, and the "
        + "networks in their setting trust_network";

    /// <summary>Lets a host in with a new secret. A host that has one keeps it, so the command can be
    /// repeated.</summary>
    /// <param name="subsystem">Its short name, or its NQN.</param>
    /// <param name="isRenewed">True to make a secret even for a host that may connect already.</param>
    /// <param name="isExpected">True if a host that may connect without a secret is to get one.</param>
    public static async ReactorTask<(SubsystemResult Result, HostAdmission Host)> AllowAsync(ClusterSession session,
        string subsystem, string host, bool isRenewed = false, bool isExpected = false)
    {
        ClusterMap map = await session.MapAsync();
        SubsystemInfo? known = Find(map, subsystem);
        HostSecretRecord secrets = new() { Host = host };
        if (known?.TryGetSecured(host, out _) is true)
        {
            secrets = await ReadSecretsAsync(session, subsystem, host) ?? secrets;
        }
        else if (known?.Admits(host) is true && !isRenewed && !isExpected)
        {
            // A secret that nobody expects would lock the host out at its next reconnect.
            throw new OperatorException(ExitCode.WrongState, $"host {host} is allowed without a secret: --no-secret "
                + "keeps that, and --new-secret makes one, with which the host has to connect anew");
        }
        ControlRequest request = new() { SubsystemHost = new() { Subsystem = subsystem, Host = host } };
        if (isRenewed || (secrets.Secret.Length == 0 && secrets.TlsKey.Length == 0))
        {
            secrets.Secret = ChapSecret.Generate();
            request.HostSecret = new HostSecretRequest
            {
                Subsystem = subsystem,
                Host = new HostSecretRecord { Host = host, Secret = secrets.Secret },
                IfNone = !isRenewed,
            };
        }
        ControlReply reply = await session.Calls.TryAsync(request);
        if (reply.Status is ControlStatus.StatusExists && await ReadSecretsAsync(session, subsystem, host) is { } first)
        {
            // Another command has come first. Both print its secret.
            secrets = first;
            reply = await session.Calls.TryAsync(
                new ControlRequest { SubsystemHost = new() { Subsystem = subsystem, Host = host } });
        }
        ClusterSession.Require(reply, $"host {host} was not let in");
        SubsystemResult result = reply.SubsystemResult;
        return (result, new HostAdmission(secrets, CommandsOf(map.Fabrics.Gateways, result.Nqn, secrets)));
    }

    /// <summary>Throws if a host that is to be allowed without a secret has one: it would keep it.</summary>
    public static async ReactorTask RequireNoSecretAsync(ClusterSession session, string subsystem, string host)
    {
        if (Find(await session.MapAsync(), subsystem)?.TryGetSecured(host, out _) is not true) { return; }
        throw new OperatorException(ExitCode.WrongState, $"host {host} has a secret or a TLS key: "
            + $"'fastblock subsystem deny {ShellText.Quote(subsystem)} {ShellText.Quote(host)}' deletes them");
    }

    internal static List<string> CommandsOf(IEnumerable<GatewayInfo> gateways, string nqn, HostSecretRecord secrets)
    {
        bool needsTls = secrets.TlsKey.Length > 0;
        List<(NetAddress Address, bool IsRdma)> ports = [];
        foreach (GatewayInfo gateway in gateways.Where(one => !one.IsStopped))
        {
            foreach (NetAddress address in gateway.Addresses) { ports.Add((address, false)); }
            foreach (NetAddress address in needsTls ? [] : gateway.RdmaAddresses) { ports.Add((address, true)); }
        }
        if (ports.Exists(port => !IPAddress.IsLoopback(port.Address.Address)))
        {
            _ = ports.RemoveAll(port => IPAddress.IsLoopback(port.Address.Address));
        }
        string options = $" --hostnqn {ShellText.Quote(secrets.Host)}";
        if (secrets.Secret.Length > 0) { options += $" --dhchap-secret {secrets.Secret}"; }
        if (secrets.ControllerSecret.Length > 0) { options += $" --dhchap-ctrl-secret {secrets.ControllerSecret}"; }
        if (needsTls) { options += " --tls"; }
        return ports.Count == 0 ? [NvmeConnect.Line(null, isRdma: false, nqn) + options]
            : ports.ConvertAll(port => NvmeConnect.Line(port.Address, port.IsRdma, nqn) + options);
    }

    /// <summary>Returns the lines that a command prints.</summary>
    public List<string> Lines() =>
        [$"host {Secrets.Host} connects, as root, with:", .. Commands.Select(command => $"    {command}")];

    public void WriteJson(Utf8JsonWriter json)
    {
        json.WriteStartObject();
        json.WriteString("host", Secrets.Host);
        json.WriteString("dhchap_secret", Secrets.Secret);
        json.WriteStartArray("nvme_connect");
        foreach (string command in Commands) { json.WriteStringValue(command); }
        json.WriteEndArray();
        json.WriteEndObject();
    }

    private static async ReactorTask<HostSecretRecord?> ReadSecretsAsync(ClusterSession session, string subsystem,
        string host)
    {
        ControlReply listed = await session.AskAsync(
            new ControlRequest { HostSecrets = new() { Subsystem = subsystem } }, "nothing was changed");
        return listed.HostSecretsResult.Hosts.FirstOrDefault(one => one.Host == host);
    }

    /// <returns>Null if the key sees no such subsystem. The monitors then word the refusal.</returns>
    private static SubsystemInfo? Find(ClusterMap map, string subsystem) =>
        Nqns.Resolve(map.Cluster!.Uuid, subsystem) is { } nqn
            && map.Fabrics.TryGetSubsystem(nqn, out SubsystemInfo? found) ? found : null;
}
