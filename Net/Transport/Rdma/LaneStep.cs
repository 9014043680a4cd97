namespace Fastblock.Net.Transport.Rdma;

/// <summary>First byte of a frame of type Lane. The number of the attempt follows.</summary>
internal enum LaneStep : byte
{
    /// <summary>The connecting side begins an attempt.</summary>
    Want = 1,

    /// <summary>The accepting side listens: port and ticket.</summary>
    Offer = 2,

    /// <summary>The last frame of this direction over TCP. The connecting side sends it first.</summary>
    Switch = 3,

    /// <summary>The attempt has failed: the cause as text.</summary>
    GiveUp = 4,
}
