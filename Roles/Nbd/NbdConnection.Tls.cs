using System.Net;
using Fastblock.Net.Streams;

namespace Fastblock.Roles.Nbd;

/// <summary>What TLS proves about the client, and what it may do then.</summary>
internal sealed partial class NbdConnection : ITlsStreamOwner
{
    private const string NoProof = "this server has no keys for TLS, and so serves only root and its own user on its "
        + "machine: start it with --tls-dir, --trust-network, or --socket and --socket-group";

    private NbdHandshake _handshake = null!;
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
        if (!_server.Refusals.ShouldSay(_server.Reactor.NowNanos, out long others)) { return; }
        string more = others > 0 ? $"; {others} others before" : "";
        _server.Log.Warn($"the client at {_peer?.ToString() ?? "a local socket"} was refused: {reason}{more}");
    }
}
