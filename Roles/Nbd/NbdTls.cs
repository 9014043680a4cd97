using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Tls.Keys;

namespace Fastblock.Roles.Nbd;

/// <summary>Decides which clients of an NBD server must use TLS, and what they may do then. One for all
/// cores.</summary>
/// <param name="isRequired">True if even trusted clients must use it.</param>
internal sealed class NbdTls(bool isRequired, TlsFolder keys, IReadOnlyList<string> clients)
{
    private volatile Dictionary<string, bool> _clients = Parse(clients);

    /// <summary>Reads the keys. Throws an <see cref="OperatorException"/> if they cannot be used.</summary>
    /// <returns>Null if clients cannot have TLS.</returns>
    public static NbdTls? TryCreate(NbdServeOptions options, IReadOnlyList<string> clients, Log log)
    {
        if (options.TlsDir.Length == 0) { return null; }
        TlsFolder keys = new(options.TlsDir, "nbd.tls_dir", asksClients: true, log);
        return new NbdTls(options.RequiresTls, keys, clients);
    }

    public TlsFolder Keys => keys;

    /// <summary>Changes the rights of clients; counts from their next connection. From any thread.</summary>
    public void Change(IReadOnlyList<string> clients) => _clients = Parse(clients);

    /// <param name="isTrusted">True if the client need not prove who it is.</param>
    public NbdTlsRule RuleFor(bool isTrusted) => isTrusted && !isRequired ? NbdTlsRule.Offered : NbdTlsRule.Required;

    /// <summary>Returns whether a client that has proved its name may write; null = it may not even read.</summary>
    public bool? MayWrite(string name)
    {
        Dictionary<string, bool> clients = _clients;
        return clients.Count == 0 ? true : clients.TryGetValue(name, out bool writes) ? writes : null;
    }

    /// <summary>Splits NAME:read or NAME:write.</summary>
    /// <returns>False if the text is neither.</returns>
    public static bool TrySplit(string text, out string name, out bool writes)
    {
        int colon = text.LastIndexOf(':');
        name = colon > 0 ? text[..colon] : "";
        writes = text.AsSpan(colon + 1).SequenceEqual("write");
        return name.Length > 0 && (writes || text.AsSpan(colon + 1).SequenceEqual("read"));
    }

    private static Dictionary<string, bool> Parse(IReadOnlyList<string> clients)
    {
        Dictionary<string, bool> parsed = [];
        foreach (string text in clients)
        {
            if (TrySplit(text, out string name, out bool writes)) { parsed[name] = writes; }
        }
        return parsed;
    }
}
