using System.Diagnostics.CodeAnalysis;
using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Net.Transport;

namespace Fastblock.Roles.Shared.Client.Images.Routing;

/// <summary>The requests of an image, each in a slot that its tag names. A reply finds its request here, and goes
/// straight to that request's PG.</summary>
internal sealed class RequestTable
{
    private readonly ObjectOp[] _requests;
    private readonly RingQueue<ObjectOp> _free;

    public RequestTable(int size)
    {
        _requests = new ObjectOp[size];
        _free = new RingQueue<ObjectOp>(size);
        for (int i = 0; i < size; i++)
        {
            _requests[i] = new ObjectOp(i);
            _free.PushBack(_requests[i]);
        }
    }

    public bool HasFree => !_free.IsEmpty;

    public bool TryTake([NotNullWhen(true)] out ObjectOp? op) => _free.TryPopFront(out op);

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
        _free.PushBack(op);
    }

    /// <summary>Handles a frame that should be a reply. Late replies, to requests that were
    /// answered long ago, are dropped.</summary>
    /// <returns>False if no correct OSD would send such a frame.</returns>
    public bool TryHandleReply(OsdLink link, in Frame frame)
    {
        if (!DataReply.TryRead(frame.Body, frame.PayloadBytes, out DataReply reply)) { return false; }
        int slot = ObjectOp.SlotOf(reply.Tag);
        if (slot >= _requests.Length) { return false; }
        ObjectOp op = _requests[slot];
        if (op.State == ObjectOpState.Free || op.Generation != ObjectOp.GenerationOf(reply.Tag)) { return true; }
        if (reply.Pg != op.Pg.Id) { return false; }
        bool isNewest = op.State == ObjectOpState.Sent && op.Link == link
            && op.Attempt == ObjectOp.AttemptOf(reply.Tag);
        op.Pg.OnReply(op, isNewest, in reply, in frame);
        return true;
    }
}
