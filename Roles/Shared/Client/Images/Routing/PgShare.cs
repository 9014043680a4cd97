using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Shared.Client.Images.Routing;

/// <summary>One PG's part of a <see cref="LinkRoom"/>, for all images together. A PG takes no more than it leaves free:
/// half of the room when it is alone. A PG that stalls so leaves room for the others. One request may always be under
/// way, so a waiting image needs only an answer of this PG. Images that wait take turns, one request each.</summary>
internal sealed class PgShare(LinkRoom room) : IRunnable
{
    /// <summary>Has each image at most once.</summary>
    private readonly List<PgRequests> _line = [];

    private PgRequests? _turn;
    private bool _isFull;
    private bool _isRunQueued;
    private long _sentBytes;

    public LinkRoom Room => room;

    /// <summary>Bytes of requests whose answers no image awaits any more. The OSD may still hold them, so they count
    /// until the PG answers again.</summary>
    public long GivenUpBytes { get; private set; }

    /// <summary>Returns true if a request may be sent now. Otherwise the caller has to <see cref="Wait"/>.</summary>
    public bool Admits(PgRequests asking, ObjectOp op)
    {
        if (!room.Links.AreShared || IsRepeatedWrite(op) || Sabotage.Is(SabotageKind.LinkWithoutShares))
        {
            return true;
        }
        bool hasTurn = _turn == asking;
        _turn = null;
        if (_line.Count > 0 && !hasTurn) { return false; }
        if (_sentBytes == 0 || _sentBytes + GivenUpBytes + op.HeldBytes <= room.FreeBytes) { return true; }
        _isFull = hasTurn;
        return false;
    }

    /// <summary>Puts an image in line. One that found no room at its turn stays the first.</summary>
    public void Wait(PgRequests waiting)
    {
        Reached.Mark("client: a request waits for its PG's share of a link");
        _line.Insert(_isFull ? 0 : _line.Count, waiting);
    }

    public void Leave(PgRequests waiting) => _line.Remove(waiting);

    public void OnSent(ObjectOp op)
    {
        if (IsRepeatedWrite(op)) { Add(0, -long.Min(GivenUpBytes, op.HeldBytes)); }
        op.Share = this;
        Add(op.HeldBytes, 0);
    }

    /// <summary>Called for the answer to the newest sending of a request.</summary>
    /// <param name="hasMoved">True if the answer shows that the PG does not stall.</param>
    public void OnAnswered(ObjectOp op, bool hasMoved)
    {
        op.Share = null;
        Add(-op.HeldBytes, hasMoved ? -GivenUpBytes : 0);
        CallNext();
    }

    /// <summary>Called when a request that was sent ends or is queued again, without an answer.</summary>
    public void OnGivenUp(ObjectOp op)
    {
        Add(-op.HeldBytes, Sabotage.Is(SabotageKind.GivenUpBytesForgotten) ? 0 : op.HeldBytes);
        CallNext();
    }

    public void ForgetGivenUp() => Add(0, -GivenUpBytes);

    /// <summary>Lets the waiting images send. One that no longer wants to just leaves the line.</summary>
    void IRunnable.Run()
    {
        _isRunQueued = false;
        while (_line.Count > 0 && !_isFull)
        {
            _turn = _line[0];
            _line.RemoveAt(0);
            _turn.OnTurn();
        }
        (_turn, _isFull) = (null, false);
    }

    /// <summary>True if the OSD may still have this write. It keeps one copy, however often it is sent.</summary>
    private bool IsRepeatedWrite(ObjectOp op) => op.Share == this && op.HasData && GivenUpBytes > 0;

    private void Add(long sentBytes, long givenUpBytes)
    {
        _sentBytes += sentBytes;
        GivenUpBytes += givenUpBytes;
        room.FreeBytes -= sentBytes + givenUpBytes;
    }

    private void CallNext()
    {
        if (_line.Count == 0 || _isRunQueued) { return; }
        _isRunQueued = true;
        room.Links.Reactor.Enqueue(this);
    }
}
