namespace Fastblock.Raft;

/// <summary>A voter's answer in one round of an election.</summary>
internal enum Ballot : byte
{
    /// <summary>No answer yet, or a refusal.</summary>
    None,

    Granted,

    /// <summary>Granted, but the voter may have acknowledged entries that the candidate lacks.</summary>
    Doubtful,

    /// <summary>Not granted, and not worth waiting for: the voter has no replica that could lead.</summary>
    Abstained,
}
