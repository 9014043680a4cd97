using System;

namespace Fastblock.Net.Transport;

/// <summary>Rules about keys that every transport follows. Each reason is sent to the refused peer.</summary>
internal static class KeyRules
{
    /// <summary>Reason for refusing a peer with a key where the accepting process has none.</summary>
    public const string NoKeyHere = "this server has no key yet";

    /// <summary>Returns the key with which this process connects to an address; null = it connects without
    /// one.</summary>
    public static OwnKey? KeyFor(IKeyRing? keys, NetAddress address) =>
        keys is { Own: { } own } && keys.Protects(address) ? own : null;

    /// <summary>True if a connection that this process has made would be made otherwise now: with another key at
    /// either end, or encrypted. Only this end's key counts for a connection that is not up.</summary>
    /// <param name="shown">Key with which it was made.</param>
    public static bool IsOutdated(IKeyRing? keys, NetAddress address, OwnKey? shown, IConnection connection)
    {
        if (KeyFor(keys, address) != shown) { return true; }
        if (keys is null || shown is null || !connection.IsUp) { return false; }
        return (keys.Encrypts && !connection.PeerHello.IsEncrypted)
            || (connection.PeerHello.Identity is { Role: PeerRole.Osd } osd && keys.IsRetired(osd));
    }

    /// <summary>True if a process insists on encrypted connections. Monitors always do: what they say is
    /// secret.</summary>
    public static bool MustSeal(IKeyRing keys, OwnKey own) =>
        keys.Encrypts || own.Certificate.Name.StartsWith("mon.", StringComparison.Ordinal);

    /// <summary>Judges a peer that shows no key.</summary>
    /// <returns>Null, or the reason for refusing it.</returns>
    public static string? JudgePlain(IKeyRing? keys) =>
        keys is null or { AdmitsPlain: true } ? null : "a key is needed: --key FILE";

    /// <summary>Compares what a hello says with what its sender has proved.</summary>
    /// <returns>Null, or the reason for refusing the peer.</returns>
    public static string? Compare(in Hello hello, PeerIdentity? identity) =>
        identity is null || (identity.Role == hello.Role && identity.NodeId == hello.NodeId) ? null
            : $"the key is that of {identity.Name}, not of {NameOf(in hello)}";

    /// <summary>Compares what a server answers with what it has proved. The key of a client does not make a
    /// server.</summary>
    /// <inheritdoc cref="Compare"/>
    public static string? CompareAnswer(in Hello hello, PeerIdentity? identity) =>
        identity is { Role: PeerRole.Client } ? $"the key is that of {identity.Name}, not of a server"
            : Compare(in hello, identity);

    private static string NameOf(in Hello hello) => hello.Role switch
    {
        PeerRole.Osd => $"osd.{hello.NodeId}",
        PeerRole.Mon => $"mon.{hello.NodeId}",
        _ => "a client",
    };
}
