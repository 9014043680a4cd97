using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Transport;

namespace Fastblock.Roles.Client.Images.Routing;

/// <summary>The requests of a reactor's images, each in a slot that its tag names. A reply finds its request here, and
/// goes straight to that request's PG. The table doubles when it is full; <see cref="ImageRequests"/> keeps to the
/// limits.</summary>
internal sealed class RequestTable
{
    private readonly List<ObjectOp> _requests = [];

    /// <summary>The request that has ended last is used first: it is still in the processor's cache.</summary>
    private readonly Stack<ObjectOp> _free = new();

    private readonly int _most;

    /// <param name="most">Requests in use from which the table is crowded. Far below the number of slots.</param>
    public RequestTable(int size, int most)
    {
        _most = most;
        Grow(size);
    }

    public int InUse => _requests.Count - _free.Count;

    /// <summary>True if only images without a request may take one.</summary>
    public bool IsCrowded => InUse >= _most;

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
        (op.HasOpenAttempt, op.Failure) = (false, Errno.None);
        op.State = ObjectOpState.Free;
        op.Generation = unchecked(op.Generation + 1);
        op.Attempt = 0;
        op.Sequence = 0;
        op.Flags = DataFlags.None;
        op.Io = null;
        op.Link = null;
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
        if (op.State == ObjectOpState.Free
            || (op.Generation != ObjectOp.GenerationOf(reply.Tag) && !Sabotage.Is(SabotageKind.LateReplyTaken)))
        {
            return true;
        }
        if (reply.Pg != op.Pg.Id) { return false; }
        bool isNewest = op.State == ObjectOpState.Sent && op.Link == link
            && op.Attempt == ObjectOp.AttemptOf(reply.Tag);
        op.Pg.OnReply(op, isNewest, in reply, in frame);
        return true;
    }

    private void Grow(int more)
    {
        Invariant.Require(_requests.Count + more <= ObjectOp.MaxSlots); // would need millions of open images
        for (int i = 0; i < more; i++)
        {
            _requests.Add(new ObjectOp(_requests.Count));
            _free.Push(_requests[^1]);
        }
        _ = _free.EnsureCapacity(_requests.Count);
    }
}
