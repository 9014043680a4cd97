using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Kv;

namespace Fastblock.Roles.Osd.Sessions;

/// <summary>
/// The replicated state of one PG, apart from its objects: the sessions of its images, the last applied index, and the
/// entries still in the log that were refused when applied. The state is deterministic: replicas that apply the same
/// entries hold the same state and refuse the same entries.
/// </summary>
/// <remarks> The state is stored piece by piece before the log drops old entries. First come refused entries, then
/// changed sessions, each with the index that it covers, and last <see cref="Applied"/>. After a restart, entries above
/// a session's index are judged again. Entries at or below it that the log still holds only have their data applied
/// again, because their blocks may not be home yet. For that, the refused entries must be known.
/// </remarks>
/// <param name="blocksPerObject">Blocks per object of the pool.</param>
internal sealed class PgSessions(int blocksPerObject = DataLimits.MaxObjectBytes / Units.BlockBytes)
{
    /// <summary>Length of the stored form: applied index, epoch of the newest purge.</summary>
    private const int StoredBytes = 16;

    private readonly OrderedTable<ulong, ImageSession> _images = new();
    private readonly List<ImageSession> _dirty = [];
    private readonly SortedSet<ulong> _gone = [];

    /// <summary>The session that was found last. One entry asks for it several times.</summary>
    private ImageSession? _recent;

    /// <summary>Number of sessions that <see cref="AddTo"/> has put into the batch.</summary>
    private int _sessionsInBatch;
    private int _goneInBatch;

    /// <summary>Index of the last applied entry.</summary>
    public ulong Applied { get; private set; }

    /// <summary>Epoch of the newest map by which an image was purged here. An older map is not trusted about an image
    /// without a session: that image may have been purged.</summary>
    public Epoch PurgeEpoch { get; private set; }

    /// <summary>Sessions of all images, by ascending id.</summary>
    public List<ImageSession> Images => _images.Values;

    /// <summary>Sessions that have changed since they were stored.</summary>
    public IReadOnlyList<ImageSession> Dirty => _dirty;

    /// <summary>True if the records of removed sessions are still to be deleted.</summary>
    public bool HasRemoved => _gone.Count > 0;

    /// <summary>Entries, at or below Applied, that changed no data.</summary>
    public RefusedEntries Refused { get; } = new();

    /// <summary>The session state of an image, or null when no owner was ever seen.</summary>
    public ImageSession? Find(ImageId image) =>
        _recent?.Image == image ? _recent : _recent = _images.GetValueOrDefault(image.Value);

    /// <summary>Judges an operation by the present state. The leader asks before it proposes, but
    /// the verdict at apply counts.</summary>
    public SessionVerdict Judge(in PgOpHeader op)
    {
        ImageSession? session = Find(op.ImageId);
        switch (op.Kind)
        {
            case PgOpKind.OpenSession:
                return session?.JudgeOpen(op.OwnerGeneration) ?? SessionVerdict.Fresh;
            case PgOpKind.Write when op.IsFill:
                return session is { IsFlat: true } ? SessionVerdict.Duplicate : SessionVerdict.Fresh;
            case PgOpKind.CloseSession:
                return session is not null && session.JudgeOwner(op.OwnerGeneration) == SessionVerdict.Fresh
                    ? SessionVerdict.Fresh
                    : SessionVerdict.Duplicate;
            case PgOpKind.PurgeImage or PgOpKind.Rewrite or PgOpKind.Stamp:
                return SessionVerdict.Fresh;
            case PgOpKind.Withdrawal:
                return op.Sequence > (session?.WithdrawnAt ?? 0) ? SessionVerdict.Fresh : SessionVerdict.Duplicate;
            case PgOpKind.CutImage:
                return op.SizeGeneration > (session?.SizeGeneration ?? 0) || ContinuesCut(in op, session)
                    ? SessionVerdict.Fresh : SessionVerdict.Duplicate;
            default:
                return session is null ? SessionVerdict.UnknownSession
                    : session.Judge(op.OwnerGeneration, op.Sequence, op.LowestUnfinished);
        }
    }

    /// <summary>True if the size is set and has not changed since. Blocks beyond it may
    /// then be freed at any time.</summary>
    private static bool ContinuesCut(in PgOpHeader op, ImageSession? session) => (op.Flags & PgOpHeader.Continues) != 0
        && session is not null && op.SizeGeneration == session.SizeGeneration && op.ImageBytes == session.SizeBytes;

