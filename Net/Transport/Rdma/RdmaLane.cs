using System;
using System.Net;
using Fastblock.Native.Linux;
using Fastblock.Native.Rdma;

namespace Fastblock.Net.Transport.Rdma;

/// <summary>The two queue pairs of one lane: the first for messages, the second for parts that go straight from buffer
/// to buffer. The accepting side listens for this lane alone, and takes each queue pair once, from the peer that shows
/// the ticket.</summary>
/// <content>From the first call to both connections, and the end.</content>
internal sealed partial class RdmaLane : IRdmaHandler
{
    public const int TicketBytes = 16;

    private const int ForMessages = 0, ForParts = 1;

    private readonly RdmaLanes _lanes;
    private readonly LaneSwitch _owner;
    private readonly byte[] _ticket = new byte[TicketBytes];
    private readonly RdmaEndpoint?[] _pairs = new RdmaEndpoint?[2];
    private RdmaEndpoint? _listener;
    private IPAddress? _peer;
    private RdmaPort? _port;
    private int _established;
    private int _unfreed;
    private bool _isClosed;

    public RdmaLane(RdmaLanes lanes, LaneSwitch owner)
    {
        _lanes = lanes;
        _owner = owner;
        State = new LaneState(this);
        lanes.Unsettled++;
    }

    public LaneState State { get; }

    public ReadOnlySpan<byte> Ticket => _ticket;

    /// <summary>True if both queue pairs were asked for with the ticket.</summary>
    public bool IsClaimed => _pairs[ForMessages] is not null && _pairs[ForParts] is not null;

    /// <summary>Begins on the accepting side, with a new ticket.</summary>
    public void Listen(IPAddress own, IPAddress peer)
    {
        KernelSecrets.Instance.Fill(_ticket);
        _peer = peer;
        _listener = _lanes.Hub.Listen(new IPEndPoint(own, 0), this);
    }

    /// <summary>Begins on the connecting side.</summary>
    public void Connect(IPAddress own, IPEndPoint peer, ReadOnlySpan<byte> ticket)
    {
        ticket.CopyTo(_ticket);
        for (int i = 0; i < _pairs.Length; i++) { _pairs[i] = _lanes.Hub.Resolve(own, peer, this); }
    }

    /// <summary>Ends the lane; not from within its reader. Further calls have no effect.</summary>
    public void Close()
    {
        if (_isClosed) { return; }
        _isClosed = true;
        if (_established == _pairs.Length) { _lanes.Unsettled++; }
        State.Clear();
        _listener?.Close();
        _unfreed = 1;
        foreach (RdmaEndpoint? pair in _pairs)
        {
            _unfreed += pair is null ? 0 : 1;
            pair?.Close(OnFreed);
        }
        OnFreed();
    }

    void IRdmaHandler.OnReady(RdmaEndpoint endpoint)
    {
        if (endpoint == _listener)
        {
            _owner.OnListening((ushort)endpoint.Own.Port);
            return;
        }
        byte[] data = [.. _ticket, endpoint == _pairs[ForMessages] ? (byte)ForMessages : (byte)ForParts];
        CreateQueuePair(endpoint, () => endpoint.Connect(data));
    }

    void IRdmaHandler.OnRequest(RdmaEndpoint request, ReadOnlySpan<byte> data)
    {
        if (!IsTicket(data) || data[TicketBytes] > ForParts || _pairs[data[TicketBytes]] is not null
            || !request.Peer.Address.Equals(_peer))
        {
            request.Close();
            return;
        }
        _pairs[data[TicketBytes]] = request;
        request.Handler = this;
        if (IsClaimed) { _listener!.Close(); }
        CreateQueuePair(request, () => request.Accept([]));
    }

    void IRdmaHandler.OnEstablished(RdmaEndpoint endpoint)
    {
        if (++_established < _pairs.Length) { return; }
        _lanes.Unsettled--;
        SendLater();
        _owner.OnEstablished();
    }

    void IRdmaHandler.OnFailed(RdmaEndpoint endpoint, string? why) => Fail(why);

    /// <summary>Compares in a time that says nothing.</summary>
    private bool IsTicket(ReadOnlySpan<byte> data)
    {
        if (data.Length <= TicketBytes) { return false; }
        int differences = 0;
        for (int i = 0; i < TicketBytes; i++) { differences |= data[i] ^ _ticket[i]; }
        return differences == 0;
    }

    private void CreateQueuePair(RdmaEndpoint endpoint, Action done)
    {
        RdmaPort port = RdmaPort.Of(endpoint.Device!, _lanes.Options);
        if (_port is null ? !port.TryAddLane(_owner.IsWithClient) : _port != port)
        {
            Fail($"{endpoint.Device!.Name} has no capacity for a further connection");
            return;
        }
        _port = port;
        bool isForMessages = endpoint == _pairs[ForMessages];
        endpoint.CreateQueuePair(isForMessages ? MaxSends : LaneLimits.MaxAsks, isForMessages ? 0 : MaxDirectReceives,
            1, port.Prepare, () =>
            {
                if (Succeeds(port.PostReturned())) { done(); }
            });
    }

    /// <param name="why">Null = the peer has disconnected.</param>
    private void Fail(string? why)
    {
        if (!_isClosed) { _owner.OnFailed(why); }
    }

    private void OnFreed()
    {
        if (--_unfreed > 0) { return; }
        State.Dispose();
        while (!_sendSlots.IsEmpty) { _port!.ReturnSendSlot(_sendSlots.PopFront()); }
        _port?.RemoveLane();
        _lanes.Unsettled--;
    }
}
