using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.HostKeys;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Fabrics;

/// <summary>Keeps the secrets by which NVMe hosts prove who they are. The map only says which hosts have one. Secrets
/// leave the monitors only as an answer to a gateway.</summary>
internal sealed class HostSecretCommands(MonFacts facts, SubsystemCommands subsystems)
{
    public const string Secrets = "secret/nvme/";

    /// <summary>Returns the key of a subsystem's secrets in the store, outside the part that can be watched.</summary>
    public static string KeyOf(string subsystem) => Secrets + subsystem;

    /// <summary>Lets a host connect that proves who it is, or changes its secrets.</summary>
    public MonVerdict Set(HostSecretRequest request, Rights rights)
    {
        if (!subsystems.TryFind(request.Subsystem, out SubsystemInfo subsystem, out MonVerdict refusal))
        {
            return refusal;
        }
        HostSecretRecord given = request.Host ?? new HostSecretRecord();
        if (!Nqns.IsValid(given.Host)) { return SubsystemCommands.NoHost(given.Host); }
        if (WhyWrong(given) is { } wrong) { return Invalid(wrong); }
        HostSecretsRecord secrets = Read(facts.Store, subsystem);
        HostSecretRecord host = FindOrAdd(secrets, given.Host);
        if (request.IfNone && (host.Secret.Length > 0 || host.TlsKey.Length > 0))
        {
            return Refuse(ControlStatus.StatusExists, $"host {given.Host} has a secret already");
        }
        if (given.Secret.Length > 0) { host.Secret = given.Secret; }
        if (given.ControllerSecret.Length > 0) { host.ControllerSecret = given.ControllerSecret; }
        if (given.TlsKey.Length > 0) { host.TlsKey = given.TlsKey; }
        if (host.Secret.Length == 0 && (host.TlsKey.Length == 0 || host.ControllerSecret.Length > 0))
        {
            return Invalid("a secret of the host is needed: the subsystem's own is of no use without it");
        }
        if (host.TlsKey.Length == 0 && subsystem.TryGetSecured(given.Host, out SecuredHost before) && before.HasTls)
        {
            return Invalid($"host {given.Host} connects by TLS, and its key was lost in 'mon recover': give it a TLS "
                + "key, too, or deny it first");
        }
        SortedSet<string> hosts = new(subsystem.Hosts, StringComparer.Ordinal) { given.Host };
        subsystem = subsystems.Owners.ChangedBy(subsystem, rights, letsIn: true);
        return subsystems.Put(subsystem with { Hosts = [.. hosts] }, secrets);
    }

    /// <summary>Tells a gateway the secrets of a subsystem's hosts.</summary>
    public MonVerdict List(HostSecretsRequest request) =>
        subsystems.TryFind(request.Subsystem, out SubsystemInfo subsystem, out MonVerdict refusal)
            ? Answer(new ControlReply { HostSecretsResult = Read(facts.Store, subsystem) }) : refusal;

    /// <summary>Reads the secrets of a subsystem. An older monitor may have left some of hosts that are gone: these are
    /// left out. So are all, if 'mon recover' has brought a map in which they had changed: nothing tells which of them
    /// were revoked.</summary>
    public static HostSecretsRecord Read(MonStore store, SubsystemInfo subsystem)
    {
        HostSecretsRecord kept = new() { Version = subsystem.SecretsVersion };
        if (!store.TryGet(KeyOf(subsystem.Nqn), out StoreValue value)
            || !ProtoReader.TryParse(HostSecretsRecord.Parser, value.Bytes, out HostSecretsRecord record)
            || (record.Version != subsystem.SecretsVersion && !Sabotage.Is(SabotageKind.OldSecretsServed)))
        {
            return kept;
        }
        foreach (HostSecretRecord host in record.Hosts)
        {
            if (subsystem.TryGetSecured(host.Host, out _)) { kept.Hosts.Add(host); }
        }
        return kept;
    }

    private static HostSecretRecord FindOrAdd(HostSecretsRecord secrets, string nqn)
    {
        int at = 0;
        while (at < secrets.Hosts.Count && string.CompareOrdinal(secrets.Hosts[at].Host, nqn) < 0) { at++; }
        if (at == secrets.Hosts.Count || secrets.Hosts[at].Host != nqn)
        {
            secrets.Hosts.Insert(at, new HostSecretRecord { Host = nqn });
        }
        return secrets.Hosts[at];
    }

    private static string? WhyWrong(HostSecretRecord given)
    {
        if (given.Secret.Length > 0 && ChapSecret.Read(given.Secret, out _) is { } host)
        {
            return $"the host's secret is not one: {host}";
        }
        if (given.ControllerSecret.Length > 0 && ChapSecret.Read(given.ControllerSecret, out _) is { } own)
        {
            return $"the subsystem's secret is not one: {own}";
        }
        if (given.TlsKey.Length > 0 && TlsSecret.Read(given.TlsKey, out _) is { } tls)
        {
            return $"the TLS key is not one: {tls}";
        }
        return null;
    }
}
