using Fastblock.Native.OpenSsl;

namespace Fastblock.Net.Transport;

/// <summary>The keys of a process, and what it knows about those of others. Transports ask it on every thread, so an
/// implementation answers from immutable snapshots.</summary>
internal interface IKeyRing
{
    /// <summary>Null = this process has no key yet, and connects without one.</summary>
    OwnKey? Own { get; }

    /// <summary>True if peers without a key are let in.</summary>
    bool AdmitsPlain { get; }

    /// <summary>True if connections have to be encrypted, not only signed.</summary>
    bool Encrypts { get; }

    /// <summary>True if the node at this address has a key: it is reached with keys only, so that nobody can take its
    /// place.</summary>
    bool Protects(NetAddress address);

    /// <summary>True if the key that an OSD has proved counts no more: it was replaced, or the OSD removed.</summary>
    bool IsRetired(PeerIdentity osd) => false;

    /// <summary>Judges a certificate whose key the peer has proved to hold.</summary>
    /// <param name="identity">The peer; null if it is refused.</param>
    /// <returns>Null, or the reason for the refusal, which is sent to the peer.</returns>
    string? Judge(Certificate certificate, out PeerIdentity? identity);
}
