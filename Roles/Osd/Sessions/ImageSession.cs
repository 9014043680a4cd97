using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;

namespace Fastblock.Roles.Osd.Sessions;

/// <summary>
/// The record that one PG keeps of one image: the highest owner generation, whether that owner's session is open, the
/// size, and which of its requests were applied. The record is replicated state: only applied entries change it, and it
/// is the same on every replica. Writers that share the image with the newest one are its *fellows*.
/// </summary>
internal sealed class ImageSession(ImageId image)
{
    /// <inheritdoc cref="SessionWindow.Size"/>
    public const int WindowSize = SessionWindow.Size;

    /// <summary>Longest stored form: numbers, and the window of each open writer.</summary>
    public const int MaxStoredBytes =
        StampedNumbersBytes + sizeof(ulong) + SessionWindow.BitsBytes + (DataLimits.MaxFellows * FellowBytes);

    private const int FellowBytes = 16 + SessionWindow.BitsBytes;

    // The stored state has these flags in its first byte, and the number of fellows in its second.
    private const ulong OpenFlag = 1, FlatFlag = 2, WithdrawnFlag = 4;

    private const int NumbersBytes = 56;

    /// <summary>Length of the numbers if they include a stamp.</summary>
    private const int StampedNumbersBytes = 64;

    /// <summary>Length of the numbers in records written before sizes had a generation.</summary>
    private const int OldNumbersBytes = 48;

    private SessionWindow _newest = new(0);
    private SessionWindow[] _fellows = [];

    public ImageId Image { get; } = image;
    public ulong OwnerGeneration { get; private set; }
    public bool IsOpen { get; private set; }

    /// <summary>Largest size of <see cref="SizeGeneration"/> that any leader knew;
    /// writes beyond it are refused.</summary>
    public ulong SizeBytes { get; private set; }

    /// <summary>Number of cuts of the image. Within one generation the size only grows, so the larger of
    /// two sizes is the newer one. A higher generation is newer than any size of a lower one. Only a cut
    /// and the first opening raise it.</summary>
    public ulong SizeGeneration { get; private set; }

    public ulong LowestUnfinished => _newest.LowestUnfinished;

    /// <summary>True if the image was a clone, and may have holes that neither inherit nor are masked.</summary>
    public bool IsFlat { get; set; }

    public int FellowCount => _fellows.Length;

    /// <summary>Length of the stored form.</summary>
    public int StoredBytes => (Stamp == 0 ? NumbersBytes : StampedNumbersBytes)
        + (IsOpen ? SessionWindow.BitsBytes : 0) + (_fellows.Length * FellowBytes)
        + (WithdrawnAt == 0 ? 0 : sizeof(ulong));

    /// <summary>Highest stamp of the applied entries. No later entry changes a snapshot up to this id.</summary>
    public ulong Stamp { get; set; }

    /// <summary>Epoch of the newest map in which readers have lost the image; 0 = none.</summary>
    public ulong WithdrawnAt { get; set; }

    /// <summary>Index of the last entry that the loaded session covers. The session may have been stored later
    /// than the PG's state record.</summary>
    public ulong AsOf { get; private set; }

    /// <summary>True if changed since last stored; maintained by <see cref="PgSessions"/>.</summary>
    public bool IsDirty { get; set; }

    /// <summary>True if the objects have every change with a lower stamp.</summary>
    /// <param name="appliedIndex">Of the PG. After a start, the session may be ahead of it.</param>
    public bool HasApplied(ulong stamp, ulong appliedIndex) => Stamp >= stamp && AsOf <= appliedIndex;

    /// <summary>Judges a write-like request and changes nothing. The leader asks before it proposes,
    /// every replica when it applies.</summary>
    /// <param name="lowestUnfinished">Lowest unfinished sequence that the request names. It may be far ahead of what
    /// was applied: requests that were refused for lack of room have sequences, too, and leave no trace here.</param>
    public SessionVerdict Judge(ulong ownerGeneration, ulong sequence, ulong lowestUnfinished)
    {
        SessionVerdict owner = JudgeOwner(ownerGeneration);
        return owner == SessionVerdict.Fresh ? WindowOf(ownerGeneration).Judge(sequence, lowestUnfinished) : owner;
    }

    /// <summary>Judges the owner alone, as for a read.</summary>
    public SessionVerdict JudgeOwner(ulong ownerGeneration)
    {
        if (Sabotage.Is(SabotageKind.NoOwnerGenerations) && IsOpen) { return SessionVerdict.Fresh; }
        if (ownerGeneration < OwnerGeneration)
        {
            return FindFellow(ownerGeneration) is null ? SessionVerdict.StaleOwner : SessionVerdict.Fresh;
        }
        return ownerGeneration == OwnerGeneration && IsOpen ? SessionVerdict.Fresh : SessionVerdict.UnknownSession;
    }