    /// <summary>Judges the range again when the entry is applied: the image may have been cut since the
    /// leader looked at its size.</summary>
    private SessionVerdict JudgeRange(in PgOpHeader op)
    {
        if (op.ObjectId.IsMask || op.Kind == PgOpKind.Cancel) { return SessionVerdict.Fresh; }
        ulong endBlock = ((ulong)op.ObjectIndex * (ulong)blocksPerObject) + (ulong)(op.FirstBlock + op.Blocks);
        ulong end = Find(op.ImageId)!.EndFor(op.ImageBytes, op.SizeGeneration);
        if (endBlock <= (end + Units.BlockBytes - 1) / Units.BlockBytes || Sabotage.Is(SabotageKind.CutsForgotten))
        {
            return SessionVerdict.Fresh;
        }
        Reached.Mark("osd: write beyond a cut refused at apply");
        return SessionVerdict.BeyondSize;
    }

    /// <summary>Applies the session part of the next entry.</summary>
    /// <returns>Fresh = the caller changes the objects accordingly; anything else = the
    /// entry changes no data.</returns>
    public SessionVerdict Apply(ulong index, in PgOpHeader op, ReadOnlySpan<ulong> fellows = default)
    {
        Advance(index);
        if (Find(op.ImageId) is { } stored && index <= stored.AsOf)
        {
            return Refused.Contains(index) ? SessionVerdict.Duplicate : SessionVerdict.Fresh;
        }
        SessionVerdict verdict = Judge(in op);
        switch (op.Kind)
        {
            case PgOpKind.OpenSession:
                if (verdict == SessionVerdict.Fresh)
                {
                    ImageSession session = FindOrAdd(op.ImageId);
                    _ = session.Open(op.OwnerGeneration, op.ImageBytes, op.SizeGeneration, fellows);
                    MarkDirty(session);
                }
                break;
            case PgOpKind.CloseSession:
                if (verdict == SessionVerdict.Fresh)
                {
                    ImageSession session = Find(op.ImageId)!;
                    session.Close(op.OwnerGeneration);
                    MarkDirty(session);
                }
                break;
            case PgOpKind.PurgeImage:
                PurgeEpoch = new Epoch(Math.Max(PurgeEpoch.Value, op.Sequence));
                Remove(op.ImageId);
                break;
            case PgOpKind.CutImage:
                if (verdict == SessionVerdict.Fresh)
                {
                    ImageSession session = FindOrAdd(op.ImageId);
                    if (session.TryCut(op.ImageBytes, op.SizeGeneration)) { MarkDirty(session); }
                }
                else
                {
                    Refused.Add(index);
                }
                break;
            case PgOpKind.Stamp:
                if (Find(op.ImageId) is null) { FindOrAdd(op.ImageId).Fence(0, op.ImageBytes, op.SizeGeneration); }
                break;
            case PgOpKind.Withdrawal:
                if (verdict == SessionVerdict.Fresh) { ApplyWithdrawal(in op); }
                break;
            case PgOpKind.Rewrite:
                // Beyond an image's end, or if the image is gone, holes are correct but data are not.
                if (op.PayloadBlocks > 0)
                {
                    verdict = Find(op.ImageId) is null ? SessionVerdict.UnknownSession : JudgeRange(in op);
                }
                if (verdict != SessionVerdict.Fresh) { Refused.Add(index); }
                break;
            default:
                if (verdict == SessionVerdict.Fresh) { verdict = ApplyChange(in op); }
                if (verdict != SessionVerdict.Fresh) { Refused.Add(index); }
                break;
        }
        if (op.Stamp != 0) { RaiseStamp(in op); }
        if ((op.Flags & PgOpHeader.Flat) != 0 && Find(op.ImageId) is { IsFlat: false } flat)
        {
            flat.IsFlat = !Sabotage.Is(SabotageKind.FlatForgotten);
            MarkDirty(flat);
        }
        return verdict;
    }

    /// <summary>Forgets the session of an image, if there is one.</summary>
    public void Remove(ImageId image)
    {
        _recent = null;
        if (!_images.Remove(image.Value, out ImageSession? removed)) { return; }
        if (removed.IsDirty) { _ = _dirty.Remove(removed); }
        _ = _gone.Add(image.Value);
    }

