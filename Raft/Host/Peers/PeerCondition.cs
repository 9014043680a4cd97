namespace Fastblock.Raft.Host.Peers;

/// <summary>What the role knows of a peer beyond the state of its connection. The default is a sound peer.</summary>
/// <param name="IsShunned">The peer says that it should lead only where no other voter can.</param>
/// <param name="IsSlow">The peer says that it is much slower than others. No write waits for room in its log.</param>
/// <param name="IsOnProbation">This node has lost the peer repeatedly. The fault may be this node's own.</param>
/// <param name="IsAway">The peer has not answered for an election timeout.</param>
/// <param name="IsSilent">The peer has not answered for seconds, even if connections to it come up.</param>
internal readonly record struct PeerCondition(bool IsShunned, bool IsSlow, bool IsOnProbation, bool IsAway,
    bool IsSilent)
{
    /// <summary>True if a working leader may give way to the peer, where the map prefers it.</summary>
    public bool MayBePreferred => !IsShunned && !IsOnProbation && !IsSilent;
}
