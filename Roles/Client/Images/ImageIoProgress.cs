namespace Fastblock.Roles.Client.Images;

/// <summary>Progress of the image with an I/O; private to the image.</summary>
internal struct ImageIoProgress
{
    /// <summary>Bytes from the start that have been cut into parts.</summary>
    public long IssuedBytes;

    /// <summary>Bytes of zeros that have had their turns at the image's limits.</summary>
    public long BookedBytes;

    /// <summary>Id of the newest snapshot that a change follows.</summary>
    public ulong Stamp;

    /// <summary>Time from which a change has waited for a snapshot.</summary>
    public long HeldNanos;

    /// <summary>Parts made so far, which is also the number of the next read piece.</summary>
    public int PartsMade;

    public int PartsInFlight;

    /// <summary>True while the I/O waits in the client's queue for a free request.</summary>
    public bool IsStalled;

    /// <summary>True if nothing is stored in the range: the only part asks whether this
    /// client still owns the image.</summary>
    public bool OnlyAsks;

    /// <summary>Bit i = sector i is a hole in an encrypted image. Of the last part of a Read; for a CompareAndWrite, of
    /// the expected contents.</summary>
    public ulong Holes;

    /// <summary>True if a part of a trim has found no room. The trim fails only at its end: other parts may free some.
    /// </summary>
    public bool LackedRoom;

    /// <summary>True while parts of the I/O are being made.</summary>
    public bool IsIssuing;
}
