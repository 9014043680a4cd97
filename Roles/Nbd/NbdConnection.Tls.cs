using System.Net;
using Fastblock.Net.Streams;

namespace Fastblock.Roles.Nbd;

/// <summary>What TLS proves about the client, and what it may do then.</summary>
internal sealed partial class NbdConnection : ITlsStreamOwner
{
    private NbdHandshake _handshake;
    private NbdExport _export; // as this client sees it; with a finder it is null during the handshake
    private IPAddress? _peer;

    void ITlsStreamOwner.OnSecured(string peerName)
    {
        _server.Stats.TlsConnections++;
        bool? writes = _server.Tls!.MayWrite(peerName);
        string? refusal = writes is null ? $"nbd.tls_clients of the server does not name '{peerName}'" : null;
        if (refusal is not null) { OnRefused(refusal); }
        if (writes == false) { _export = _export.AsReadOnly(); }
        NbdHandshake plain = _handshake;
        _handshake = new NbdHandshake(_export, NbdTlsRule.Active) { Refusal = refusal, Offer = Offer };
        _handshake.ContinueAfter(plain);
    }

    void ITlsStreamOwner.OnHandshakeFailed(string reason) => OnRefused($"TLS: {reason}");

    private void OnRefused(string reason)
    {
        _server.Stats.TlsRefusals++;
        _server.Tls!.OnRefused(_server.Reactor, _peer, reason);
    }
}
