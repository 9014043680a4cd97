using System;
using System.Collections.Generic;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Trunks;

namespace Fastblock.Net.Transport.Tcp;

/// <summary>The trunks of one thread, for all its transports. A trunk takes over the socket of its first connection,
/// so only a peer that was let in can have one.</summary>
internal sealed class TcpTrunks : ITrunkOwner, IIterationHook, IDisposable
{
    private readonly Guid _thread = Guid.NewGuid();
    private readonly long _tickNanos;
    private readonly Dictionary<(Guid Thread, IPAddress? Address), Trunk> _dialled = []; // looked up only
    private readonly Dictionary<Guid, Channel> _offered = []; // looked up only
    private readonly RingQueue<Trunk> _dirty = new();

    public TcpTrunks(Reactor reactor, TcpTransportOptions options)
    {
        _tickNanos = options.PingIntervalNanos;
        reactor.AddIterationHook(this, HookStage.Network); // before that of the streams
        Streams = new TcpStreams(reactor, options.Streams with { MaxQueuedBytes = NetLimits.MaxSendQueueBytes });
    }

    /// <summary>One stream for each trunk.</summary>
    public TcpStreams Streams { get; }

    /// <summary>Lets the channel of an accepted connection wait for a trunk.</summary>
    public TrunkOffer Offer(Channel channel)
    {
        TrunkOffer offer = new(_thread, Guid.NewGuid());
        _offered.Add(offer.Ticket, channel);
        return offer;
    }

    public Channel? Claim(Guid ticket) => _offered.Remove(ticket, out Channel? channel) ? channel : null;

    /// <summary>Opens a channel to the thread that has made an offer. The stream ends, or becomes the trunk.</summary>
    public void Follow(TrunkOffer offer, TcpStream stream, Channel channel)
    {
        (Guid, IPAddress?) far = (offer.Thread, stream.PeerAddress);
        if (_dialled.TryGetValue(far, out Trunk? trunk) && trunk.TakesChannels) { stream.Close(Errno.ShutDown); }
        else { _dialled[far] = trunk = new Carrier(this, stream.Detach(), default, far).Trunk; }
        trunk.Open(channel, offer.Ticket);
    }

    /// <summary>Makes a trunk of an accepted stream on which chunks have arrived.</summary>
    public void Accept(TcpStream stream, ReadOnlySpan<byte> received) =>
        _ = new Carrier(this, stream.Detach(), received, far: null);

    public void SendLater(Trunk trunk) => _dirty.PushBack(trunk);

    public void OnIterationEnd()
    {
        for (int count = _dirty.Count; count > 0; count--)
        {
            Trunk trunk = _dirty.PopFront();
            if (trunk.Send()) { _dirty.PushBack(trunk); }
        }
    }

    /// <inheritdoc cref="TcpStreams.Dispose"/>
    public void Dispose() => Streams.Dispose();

    /// <summary>Joins a trunk to its socket and its timer.</summary>
    private sealed class Carrier : TimerEntry, IStreamHandler
    {
        private readonly TcpTrunks _all;
        private readonly (Guid, IPAddress?)? _far;

        /// <param name="far">Null on the accepting side.</param>
        public Carrier(TcpTrunks all, int fd, ReadOnlySpan<byte> received, (Guid, IPAddress?)? far)
        {
            (_all, _far) = (all, far);
            Trunk = new Trunk(all.Streams.Adopt(fd, this, received), all, connects: far is not null);
            all.Streams.Reactor.Arm(this, all.Streams.Reactor.NowNanos + all._tickNanos);
        }

        public Trunk Trunk { get; }

        public override void OnTimer(long nowNanos)
        {
            _all.Streams.Reactor.Arm(this, nowNanos + _all._tickNanos);
            Trunk.Tick();
        }

        public void OnConnected(TcpStream stream) { }

        public void OnFilled(TcpStream stream) => Trunk.OnFilled();

        public int OnReceived(TcpStream stream, ReadOnlySpan<byte> bytes) => Trunk.Receive(bytes);

        public void OnClosed(TcpStream stream, Errno reason)
        {
            _all.Streams.Reactor.Disarm(this);
            if (_far is { } far && _all._dialled.GetValueOrDefault(far) == Trunk) { _ = _all._dialled.Remove(far); }
            Trunk.OnClosed(reason);
        }
    }
}