    /// <summary>Forgets the sessions of the images that a range does not meet, and deletes their records.</summary>
    /// <returns>False if the log has no room now. The call may be repeated.</returns>
    public bool TryDropForeign(PgRange range, PgId pg, KvStore kv)
    {
        Span<byte> key = stackalloc byte[PgKeys.ImageBytes];
        for (int end = Images.Count; end > 0 && Images[end - 1].Image.Value >= Band.FirstId;)
        {
            (KvBatch batch, List<ImageId> foreign) = (new(), []);
            for (; end > 0; end--)
            {
                if (range.Meets(Images[end - 1].Image)) { continue; }
                PgKeys.Image(pg, Images[end - 1].Image, key);
                if (!batch.TryDelete(key)) { break; }
                foreign.Add(Images[end - 1].Image);
            }
            if (foreign.Count > 0 && kv.CommitInParts(batch, null, out _) is not Errno.None) { return false; }
            foreign.ForEach(Remove);
            foreign.ForEach(image => _gone.Remove(image.Value));
        }
        return true;
    }

    /// <summary>Applies a write, a discard, a Fill or a Cancel that its session allows.</summary>
    private SessionVerdict ApplyChange(in PgOpHeader op)
    {
        ImageSession session = FindOrAdd(op.ImageId);
        if (op.IsFill && session.SizeBytes == 0) { session.Fence(0, op.ImageBytes, op.SizeGeneration); }
        MarkDirty(session);
        SessionVerdict verdict = JudgeRange(in op);
        if (verdict != SessionVerdict.Fresh) { return verdict; }
        if (op.IsFill) { session.Grow(op.ImageBytes, op.SizeGeneration); }
        else { session.Record(op.Sequence, op.LowestUnfinished, op.ImageBytes, op.SizeGeneration, op.OwnerGeneration); }
        return verdict;
    }

    private void ApplyWithdrawal(in PgOpHeader op)
    {
        bool isFirst = Find(op.ImageId) is null;
        ImageSession session = FindOrAdd(op.ImageId);
        if (isFirst) { session.Fence(0, op.ImageBytes, op.SizeGeneration); }
        session.WithdrawnAt = op.Sequence;
        MarkDirty(session);
    }

    /// <summary>Counts refused entries, too: their leader has given later ones at least the same stamp.</summary>
    private void RaiseStamp(in PgOpHeader op)
    {
        if (Find(op.ImageId) is not { } session || session.Stamp >= op.Stamp) { return; }
        session.Stamp = op.Stamp;
        MarkDirty(session);
    }

    /// <summary>Refuses owners of the image before this generation. The fence comes from no entry: the log ends here,
    /// and the state that continues from it includes the fence.</summary>
    public void Fence(ImageId image, ulong ownerGeneration, ulong sizeBytes, ulong sizeGeneration)
    {
        if (ownerGeneration == 0 || (Find(image)?.OwnerGeneration ?? 0) >= ownerGeneration) { return; }
        ImageSession session = FindOrAdd(image);
        session.Fence(ownerGeneration - 1, sizeBytes, sizeGeneration);
        MarkDirty(session);
    }

    /// <summary>Counts an entry without an operation for this state (a leader's no-op, a
    /// configuration) as applied.</summary>
    public void Advance(ulong index)
    {
        Invariant.Require(index == Applied + 1);
        Applied = index;
    }

    /// <summary>Highest index that any part of this state knows. Greater than
    /// <see cref="Applied"/> only after damage.</summary>
    public ulong LastKnown
    {
        get
        {
            ulong last = Math.Max(Applied, Refused.Last);
            foreach (ImageSession session in _images.Values) { last = Math.Max(last, session.AsOf); }
            return last;
        }
    }

    /// <summary>Continues after entries that are lost.</summary>
    public void SkipTo(ulong index) => Applied = Math.Max(Applied, index);

    /// <summary>Ends every session: its owner has to open the image again.</summary>
    public void FenceAll()
    {
        foreach (ImageSession session in _images.Values)
        {
            session.Fence(session.OwnerGeneration, session.SizeBytes, session.SizeGeneration);
            MarkDirty(session);
        }
    }

