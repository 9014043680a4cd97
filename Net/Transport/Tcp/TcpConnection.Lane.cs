using System;
using System.Net;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Net.Transport.Rdma;

namespace Fastblock.Net.Transport.Tcp;

/// <content>RDMA. Each direction moves from the socket to a lane once. The socket stays open and silent, and the end of
/// either is the end of both.</content>
internal sealed partial class TcpConnection : ILaneOwner
{
    private LaneSwitch? _switch;
    private LaneState? _inLane, _outLane;
    private int _stuckTicks;
    private bool _isCounted;

    private IFrameStream In => _channel ?? (IFrameStream?)_inLane ?? _stream;

    private IFrameStream Out => _channel ?? (IFrameStream?)_outLane ?? _stream;

    private bool IsOnLane => _inLane is not null;

    /// <summary>The peer as logs and health name it.</summary>
    private string PeerName => (_peerHello.Role is PeerRole.Osd ? $"osd.{_peerHello.NodeId}"
        : _peerHello.Identity?.Name ?? "a client") + $" at {_stream.PeerAddress}";

    void ILaneOwner.SendLaneFrame(ReadOnlySpan<byte> body)
    {
        if (SendFrame(FrameType.Lane, body, default, 0) is Errno.Again) { Close(Errno.NoBuffers); }
    }

    void ILaneOwner.MoveSends(LaneState lane) => _outLane = lane;

    void ILaneOwner.MoveReceives(LaneState lane)
    {
        Count(-1);
        _stream.Pause(); // ends the reader's loop
        _inLane = lane;
        lane.Begin(this, _transport.Options.Streams.StagingBytes, _transport.Reactor.NowNanos);
        if (_stage is Stage.AwaitingLane) { GoUp(); }
        else { Count(1); }
    }

    void ILaneOwner.End(Errno reason, string detail)
    {
        if (!_stream.IsOpen) { return; }
        _detail = detail;
        if (_stage is Stage.AwaitingLane && reason is Errno.NotSupported) { CloseWhenSent(reason); } // with its cause
        else { Close(reason); }
    }

    int IStreamReader.OnReceived(IFrameStream stream, ReadOnlySpan<byte> bytes) => _reader.Read(stream, bytes);

    void IStreamReader.OnFilled(IFrameStream stream) => _reader.OnFilled(stream);

    /// <summary>Refuses a peer if one side requires RDMA and the other does not use it.</summary>
    private bool RefusesForRdma()
    {
        if (!RdmaLanes.IsRequired(in _ownHello, in _peerHello) || RdmaLanes.IsWanted(in _ownHello, in _peerHello))
        {
            return false;
        }
        bool isOffHere = _ownHello.Rdma is RdmaMode.Off;
        _transport.Rdma?.Troubles.Note(PeerName, WhyOff(isOffHere), isRequired: true, wasInUse: false);
        _detail = $"{RdmaLanes.Required}: {WhyOff(isOffHere)}";
        if (_stage is not Stage.Greeting) // the accepting side
        {
            _ = SendFrame(FrameType.Refused, Encoding.UTF8.GetBytes($"{RdmaLanes.Required}: {WhyOff(!isOffHere)}"),
                default, 0);
        }
        CloseWhenSent(Errno.NotSupported);
        return true;
    }

    private static string WhyOff(bool isHere) => isHere ? "net.rdma is \"off\" here"
        : "net.rdma is \"off\" there, or its version is older";

    /// <summary>Notes a refusal by the accepting side, if RDMA is its reason.</summary>
    private void NoteRefusal(string text)
    {
        const string Start = RdmaLanes.Required + ": ";
        if (!text.StartsWith(Start, StringComparison.Ordinal)) { return; }
        _transport.Rdma?.Troubles.Note($"the OSD at {_stream.Peer}", text[Start.Length..], isRequired: true,
            wasInUse: false);
    }

    /// <summary>Begins to add a lane, if both sides want one.</summary>
    /// <returns>True if the connection has to wait for it.</returns>
    private bool BeginLane(bool connects)
    {
        bool isRequired = RdmaLanes.IsRequired(in _ownHello, in _peerHello);
        if (RdmaLanes.IsWanted(in _ownHello, in _peerHello) && _stream.OwnAddress is IPAddress own
            && _stream.PeerAddress is IPAddress peer)
        {
            _switch = new LaneSwitch(_transport.Rdma!, this, own, peer, PeerName, connects, isRequired)
            {
                IsWithClient = _peerHello.Role is PeerRole.Client,
            };
            _switch.Begin();
        }
        return isRequired;
    }

    /// <summary>True if the peer has taken no message for as long as a dead one is silent. The slots of these messages
    /// belong to all lanes.</summary>
    private bool IsLaneStuck()
    {
        _stuckTicks = _switch is not null && _switch.CheckStuck() ? _stuckTicks + 1 : 0;
        return _stuckTicks * _transport.Options.PingIntervalNanos > _transport.Options.DeadAfterNanos;
    }

    /// <summary>Counts a connection for I/O from the moment that it is up.</summary>
    private void Count(int change)
    {
        if (!_isCounted) { return; }
        _transport.Rdma!.Counters.Connections(_peerHello.Role is PeerRole.Client, IsOnLane) += change;
    }
}
