namespace Fastblock.Roles.Nbd;

/// <summary>State of a handshake after it has read bytes.</summary>
internal enum HandshakeStep : byte
{
    /// <summary>Continues when more bytes arrive.</summary>
    More,

    /// <summary>Everything that follows is encrypted, and a new handshake begins there.</summary>
    StartTls,

    /// <summary>Waits for the answer to its question, or for the export's writer. The option is read again.</summary>
    Ask,

    /// <summary>Complete: commands follow.</summary>
    Transmission,

    /// <summary>The client wants to leave: send the remaining output and close.</summary>
    Bye,

    /// <summary>Close at once: the bytes are not NBD, or they name an unknown export in an option that has no error
    /// reply.</summary>
    Refuse,
}