    /// <summary>Takes the stored index; sessions and refused entries follow.</summary>
    /// <returns>False if the record is invalid.</returns>
    public bool TryLoad(ReadOnlySpan<byte> bytes)
    {
        if (bytes.Length != StoredBytes) { return false; }
        Applied = BinaryPrimitives.ReadUInt64LittleEndian(bytes);
        PurgeEpoch = new Epoch(BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]));
        return true;
    }

    /// <summary>Takes a session that was stored or received.</summary>
    public void LoadImage(ImageSession session)
    {
        session.IsDirty = false;
        _recent = null;
        _images.Set(session.Image.Value, session);
    }

    /// <summary>Forgets everything, before another replica's state is taken over.</summary>
    public void Clear()
    {
        foreach (ImageSession session in _images.Values) { _ = _gone.Add(session.Image.Value); }
        _images.Clear();
        _recent = null;
        _dirty.Clear();
        Refused.Clear();
        Applied = 0;
        PurgeEpoch = default;
    }

    /// <summary>Takes the epoch that comes with another replica's sessions.</summary>
    public void LoadPurgeEpoch(Epoch epoch) => PurgeEpoch = epoch;

    /// <summary>Replaces everything with another replica's sessions at index <paramref name="applied"/>. None of it is
    /// stored here yet. The call may be repeated.</summary>
    public void TakeOver(PgSessions received, ulong applied)
    {
        Clear();
        Applied = applied;
        PurgeEpoch = received.PurgeEpoch;
        foreach (ImageSession session in received.Images)
        {
            LoadImage(session);
            MarkDirty(session);
        }
    }

    /// <summary>Returns the state of a PG that begins behind <paramref name="applied"/>. None of it is stored.
    /// </summary>
    public PgSessions Copy(ulong applied, PgRange range = default)
    {
        PgSessions copy = new(blocksPerObject) { Applied = applied, PurgeEpoch = PurgeEpoch };
        Span<byte> bytes = stackalloc byte[ImageSession.MaxStoredBytes];
        foreach (ImageSession session in Images)
        {
            bool isMissed = !Band.Of(session.Image).IsWide && Sabotage.Is(SabotageKind.ChildMissesSession);
            if (!range.Meets(session.Image) || isMissed) { continue; }
            bool isSound = ImageSession.TryLoad(bytes[..session.Store(bytes, applied)], out ImageSession twin);
            Invariant.Require(isSound);
            copy.LoadImage(twin);
            copy.MarkDirty(twin);
        }
        return copy;
    }

    private void MarkDirty(ImageSession session)
    {
        if (session.IsDirty) { return; }
        session.IsDirty = true;
        _dirty.Add(session);
        if (_gone.Count > 0) { _ = _gone.Remove(session.Image.Value); }
    }

    /// <summary>Adds to a batch all that is not stored yet: refused entries, forgotten images, changed sessions,
    /// and last the state record.</summary>
    /// <returns>True if the state record is in the batch. False if the batch became full before that: store it, then
    /// continue with another one.</returns>
    public bool AddTo(KvBatch batch, PgId pg)
    {
        (_sessionsInBatch, _goneInBatch) = (0, 0);
        return Refused.AddTo(batch, pg) && AddGone(batch, pg) && AddSessions(batch, pg) && AddRecord(batch, pg);
    }

    private bool AddGone(KvBatch batch, PgId pg)
    {
        if (_gone.Count == 0) { return true; } // enumerating an empty set would allocate
        Span<byte> key = stackalloc byte[PgKeys.ImageBytes];
        foreach (ulong image in _gone)
        {
            PgKeys.Image(pg, new ImageId(image), key);
            if (!batch.TryDelete(key)) { return false; }
            _goneInBatch++;
        }
        return true;
    }

    private bool AddSessions(KvBatch batch, PgId pg)
    {
        Span<byte> key = stackalloc byte[PgKeys.ImageBytes];
        Span<byte> value = stackalloc byte[ImageSession.MaxStoredBytes];
        foreach (ImageSession session in _dirty)
        {
            PgKeys.Image(pg, session.Image, key);
            if (!batch.TryPut(key, value[..session.Store(value, Applied)])) { return false; }
            _sessionsInBatch++;
        }
        return true;
    }

    private bool AddRecord(KvBatch batch, PgId pg)
    {
        Span<byte> key = stackalloc byte[PgKeys.StateBytes];
        Span<byte> record = stackalloc byte[StoredBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(record, Applied);
        BinaryPrimitives.WriteUInt64LittleEndian(record[8..], PurgeEpoch.Value);
        PgKeys.State(pg, key);
        return batch.TryPut(key, record);
    }

    /// <summary>Called when the batch of the last <see cref="AddTo"/> is in the log. Nothing may have been applied
    /// since the batch was built.</summary>
    public void OnStored()
    {
        Refused.OnStored();
        for (int i = 0; i < _sessionsInBatch; i++) { _dirty[i].IsDirty = false; }
        _dirty.RemoveRange(0, _sessionsInBatch);
        for (; _goneInBatch > 0; _goneInBatch--) { _ = _gone.Remove(_gone.Min); }
        _sessionsInBatch = 0;
    }

    private ImageSession FindOrAdd(ImageId image)
    {
        if (!_images.TryGetValue(image.Value, out ImageSession? session))
        {
            session = new ImageSession(image);
            _images.Add(image.Value, session);
            _ = _gone.Remove(image.Value);
        }
        return session;
    }
}
