using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Images.Routing;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Management;

namespace Fastblock.Roles.Nvmf.Service;

/// <summary>The methods of the management socket. Names, parameters and results are those of SPDK's rpc.py, where they
/// mean the same here. What they change are the cluster's records, so all gateways follow.</summary>
internal sealed class NvmfRpc : IRpcMethods
{
    private const long AnswerNanos = 10 * Units.NanosPerSecond;

    /// <summary>Includes the wait for gateways and their fence. rpc.py gives up after 60 s.</summary>
    private const long ChangeNanos = 30 * Units.NanosPerSecond;

    /// <summary>Serial number that rpc.py sends if its user gave none.</summary>
    private const string NoSerial = "00000000000000000000";

    private readonly ClusterSession _session;
    private readonly Gateway _gateway;
    private readonly RpcKeyring _keyring;
    private readonly SubsystemAdmin _changes;
    private readonly SortedDictionary<string, Func<RpcParameters, ReactorTask<Action<Utf8JsonWriter>>>> _methods;

    public NvmfRpc(ClusterSession session, Gateway gateway, OsdLinks links)
    {
        _changes = new SubsystemAdmin(new MonCalls(session.Mon, ChangeNanos), links);
        (_session, _gateway) = (session, gateway);
        _keyring = new RpcKeyring(session.Reactor);
        _methods = new(StringComparer.Ordinal)
        {
            ["keyring_file_add_key"] = _keyring.AddAsync,
            ["keyring_file_remove_key"] = _keyring.RemoveAsync,
            ["keyring_get_keys"] = _keyring.ListAsync,
            ["nvmf_create_subsystem"] = CreateAsync,
            ["nvmf_delete_subsystem"] = DeleteAsync,
            ["nvmf_get_subsystems"] = GetAsync,
            ["nvmf_subsystem_add_host"] = given => HostAsync(given, deny: false),
            ["nvmf_subsystem_add_listener"] = AddListenerAsync,
            ["nvmf_subsystem_add_ns"] = AddNamespaceAsync,
            ["nvmf_subsystem_allow_any_host"] = AllowAnyAsync,
            ["nvmf_subsystem_remove_host"] = given => HostAsync(given, deny: true),
            ["nvmf_subsystem_remove_ns"] = RemoveNamespaceAsync,
            ["nvmf_subsystem_set_keys"] = given => HostAsync(given, deny: false),
            ["rpc_get_methods"] = GetMethodsAsync,
            ["spdk_get_version"] = GetVersionAsync,
        };
    }

    /// <summary>True if the gateway listens for other machines, and trusts no network.</summary>
    public required bool NeedsProof { get; init; }

    public async ReactorTask<Action<Utf8JsonWriter>?> CallAsync(string method, RpcParameters parameters) =>
        _methods.TryGetValue(method, out Func<RpcParameters, ReactorTask<Action<Utf8JsonWriter>>>? run)
            ? await run(parameters) : null;

    private async ReactorTask<Action<Utf8JsonWriter>> CreateAsync(RpcParameters given)
    {
        SubsystemCreateRequest request = new()
        {
            Subsystem = given.RequiredText("nqn"),
            AnyHost = given.Flag("allow_any_host"),
        };
        string? serial = given.Text("serial_number");
        if (serial is not (null or NoSerial)) { request.Serial = serial; }
        // Model, limits and ANA are the same for all subsystems.
        given.Ignore("tgt_name", "model_number", "max_namespaces", "ana_reporting", "min_cntlid", "max_cntlid");
        given.End();
        if (request.AnyHost) { RequireTrust("'allow_any_host'"); }
        return await AskAsync(new ControlRequest { SubsystemCreate = request }, "the subsystem was not made");
    }

    private async ReactorTask<Action<Utf8JsonWriter>> DeleteAsync(RpcParameters given)
    {
        SubsystemRemoveRequest request = new() { Subsystem = given.RequiredText("nqn"), Force = true };
        given.Ignore("tgt_name");
        given.End();
        return await AskAsync(new ControlRequest { SubsystemRemove = request }, "the subsystem was not removed");
    }

    private async ReactorTask<Action<Utf8JsonWriter>> AddNamespaceAsync(RpcParameters given)
    {
        string nqn = given.RequiredText("nqn");
        RpcParameters one = given.Group("namespace");
        ImageSpec image = ImageSpec.ParseImageOrSnapshot(one.RequiredText("bdev_name"));
        long nsid = one.Number("nsid") ?? 0;
        long? blockBytes = one.Number("block_size");
        bool isLarge = blockBytes is { } bytes && VolumeAddition.IsLarge(bytes, $"'block_size' {bytes}");
        one.End(); // identifiers are given by the cluster
        given.Ignore("tgt_name");
        given.End();
        ControlRequest request = VolumeAddition.RequestOf(nqn, image, NsidOf(nsid), isLarge);
        request.NamespaceAdd.SmallBlocks = blockBytes is not null && !isLarge;
        ControlReply reply = await RequestAsync(request, $"image '{image}' was not added");
        return json => json.WriteNumberValue(reply.SubsystemResult?.Nsid ?? 0);
    }

    private async ReactorTask<Action<Utf8JsonWriter>> RemoveNamespaceAsync(RpcParameters given)
    {
        NamespaceRemoveRequest request = new()
        {
            Subsystem = given.RequiredText("nqn"),
            Nsid = NsidOf(given.Number("nsid") ?? throw Refused("'nsid' is missing")),
        };
        given.Ignore("tgt_name");
        given.End();
        return await AskAsync(new ControlRequest { NamespaceRemove = request }, "the volume was not removed");
    }

