using System;
using System.Buffers.Binary;
using System.Net;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Net.Transport.Rdma;

/// <summary>Moves the frames of one connection from TCP to a lane. Its own frames go over TCP, under the protection of
/// the connection:
/// <code>
/// connecting side: Want -->         connects with the ticket, Switch -->
/// accepting side:       &lt;-- Offer                                       &lt;-- Switch
/// </code>
/// An attempt that fails before its first Switch costs the connection nothing, and is repeated later. After it, frames
/// may be lost, so the connection ends. Nothing is sent on a lane or read from it until the peer has said over TCP that
/// it holds both queue pairs. So a third party that is quicker with the ticket only spoils the attempt.</summary>
/// <param name="peerName">The peer as logs and health name it.</param>
internal sealed class LaneSwitch(RdmaLanes lanes, ILaneOwner connection, IPAddress own, IPAddress peer, string peerName,
    bool connects, bool isRequired) : TimerEntry
{
    /// <summary>Largest body of a frame of type Lane.</summary>
    public const int MaxFrameBytes = 512;

    private const int HeadBytes = 2;
    private const int OfferBytes = sizeof(ushort) + RdmaLane.TicketBytes;

    private RdmaLane? _lane;
    private byte _attempt;
    private bool _isTrying;
    private bool _receivesOnLane;
    private bool _hasEnded;
    private long _nextWantNanos;

    public bool SendsOnLane { get; private set; }

    private Reactor Reactor => lanes.Reactor;

    public void Begin()
    {
        if (connects) { WantLater(); }
    }

    /// <inheritdoc cref="RdmaLane.CheckStuck"/>
    public bool CheckStuck() => SendsOnLane && _lane!.CheckStuck();

    /// <summary>Takes a frame of type Lane.</summary>
    public void OnFrame(ReadOnlySpan<byte> body)
    {
        if (body.Length < HeadBytes || _receivesOnLane || !TryTake((LaneStep)body[0], body[1], body[HeadBytes..]))
        {
            End(Errno.Protocol, "");
        }
    }

    /// <summary>Lets no further frame in or out. <see cref="Close"/> follows.</summary>
    public void Stop(Errno reason)
    {
        _hasEnded = true;
        _lane?.State.Close(reason);
    }

    /// <summary>Gives everything back, after the connection has ended.</summary>
    public void Close()
    {
        _hasEnded = true;
        Reactor.Disarm(this);
        _lane?.Close();
    }

    /// <summary>Ends an attempt that takes too long, or begins the next one.</summary>
    public override void OnTimer(long nowNanos)
    {
        if (_isTrying)
        {
            OnFailed("the RDMA connection was not made in time");
            return;
        }
        BeginAttempt(unchecked((byte)(_attempt + 1)));
        Send(LaneStep.Want, default);
    }

    internal void OnListening(ushort port)
    {
        Span<byte> offer = stackalloc byte[OfferBytes];
        BinaryPrimitives.WriteUInt16LittleEndian(offer, port);
        _lane!.Ticket.CopyTo(offer[sizeof(ushort)..]);
        Send(LaneStep.Offer, offer);
    }

    internal void OnEstablished()
    {
        if (connects) { MoveSends(); }
    }

    /// <param name="why">Null = the peer has disconnected.</param>
    internal void OnFailed(string? why)
    {
        if (_hasEnded) { return; }
        if (SendsOnLane)
        {
            if (why is not null) { lanes.Troubles.Note(peerName, why, isRequired, wasInUse: true); }
            End(why is null ? Errno.ShutDown : Errno.ConnectionReset, why ?? "");
        }
        else if (why is not null) // otherwise the peer tells its cause
        {
            Send(LaneStep.GiveUp, Encoding.UTF8.GetBytes(why));
            GiveUp(why);
        }
    }

    /// <summary>Called when the lane's stream was closed.</summary>
    internal void OnEnded(Errno reason)
    {
        if (SendsOnLane) { End(reason, ""); }
        else { OnFailed("the peer does not keep to the rules of the lane"); }
    }

    /// <returns>False if the frame is against the rules.</returns>
    private bool TryTake(LaneStep step, byte attempt, ReadOnlySpan<byte> rest)
    {
        bool isCurrent = _isTrying && attempt == _attempt;
        switch (step)
        {
            case LaneStep.Want when !connects && !_isTrying:
                OnWanted(attempt);
                return true;
            case LaneStep.Offer when connects && rest.Length == OfferBytes && (!isCurrent || _lane is null):
                if (!isCurrent || !TryMakeLane()) { return true; }
                _lane!.Connect(own, new IPEndPoint(peer, BinaryPrimitives.ReadUInt16LittleEndian(rest)),
                    rest[sizeof(ushort)..]);
                return true;
            case LaneStep.Switch when isCurrent && (connects ? SendsOnLane : _lane!.IsClaimed):
                if (!connects) { MoveSends(); }
                _receivesOnLane = true;
                Reactor.Disarm(this);
                lanes.Troubles.NoteSuccess(peerName);
                connection.MoveReceives(_lane!.State);
                return true;
            case LaneStep.GiveUp:
                if (isCurrent) { GiveUp($"the peer says: {PeerText.Printable(rest)}"); }
                return true;
            default: return false;
        }
    }

    private void OnWanted(byte attempt)
    {
        BeginAttempt(attempt);
        // Each attempt costs slow calls. A lane that has failed in use costs a connection, which the peer may not know.
        string? whyNotNow = Reactor.NowNanos < _nextWantNanos ? "attempts come too often"
            : isRequired ? null : lanes.Troubles.WhyResting(peerName);
        if (whyNotNow is not null)
        {
            Send(LaneStep.GiveUp, Encoding.UTF8.GetBytes(whyNotNow));
            EndAttempt();
            return;
        }
        _nextWantNanos = Reactor.NowNanos + (lanes.Options.RetryNanos / 2);
        if (TryMakeLane()) { _lane!.Listen(own, peer); }
    }

    private bool TryMakeLane()
    {
        if (lanes.Refusal is { } refusal) { OnFailed(refusal); }
        else { _lane = new RdmaLane(lanes, this); }
        return _lane is not null;
    }

    private void BeginAttempt(byte attempt)
    {
        (_attempt, _isTrying) = (attempt, true);
        // The accepting side waits longer: a Switch that finds no lane costs the connection.
        Reactor.Arm(this, Reactor.NowNanos + (lanes.Options.SetUpNanos * (connects ? 1 : 2)));
    }

    private void EndAttempt()
    {
        _isTrying = false;
        Reactor.Disarm(this);
        _lane?.Close();
        _lane = null;
    }

    private void GiveUp(string why)
    {
        lanes.Troubles.Note(peerName, why, isRequired, wasInUse: false);
        if (isRequired || SendsOnLane)
        {
            End(Errno.NotSupported, isRequired ? $"{RdmaLanes.Required}: {why}" : why);
            return;
        }
        EndAttempt();
        Begin();
    }

    private void WantLater() => Reactor.Arm(this, isRequired ? 0 : lanes.Troubles.NextAttemptNanos(peerName));

    private void MoveSends()
    {
        Send(LaneStep.Switch, default);
        SendsOnLane = true;
        connection.MoveSends(_lane!.State);
        _lane.SendLater();
    }

    private void End(Errno reason, string detail)
    {
        if (!_hasEnded) { connection.End(reason, detail); }
    }

    private void Send(LaneStep step, ReadOnlySpan<byte> rest) =>
        connection.SendLaneFrame([(byte)step, _attempt, .. rest[..Math.Min(rest.Length, MaxFrameBytes - HeadBytes)]]);
}