    /// <summary>Judges an OpenSession, and changes nothing.</summary>
    public SessionVerdict JudgeOpen(ulong ownerGeneration) => ownerGeneration > OwnerGeneration ? SessionVerdict.Fresh
        : ownerGeneration == OwnerGeneration ? (IsOpen ? SessionVerdict.Duplicate : SessionVerdict.UnknownSession)
        : FindFellow(ownerGeneration) is null ? SessionVerdict.StaleOwner : SessionVerdict.Duplicate;

    /// <summary>Applies an OpenSession entry.</summary>
    /// <param name="fellows">The writers that the monitors listed beside this one. All others end.</param>
    /// <returns>Fresh or Duplicate if the session is now open, otherwise the reason why not.</returns>
    public SessionVerdict Open(ulong ownerGeneration, ulong sizeBytes, ulong sizeGeneration = 0,
        ReadOnlySpan<ulong> fellows = default)
    {
        bool isFirst = OwnerGeneration == 0 && SizeBytes == 0;
        if (ownerGeneration <= OwnerGeneration) { return JudgeOpen(ownerGeneration); }
        _fellows = fellows.IsEmpty ? [] : WindowsOf(fellows);
        (OwnerGeneration, IsOpen) = (ownerGeneration, true);

        // A fellow may keep the last window. Otherwise it is reused: garbage between sessions is costly to collect.
        if (fellows.IsEmpty) { _newest.Reset(ownerGeneration); } else { _newest = new(ownerGeneration); }
        if (isFirst) { SizeGeneration = sizeGeneration; } // nothing was written, so there is nothing to cut
        Grow(sizeBytes, sizeGeneration);
        return SessionVerdict.Fresh;
    }

    /// <summary>Keeps the windows of those writers that are open. A writer whose own entry has not come yet gets one:
    /// that entry will no longer be the newest.</summary>
    private SessionWindow[] WindowsOf(ReadOnlySpan<ulong> fellows)
    {
        List<SessionWindow> windows = [];
        foreach (SessionWindow one in IsOpen ? [.. _fellows, _newest] : _fellows)
        {
            bool isForgotten = Sabotage.Is(SabotageKind.SuccessorEndsNobody) && _fellows.Length < 8;
            if (fellows.Contains(one.Generation) || isForgotten) { windows.Add(one); }
        }
        foreach (ulong generation in fellows)
        {
            if (generation > OwnerGeneration) { windows.Add(new SessionWindow(generation)); }
        }
        return [.. windows];
    }

    /// <summary>Applies a CloseSession entry; closing a session that is not open changes nothing.</summary>
    public void Close(ulong ownerGeneration)
    {
        if (ownerGeneration == OwnerGeneration) { IsOpen = false; }
        else { _fellows = Array.FindAll(_fellows, one => one.Generation != ownerGeneration); }
    }

    /// <summary>Refuses owners up to this generation from now on. A later owner opens its session as usual.</summary>
    /// <param name="ownerGeneration">Ignored if lower than the generation known here.</param>
    /// <param name="sizeBytes">Size of the image, used if none is known here.</param>
    /// <param name="sizeGeneration">Generation of that size.</param>
    public void Fence(ulong ownerGeneration, ulong sizeBytes, ulong sizeGeneration)
    {
        if (OwnerGeneration == 0 && SizeBytes == 0) { (SizeBytes, SizeGeneration) = (sizeBytes, sizeGeneration); }
        if (ownerGeneration < OwnerGeneration) { return; }
        (OwnerGeneration, IsOpen, _fellows) = (ownerGeneration, false, []);
    }

    /// <summary>Remembers a request that was judged Fresh as applied.</summary>
    /// <param name="ownerGeneration">Its writer; 0 = the newest.</param>
    public void Record(ulong sequence, ulong lowestUnfinished, ulong sizeBytes, ulong sizeGeneration = 0,
        ulong ownerGeneration = 0)
    {
        WindowOf(ownerGeneration).Record(sequence, lowestUnfinished);
        Grow(sizeBytes, sizeGeneration);
    }

    /// <summary>Returns the end of the image for an entry whose leader knew this size.</summary>
    public ulong EndFor(ulong sizeBytes, ulong sizeGeneration) =>
        sizeGeneration == SizeGeneration ? Math.Max(SizeBytes, sizeBytes) : SizeBytes;

    /// <summary>Applies a cut, unless a newer one is known.</summary>
    /// <returns>True if the cut is new.</returns>
    public bool TryCut(ulong sizeBytes, ulong sizeGeneration)
    {
        if (sizeGeneration <= SizeGeneration) { return false; }
        (SizeBytes, SizeGeneration) = (sizeBytes, sizeGeneration);
        return true;
    }

    public void Grow(ulong sizeBytes, ulong sizeGeneration) => SizeBytes = EndFor(sizeBytes, sizeGeneration);

    private SessionWindow WindowOf(ulong generation) =>
        Sabotage.Is(SabotageKind.WritersShareWindow) ? _newest : FindFellow(generation) ?? _newest;

    private SessionWindow? FindFellow(ulong generation)
    {
        foreach (SessionWindow one in _fellows)
        {
            if (one.Generation == generation) { return one; }
        }
        return null;
    }

