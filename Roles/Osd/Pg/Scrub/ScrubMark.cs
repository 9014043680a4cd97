using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Osd.Pg.Scrub;

/// <summary>Contents of a scrub's entry in a PG's log: the objects of a range are compared as of this entry.
/// docs/internals/on-disk-format.md, "PG log entries".</summary>
internal readonly record struct ScrubMark
{
    private const byte HasAfter = 1;
    private const byte HasUpTo = 2;
    private const byte Finished = 4;
    private const byte ComparesOnly = 8;
    private const byte WithHoles = 16;
    private const byte WithOldBlocks = 32;

    /// <summary>The range begins after this object; null = at the first one.</summary>
    public ObjectId? After { get; init; }

    /// <summary>The range's last object; null = everything that follows.</summary>
    public ObjectId? UpTo { get; init; }

    /// <summary>True if the whole PG has been compared: there is no range.</summary>
    public bool IsEnd { get; init; }

    /// <summary>True if the blocks have just been read: only the checksums are needed.</summary>
    public bool IsRepetition { get; init; }

    /// <summary>True if the results tell holes from stored zeros, and cover lost ranges. Marks in the logs of older
    /// releases lack it.</summary>
    public bool CoversHoles { get; init; }

    /// <summary>True if the contents of all blocks with plain CRCs are compared, even those of snapshots and of objects
    /// that change meanwhile. The previous release knows neither the lines nor the repair.</summary>
    public bool ChecksOldBlocks { get; init; }

    /// <summary>Number of objects compared before this range, in this pass.</summary>
    public ulong Objects { get; init; }

    /// <summary>The leader's wall clock, for people.</summary>
    public long WallMillis { get; init; }

    public PgOpHeader ToHeader() => new()
    {
        Kind = PgOpKind.ScrubMark,
        Flags = (byte)((After is null ? 0 : HasAfter) | (UpTo is null ? 0 : HasUpTo) | (IsEnd ? Finished : 0)
            | (IsRepetition ? ComparesOnly : 0) | (CoversHoles ? WithHoles : 0)
            | (ChecksOldBlocks ? WithOldBlocks : 0)),
        Image = After?.Image.Value ?? 0,
        ObjectIndex = After?.Index ?? 0,
        OwnerGeneration = UpTo?.Image.Value ?? 0,
        FirstBlock = unchecked((int)(UpTo?.Index ?? 0)),
        Sequence = Objects,
        LowestUnfinished = (ulong)WallMillis,
    };

    public static ScrubMark Of(in PgOpHeader op) => new()
    {
        After = (op.Flags & HasAfter) != 0 ? op.ObjectId : null,
        UpTo = (op.Flags & HasUpTo) != 0 ? new ObjectId(new ImageId(op.OwnerGeneration), unchecked((uint)op.FirstBlock))
            : null,
        IsEnd = (op.Flags & Finished) != 0,
        IsRepetition = (op.Flags & ComparesOnly) != 0,
        CoversHoles = (op.Flags & WithHoles) != 0,
        ChecksOldBlocks = (op.Flags & WithOldBlocks) != 0,
        Objects = op.Sequence,
        WallMillis = unchecked((long)op.LowestUnfinished),
    };

    /// <summary>True if the object is in the range.</summary>
    public bool Covers(ObjectId obj) =>
        !IsEnd && (After is not { } first || IsBehind(obj, first)) && (UpTo is not { } last || !IsBehind(obj, last));

    /// <summary>True if an object comes after another one, in order of image and index.</summary>
    public static bool IsBehind(ObjectId obj, ObjectId other) =>
        obj.Image.Value != other.Image.Value ? obj.Image.Value > other.Image.Value : obj.Index > other.Index;
}
