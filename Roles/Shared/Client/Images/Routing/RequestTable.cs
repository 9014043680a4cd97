using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Transport;

namespace Fastblock.Roles.Shared.Client.Images.Routing;

/// <summary>The requests of a reactor's images, each in a slot that its tag names. A reply finds its request here, and
/// goes straight to that request's PG. The table doubles when it is full; <see cref="ImageRequests"/> has the
/// limit.</summary>
internal sealed class RequestTable
{
    private readonly List<ObjectOp> _requests = [];

    /// <summary>The request that has ended last is used first: it is still in the processor's cache.</summary>
    private readonly Stack<ObjectOp> _free = new();

    public RequestTable(int size) => Grow(size);

    public ObjectOp Take()
    {
        if (_free.Count == 0) { Grow(_requests.Count); }
        return _free.Pop();
    }

    /// <summary>Takes back a request that has ended.</summary>
    public void Free(ObjectOp op)
    {
        op.Bounce?.Release();
        op.Bounce = null;
        op.WantsBounce = false;
        op.State = ObjectOpState.Free;
        op.Generation = unchecked(op.Generation + 1);
        op.Attempt = 0;
        op.Sequence = 0;
        op.Flags = DataFlags.None;
        op.Io = null;
        op.Link = null;
        op.Share = null;
        op.Pg = null!; // a closed image must not stay in memory
        _free.Push(op);
    }

    /// <summary>Handles a frame that should be a reply. Late replies are dropped: their requests were answered
    /// long ago, or their image was closed or fenced.</summary>
    /// <returns>False if no correct OSD would send such a frame.</returns>
    public bool TryHandleReply(OsdLink link, in Frame frame)
    {
        if (!DataReply.TryRead(frame.Body, frame.PayloadBytes, out DataReply reply)) { return false; }
        int slot = ObjectOp.SlotOf(reply.Tag);
        if (slot >= _requests.Count) { return false; }
        ObjectOp op = _requests[slot];
        bool hasMoved = reply.Status != DataStatus.Again; // which a stalled PG says, too
        if (op.State == ObjectOpState.Free
            || (op.Generation != ObjectOp.GenerationOf(reply.Tag) && !Sabotage.Is(SabotageKind.LateReplyTaken)))
        {
            if (hasMoved) { link.OnLateReply(reply.Pg); }
            return true;
        }
        if (reply.Pg != op.Pg.Id) { return false; }
        bool isNewest = op.State == ObjectOpState.Sent && op.Link == link
            && op.Attempt == ObjectOp.AttemptOf(reply.Tag);
        if (isNewest) { op.Share?.OnAnswered(op, hasMoved); }
        else if (hasMoved) { link.OnLateReply(reply.Pg); }
        op.Pg.OnReply(op, isNewest, in reply, in frame);
        return true;
    }

    private void Grow(int more)
    {
        Invariant.Require(_requests.Count + more <= ObjectOp.MaxSlots); // gigabytes: the front ends admit far fewer
        for (int i = 0; i < more; i++)
        {
            _requests.Add(new ObjectOp(_requests.Count));
            _free.Push(_requests[^1]);
        }
        _ = _free.EnsureCapacity(_requests.Count);
    }
}
