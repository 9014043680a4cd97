using System.Collections.Generic;
using System.Threading;
using Fastblock.Net.Streams;

namespace Fastblock.Roles.Nbd;

/// <summary>State of a connection for other cores: the presence of its client, the start of its oldest write in flight,
/// and the places of its writes.</summary>
internal sealed class NbdLine(IByteStream stream)
{
    /// <summary>Size of a place as a power of two: 64 KiB. Two writes without a common place do not overlap.</summary>
    private const int PieceShift = 16;

    private readonly LinkedList<NbdRequest> _writes = new(); // in flight, in order of arrival
    private long _oldestNanos; // 0 = none is in flight
    private ulong _places;     // set once the client has gone
    private long _holdsReadsUntil;
    private long _stalledNanos; // 0 = the connection does not wait for its client to take answers
    private bool _isGone;

    public IByteStream Stream => stream;

    /// <summary>Any thread: true if no more commands are taken from the client.</summary>
    public bool IsGone => Volatile.Read(ref _isGone);

    /// <summary>Any thread: true if a write, trim or write of zeros is in flight.</summary>
    public bool HasWrites => Volatile.Read(ref _oldestNanos) != 0;

    /// <summary>Returns the places of a range: a bit for each place, by its number modulo 64. The range
    /// has not been checked yet.</summary>
    public static ulong PlacesOf(ulong offsetBytes, uint lengthBytes)
    {
        ulong first = offsetBytes >> PieceShift, last = unchecked(offsetBytes + lengthBytes) >> PieceShift;
        if (unchecked(last - first) >= 63) { return ulong.MaxValue; } // also for a range beyond the last address
        ulong places = 0;
        for (ulong piece = first; piece <= last; piece++) { places |= 1UL << (int)(piece % 64); }
        return places;
    }

    /// <summary>Own core: called when the client has closed the connection, or no more
    /// commands are taken from it.</summary>
    public void OnGone()
    {
        FindPlaces();
        Volatile.Write(ref _isGone, true);
    }

    /// <summary>Own core: called when the client has left writes behind that may still be done until that
    /// time.</summary>
    public void HoldReadsUntil(long nanos) => Volatile.Write(ref _holdsReadsUntil, nanos);

    /// <summary>Any thread: true if reads must wait for the orphans of this connection, as writes do.</summary>
    public bool HoldsReads(long nowNanos) => nowNanos < Volatile.Read(ref _holdsReadsUntil);

    /// <summary>Own core: tells since when commands have stayed unread beside answers that the client does not take;
    /// 0 = they have not.</summary>
    public void SetStalled(long sinceNanos)
    {
        if (sinceNanos != _stalledNanos) { Volatile.Write(ref _stalledNanos, sinceNanos); }
    }

    /// <summary>Any thread: true if no write is in flight, and the client has taken no answers for a long pause. The
    /// connection then checks that its client is there before it takes another command.</summary>
    public bool IsStalledByClient(long nowNanos)
    {
        long since = Volatile.Read(ref _stalledNanos);
        return since != 0 && nowNanos - since > NbdLimits.LongPauseNanos + NbdLimits.LookNanos && !HasWrites;
    }

    /// <summary>Own core: called when a write, trim or write of zeros starts.</summary>
    public void OnBegun(NbdRequest request)
    {
        _writes.AddLast(request.Place);
        if (_writes.Count == 1) { Volatile.Write(ref _oldestNanos, request.ArrivedNanos); }
    }

    /// <summary>Own core: called when a request of any kind has ended.</summary>
    public void OnEnded(NbdRequest request)
    {
        if (request.Place.List is null) { return; }
        _writes.Remove(request.Place);
        Volatile.Write(ref _oldestNanos, _writes.First?.Value.ArrivedNanos ?? 0);
        if (_isGone) { FindPlaces(); }
    }

    /// <summary>Any thread: true if the client may have gone and left a write behind that touches one of these places.
    /// A paused connection does not notice the end of its client. So its state is checked once a write has taken long.
    /// The places of its writes are not known then.</summary>
    public bool IsOrphan(ulong places, long nowNanos)
    {
        long oldest = Volatile.Read(ref _oldestNanos);
        if (oldest == 0) { return false; }
        if (!Volatile.Read(ref _isGone) && nowNanos - oldest > NbdLimits.LongPauseNanos && stream.MayBeGone)
        {
            return true;
        }
        // the client may have gone in between
        return Volatile.Read(ref _isGone) && (Volatile.Read(ref _places) & places) != 0;
    }

    private void FindPlaces()
    {
        ulong places = 0;
        foreach (NbdRequest request in _writes)
        {
            places |= PlacesOf(unchecked((ulong)request.OffsetBytes), (uint)request.LengthBytes);
        }
        Volatile.Write(ref _places, places);
    }
}
