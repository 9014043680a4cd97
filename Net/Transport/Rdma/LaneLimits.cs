using Fastblock.Native.Base;

namespace Fastblock.Net.Transport.Rdma;

/// <summary>Sizes on which both ends of a lane agree.</summary>
internal static class LaneLimits
{
    /// <summary>Largest message, and the size of a slot in the shared receive queue.</summary>
    public const int MessageBytes = (int)(8 * Units.KiB);

    /// <summary>Size from which a part of a payload goes straight from buffer to buffer. For less, two copies are
    /// cheaper than the round trip of ask and grant.</summary>
    public const int DirectBytes = (int)(32 * Units.KiB);

    /// <summary>Maximum number of asks whose bytes are not sent yet. Further parts are copied.</summary>
    public const int MaxAsks = 32;

    /// <summary>Number of credits that a sender has from the start.</summary>
    public const int OwnCredits = 8;

    /// <summary>Maximum number of credits, with those that are lent.</summary>
    public const int MaxCredits = 72;
}
