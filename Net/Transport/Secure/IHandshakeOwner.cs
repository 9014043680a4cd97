namespace Fastblock.Net.Transport.Secure;

/// <summary>The owner of a connection that is in its handshake.</summary>
internal interface IHandshakeOwner
{
    /// <summary>Takes the outcome of one step, on the connection's reactor.</summary>
    void OnHandshakeStep(PendingHandshake handshake);
}
