using System;

namespace Fastblock.Native.Rdma;

/// <summary>The owner of an <see cref="RdmaEndpoint"/>. Called inside the reactor's loop, never from within the call
/// that was the cause, and not after <see cref="RdmaEndpoint.Close"/>, but for completions.</summary>
internal interface IRdmaHandler
{
    /// <summary>Called when a listener listens, when the route to a peer is known, or when an endpoint has moved to
    /// this reactor.</summary>
    void OnReady(RdmaEndpoint endpoint) { }

    /// <summary>Called on a listener's owner for a peer that wants to connect. The owner sets the handler of the
    /// request and accepts it, or closes it.</summary>
    /// <param name="data">Private data of the peer, perhaps followed by zeros.</param>
    void OnRequest(RdmaEndpoint request, ReadOnlySpan<byte> data) => request.Close();

    void OnEstablished(RdmaEndpoint endpoint) { }

    /// <summary>Called when the endpoint cannot go on. The owner closes it.</summary>
    /// <param name="why">Cause for the operator; null = the peer has disconnected.</param>
    void OnFailed(RdmaEndpoint endpoint, string? why);

    /// <summary>Receives the outcome of a request. Goes on while the endpoint closes.</summary>
    void OnCompletion(RdmaEndpoint endpoint, in Completion completion) { }
}
