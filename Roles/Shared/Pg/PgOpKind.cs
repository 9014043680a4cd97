namespace Fastblock.Roles.Shared.Pg;

/// <summary>Effect of a PG's log entry on its state. Values are on disk and wire.</summary>
internal enum PgOpKind : byte
{
    None = 0,

    /// <summary>Announces a new owner of an image; every older generation is fenced from here on.</summary>
    OpenSession = 1,

    /// <summary>The owner has closed the image: later requests of its generation are refused.</summary>
    CloseSession = 2,

    /// <summary>Whole blocks; the leader has merged fragments at propose time.</summary>
    Write = 3,

    /// <summary>Whole blocks become holes and read as zeros.</summary>
    Discard = 4,

    /// <summary>Same as Discard, but partly covered edge blocks, merged by the leader, travel as payload.</summary>
    WriteZeroes = 5,

    /// <summary>Frees everything that the PG holds of a deleted image.</summary>
    PurgeImage = 6,

    /// <summary>The image became smaller: sets its new size, and frees what lies beyond.</summary>
    CutImage = 7,

    /// <summary>Raises the stamp of an image, so that no later entry changes the snapshots up to it.</summary>
    Stamp = 8,

    /// <summary>Finishes a sequence of a session, and changes no data.</summary>
    Cancel = 9,

    /// <summary>Notes the epoch of the map in which readers have lost an image. It changes no data.</summary>
    Withdrawal = 10,

    /// <summary>Changes nothing. Marks the index at which a scrub compares the replicas;
    /// its fields name the objects.</summary>
    ScrubMark = 16,

    /// <summary>Writes a block again with the contents that most replicas have, after a scrub found a replica that
    /// differs. Belongs to no session. No payload = the block is a hole.</summary>
    Rewrite = 17,

    /// <summary>Gives half of the PG's objects to a new PG.</summary>
    Split = 25,
}
