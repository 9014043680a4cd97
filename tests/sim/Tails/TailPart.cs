namespace Fastblock.Tests.Sim.Tails;

/// <summary>The part of a batch that a disk corrupts.</summary>
public enum TailPart
{
    /// <summary>One bit of a payload. The records stay readable.</summary>
    Payload,

    /// <summary>One bit behind the head.</summary>
    Records,

    /// <summary>One bit of the head.</summary>
    Head,
}
