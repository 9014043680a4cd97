using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;

namespace Fastblock.Net.Rpc;

/// <summary>The answering end of one connection on the control plane. A peer that sends anything but requests loses its
/// connection. A peer with too many unanswered requests is told Again.</summary>
internal sealed class ControlSession(IControlService service, IConnection connection) : IConnectionHandler
{
    private int _unanswered;

    public IConnection Connection { get; } = connection;

    /// <summary>Object for the service's own use.</summary>
    public object? Tag { get; set; }

    public bool IsUp { get; private set; } = connection.IsUp;

    public void OnUp(IConnection connection) => IsUp = true;

    public void OnFrame(IConnection connection, in Frame frame)
    {
        if (frame.Type is not FrameType.Control || !ControlCodec.TryParse(frame.Body, out ControlMessage message)
            || message.BodyCase is not ControlMessage.BodyOneofCase.Request)
        {
            connection.Close(Errno.Protocol);
            return;
        }
        _unanswered++;
        if (_unanswered > RpcLimits.MaxOutstanding)
        {
            Reply(message.Id, ControlCodec.Reply(ControlStatus.StatusAgain, "too many requests on one connection"));
            return;
        }
        service.OnRequest(this, message.Id, message.Request);
    }

    public void OnClosed(IConnection connection, Errno reason, string detail)
    {
        IsUp = false;
        service.OnSessionClosed(this);
    }

    /// <summary>Answers a request. If the peer is gone nothing happens. If its queue is full the connection is closed,
    /// because an answer must not be lost silently.</summary>
    public void Reply(ulong id, ControlReply reply)
    {
        _unanswered--;
        if (!IsUp) { return; }
        Errno sent = ControlCodec.TrySendReply(Connection, id, reply);
        if (sent is Errno.NoBuffers && reply.CalculateSize() > NetLimits.MaxControlBytes - HeadBytes)
        {
            // A closed connection would have the peer ask for ever.
            ControlReply refusal = ControlCodec.Reply(ControlStatus.StatusFailed,
                $"the answer has {reply.CalculateSize()} bytes, too many for one message: ask for less, or upgrade");
            sent = ControlCodec.TrySendReply(Connection, id, refusal);
        }
        if (sent is not Errno.None) { Connection.Close(sent); }
    }

    /// <summary>Room for the id and the lengths around a reply.</summary>
    private const int HeadBytes = 32;

    /// <summary>True if the peer is keeping up.</summary>
    public bool CanPush => IsUp && Connection.QueuedBytes <= RpcLimits.MaxPushQueueBytes;

    /// <returns>False if the peer is too slow for now. The caller tries again later, with the state of that
    /// time.</returns>
    public bool TryPush(ulong id, ControlPush push)
    {
        if (!CanPush) { return false; }
        return ControlCodec.TrySendPush(Connection, id, push) is Errno.None;
    }
}