    /// <summary>Writes the stored form; docs/internals/on-disk-format.md, "PG state". A closed session needs no window:
    /// it refuses everything.</summary>
    /// <param name="asOf">Index of the last entry that was applied to the PG.</param>
    /// <returns>The bytes written.</returns>
    public int Store(Span<byte> bytes, ulong asOf)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Image.Value);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[8..], OwnerGeneration);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[16..], SizeBytes);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[24..], LowestUnfinished);
        SessionWindow[] fellows = Sabotage.Is(SabotageKind.WritersNotStored) ? [] : _fellows;
        bool isWithdrawn = WithdrawnAt != 0 && !Sabotage.Is(SabotageKind.WithdrawalNotStored);
        ulong flags = (IsOpen ? OpenFlag : 0) | (IsFlat ? FlatFlag : 0) | (isWithdrawn ? WithdrawnFlag : 0);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[32..], flags | ((ulong)fellows.Length << 8));
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[40..], asOf);
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[48..], SizeGeneration);
        int numbers = Stamp == 0 ? NumbersBytes : StampedNumbersBytes;
        if (Stamp != 0) { BinaryPrimitives.WriteUInt64LittleEndian(bytes[NumbersBytes..], Stamp); }
        if (IsOpen) { _newest.Bits.CopyTo(bytes[numbers..]); }
        int at = numbers + (IsOpen ? SessionWindow.BitsBytes : 0);
        foreach (SessionWindow one in fellows)
        {
            BinaryPrimitives.WriteUInt64LittleEndian(bytes[at..], one.Generation);
            BinaryPrimitives.WriteUInt64LittleEndian(bytes[(at + 8)..], one.LowestUnfinished);
            one.Bits.CopyTo(bytes[(at + 16)..]);
            at += FellowBytes;
        }
        if (!isWithdrawn) { return at; }
        BinaryPrimitives.WriteUInt64LittleEndian(bytes[at..], WithdrawnAt);
        return at + sizeof(ulong);
    }

    /// <summary>Reads the stored form, from disk or from another replica.</summary>
    public static bool TryLoad(ReadOnlySpan<byte> bytes, out ImageSession session)
    {
        session = new ImageSession(default);
        if (bytes.Length < OldNumbersBytes) { return false; }
        ulong state = BinaryPrimitives.ReadUInt64LittleEndian(bytes[32..]);
        if ((state & 0xFF) > (OpenFlag | FlatFlag | WithdrawnFlag) || state >> 8 > DataLimits.MaxFellows)
        {
            return false;
        }
        ulong withdrawnAt = 0;
        if ((state & WithdrawnFlag) != 0)
        {
            withdrawnAt = BinaryPrimitives.ReadUInt64LittleEndian(bytes[^sizeof(ulong)..]);
            bytes = bytes[..^sizeof(ulong)];
            if (withdrawnAt == 0) { return false; }
        }
        int fellowsAt = bytes.Length - ((int)(state >> 8) * FellowBytes);
        int numbers = fellowsAt - ((state & OpenFlag) != 0 ? SessionWindow.BitsBytes : 0);
        if (numbers is not (OldNumbersBytes or NumbersBytes or StampedNumbersBytes)) { return false; }
        session = new ImageSession(new ImageId(BinaryPrimitives.ReadUInt64LittleEndian(bytes)))
        {
            OwnerGeneration = BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]),
            SizeBytes = BinaryPrimitives.ReadUInt64LittleEndian(bytes[16..]),
            IsOpen = (state & OpenFlag) != 0,
            IsFlat = (state & FlatFlag) != 0,
            WithdrawnAt = withdrawnAt,
            AsOf = BinaryPrimitives.ReadUInt64LittleEndian(bytes[40..]),
            SizeGeneration = numbers >= NumbersBytes ? BinaryPrimitives.ReadUInt64LittleEndian(bytes[48..]) : 0,
            Stamp = numbers > NumbersBytes ? BinaryPrimitives.ReadUInt64LittleEndian(bytes[NumbersBytes..]) : 0,
        };
        session._newest = new(session.OwnerGeneration, BinaryPrimitives.ReadUInt64LittleEndian(bytes[24..]));
        bytes[numbers..fellowsAt].CopyTo(session._newest.Bits);
        for (bytes = bytes[fellowsAt..]; !bytes.IsEmpty; bytes = bytes[FellowBytes..])
        {
            SessionWindow one = new(BinaryPrimitives.ReadUInt64LittleEndian(bytes),
                BinaryPrimitives.ReadUInt64LittleEndian(bytes[8..]));
            if (one.LowestUnfinished == 0 || session.JudgeOpen(one.Generation) != SessionVerdict.StaleOwner)
            {
                return false;
            }
            bytes[16..FellowBytes].CopyTo(one.Bits);
            session._fellows = [.. session._fellows, one];
        }
        return session.LowestUnfinished > 0 && (session.Stamp != 0 || numbers <= NumbersBytes);
    }
}