    private async ReactorTask<Action<Utf8JsonWriter>> HostAsync(RpcParameters given, bool deny)
    {
        SubsystemHostRequest request = new()
        {
            Subsystem = given.RequiredText("nqn"),
            Host = given.RequiredText("host"),
            Deny = deny,
        };
        ControlRequest change = new() { SubsystemHost = request };
        if (!deny)
        {
            HostSecretRecord secrets = new()
            {
                Host = request.Host,
                Secret = await _keyring.ReadAsync(given.Text("dhchap_key"), isTls: false),
                ControllerSecret = await _keyring.ReadAsync(given.Text("dhchap_ctrlr_key"), isTls: false),
                TlsKey = await _keyring.ReadAsync(given.Text("psk"), isTls: true),
            };
            if (secrets.Secret.Length + secrets.ControllerSecret.Length + secrets.TlsKey.Length > 0)
            {
                change.HostSecret = new HostSecretRequest { Subsystem = request.Subsystem, Host = secrets };
            }
        }
        given.Ignore("tgt_name");
        given.End();
        if (!deny && change.HostSecret is null && !IsSecured(request))
        {
            RequireTrust("a host without 'dhchap_key' or 'psk'");
        }
        return await AskAsync(change, "nothing was changed");
    }

    private async ReactorTask<Action<Utf8JsonWriter>> AllowAnyAsync(RpcParameters given)
    {
        SubsystemHostRequest request = new()
        {
            Subsystem = given.RequiredText("nqn"),
            AnyHost = true,
            Deny = !given.Flag("allow_any_host"),
        };
        given.Ignore("tgt_name");
        given.End();
        if (!request.Deny) { RequireTrust("'allow_any_host'"); }
        return await AskAsync(new ControlRequest { SubsystemHost = request }, "nothing was changed");
    }

    /// <summary>Accepts an address at which the gateways listen already: their settings name the addresses.</summary>
    private async ReactorTask<Action<Utf8JsonWriter>> AddListenerAsync(RpcParameters given)
    {
        await ReactorTask.Completed;
        string nqn = given.RequiredText("nqn");
        RpcParameters address = given.Group("listen_address");
        string kind = address.RequiredText("trtype"), host = address.RequiredText("traddr"),
            port = address.Text("trsvcid") ?? "4420";
        address.Ignore("adrfam");
        address.End();
        given.Ignore("tgt_name", "secure_channel", "ana_state");
        given.End();
        Require(nqn);
        foreach (PortRecord one in _gateway.Ports)
        {
            bool isSame = one.Address.Address.ToString() == host && one.Address.Port.ToString() == port;
            if (isSame && kind.Equals(one.IsRdma ? "RDMA" : "TCP", StringComparison.OrdinalIgnoreCase)) { return True; }
        }
        throw Refused($"no gateway listens at {host}:{port} by {kind}: start one with 'fastblock nvmf --listen'");
    }

    private async ReactorTask<Action<Utf8JsonWriter>> GetAsync(RpcParameters given)
    {
        await ReactorTask.Completed;
        string? nqn = given.Text("nqn");
        given.Ignore("tgt_name");
        given.End();
        if (nqn is not null) { Require(nqn); }
        return json => NvmfRpcResults.Subsystems(json, _gateway, nqn);
    }

    private async ReactorTask<Action<Utf8JsonWriter>> GetMethodsAsync(RpcParameters given)
    {
        await ReactorTask.Completed;
        given.Ignore("current", "include_aliases");
        given.End();
        return json =>
        {
            json.WriteStartArray();
            foreach (string method in _methods.Keys) { json.WriteStringValue(method); }
            json.WriteEndArray();
        };
    }

    private static async ReactorTask<Action<Utf8JsonWriter>> GetVersionAsync(RpcParameters given)
    {
        await ReactorTask.Completed;
        given.End();
        return NvmfRpcResults.Version;
    }

    private async ReactorTask<Action<Utf8JsonWriter>> AskAsync(ControlRequest request, string doing)
    {
        _ = await RequestAsync(request, doing);
        return True;
    }

    /// <summary>Asks the monitors, and waits until this gateway knows the change: a script goes on with it.</summary>
    private async ReactorTask<ControlReply> RequestAsync(ControlRequest request, string doing)
    {
        ControlReply reply = await _changes.ChangeAsync(request);
        ClusterSession.Require(VolumeAddition.Explain(request, reply), doing);
        _ = await _session.Mon.WaitForEpochAsync(new Epoch(reply.Revision), AnswerNanos);
        await _session.Reactor.Delay(0);
        return reply;
    }

    private bool IsSecured(SubsystemHostRequest request) =>
        _gateway.Subsystems.Any(one => one.Nqn == request.Subsystem && one.TryGetSecured(request.Host, out _));

    /// <summary>Refuses hosts that this gateway would not serve at its addresses. The answer of a method has no room
    /// for a secret, or for a note.</summary>
    private void RequireTrust(string what)
    {
        if (!NeedsProof) { return; }
        throw Refused($"{what} needs a trusted network: start this gateway with {TrustedNetworks.OptionName} "
            + "ADDR/BITS, or give each host a secret");
    }

    private void Require(string nqn)
    {
        if (_gateway.HasSubsystem(nqn)) { return; }
        throw new OperatorException(ExitCode.NotFound, $"there is no subsystem '{nqn}'");
    }

    private static uint NsidOf(long nsid) => nsid <= ClusterLimits.MaxNamespaces ? (uint)nsid
        : throw Refused($"'nsid' {nsid}: must be 1 to {ClusterLimits.MaxNamespaces}");

    private static void True(Utf8JsonWriter json) => json.WriteBooleanValue(true);

    private static OperatorException Refused(string text) => new(ExitCode.Usage, text);
}
