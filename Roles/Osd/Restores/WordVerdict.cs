namespace Fastblock.Roles.Osd.Restores;

/// <summary>A shard's judgement of a peer's word: the position of that shard which the peer remembers.</summary>
internal enum WordVerdict : byte
{
    /// <summary>The word has not arrived on this connection.</summary>
    None = 0,

    /// <summary>The word names a position of this device's past.</summary>
    Passed = 1,

    /// <summary>The word is foreign, and it is open which side gives way.</summary>
    Disputed = 2,

    /// <summary>The word is foreign, and the cluster has gone on without it: the peer's replicas have
    /// diverged.</summary>
    Overruled = 3,
}
