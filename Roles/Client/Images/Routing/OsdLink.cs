using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Client.Images.Routing;

/// <summary>The connection to one shard of one OSD, shared by all PGs on that shard and by all images of a reactor.
/// Connects when a PG wants to send, and retries after a growing pause. The PGs repeat what was sent over a lost
/// connection.</summary>
internal sealed class OsdLink : IConnectionHandler
{
    /// <summary>Several packets at every MTU in use. The OSD sends them back.</summary>
    private static readonly ByteString Padding = ByteString.CopyFrom(new byte[16 * Units.KiB]);

    private readonly OsdLinks _links;
    private IConnection? _connection;
    private NetAddress? _address;
    private long _retryAtNanos;
    private long _connectingSinceNanos;
    private int _failures;
    private long? _suspectSinceNanos;

    public OsdLink(OsdLinks links, OsdId osd, int shard)
    {
        (_links, Osd, Shard) = (links, osd, shard);
        Watch = new LinkWatch(links, this);
    }

    public OsdId Osd { get; }
    public int Shard { get; }
    public LinkWatch Watch { get; }

    /// <summary>The images that use the link.</summary>
    public List<ImageRouter> Users { get; } = [];

    public bool IsUp => _connection is { IsUp: true };

    /// <summary>True if the OSD was silent for too long and has not been heard since.</summary>
    public bool IsSuspect => _suspectSinceNanos is { } since && AnsweredNanos <= since;

    /// <summary>Time until which PGs wait for a connection that is being made.</summary>
    public long ConnectDeadlineNanos => _connectingSinceNanos + _links.Options.ConnectWaitNanos;

    /// <summary>Time of the last reply or answer to a probe; 0 without a connection.</summary>
    public long AnsweredNanos => _connection?.AnsweredNanos ?? 0;

    /// <summary>Time until which the OSD is not asked to read as a follower.</summary>
    public long ShunnedUntilNanos { get; set; }

    /// <summary>Time of the last probe.</summary>
    public long ProbedNanos { get; private set; }

    /// <summary>Returns the state of the connection, and starts to connect if that is due.</summary>
    public LinkState Ensure(long nowNanos)
    {
        if (_connection is not null)
        {
            // A silent OSD (host down, process stopped) costs one wait, not one wait for each PG.
            return _connection.IsUp ? LinkState.Up
                : nowNanos - _connectingSinceNanos < _links.Options.ConnectWaitNanos ? LinkState.Connecting
                    : LinkState.Unreachable;
        }
        if (nowNanos < _retryAtNanos) { return LinkState.Unreachable; }
        if (!_links.Map.TryGetOsd(Osd, out OsdInfo? info) || info.PublicAddress is null)
        {
            return LinkState.Unreachable;
        }
        _address = info.PublicAddress;
        Hello hello = new()
        {
            Role = PeerRole.Client,
            Shard = (ushort)Shard,
            Cluster = _links.Map.Cluster?.Uuid ?? Guid.Empty,
            Instance = _links.Options.Instance,
            Features = _links.Options.IsNoGateway ? HelloFeatures.NoGateway : HelloFeatures.None,
        };
        _connectingSinceNanos = nowNanos;
        _connection = _links.Transport.Connect(_address, in hello, this);
        return LinkState.Connecting;
    }

    /// <summary>Sends one request.</summary>
    /// <returns>As <see cref="IConnection.TrySend"/>.</returns>
    public Errno TrySend(ReadOnlySpan<byte> body, ReadOnlySpan<PayloadPart> payload) =>
        _connection is null ? Errno.NotConnected : _connection.TrySend(FrameType.DataRequest, body, payload);

    /// <summary>Marks the OSD as silent for too long.</summary>
    public void Suspect(long quietSinceNanos, long nowNanos)
    {
        if (!IsSuspect) { Watch.Trust.OnSilence(nowNanos); }
        _suspectSinceNanos = nowNanos;
        Watch.Trust.OnFailed(quietSinceNanos, nowNanos);
    }

    /// <summary>Sends a probe whose request and answer take several packets.</summary>
    public bool TrySendLargeProbe() => ControlCodec.TrySendRequest(_connection!, 1, new ControlRequest
    {
        Probe = new ProbeRequest { Padding = Sabotage.Is(SabotageKind.SmallPingsTrusted) ? ByteString.Empty : Padding },
    }) == Errno.None;

    /// <summary>Asks the OSD for a sign of life.</summary>
    public void Probe(long nowNanos)
    {
        ProbedNanos = nowNanos;
        _connection?.Probe();
    }

    /// <summary>Called after a change of the map: connects at once to the new address
    /// of an OSD that has moved.</summary>
    public void OnMapChanged()
    {
        if (!_links.Map.TryGetOsd(Osd, out OsdInfo? info) || info.PublicAddress == _address) { return; }
        _retryAtNanos = 0;
        _failures = 0;
        Close(Errno.HostUnreachable);
    }

    /// <summary>True if the connection is up, and has to be renewed.</summary>
    public bool IsOutdated => IsUp && _connection!.IsOutdated;

    public void Close(Errno reason) => _connection?.Close(reason);

    /// <summary>Lets all images send again. One may close another meanwhile.</summary>
    public void TellUp()
    {
        foreach (ImageRouter user in Users.ToArray()) { user.OnLinkUp(this); }
    }

    void IConnectionHandler.OnUp(IConnection connection)
    {
        ref readonly Hello peer = ref connection.PeerHello;
        if (peer.Role != PeerRole.Osd || peer.NodeId != Osd.Value || peer.Shard != Shard)
        {
            // Another server listens at that address now. The map will bring the OSD's new address.
            connection.Close(Errno.Protocol);
            return;
        }
        (_failures, _links.RefusedSinceNanos) = (0, null);
        _suspectSinceNanos = null;
        Watch.OnConnectionChanged();
        TellUp();
    }

    void IConnectionHandler.OnFrame(IConnection connection, in Frame frame)
    {
        if (connection != _connection) { return; }
        _suspectSinceNanos = null;
        if (frame.Type == FrameType.Control && Watch.OnProbeAnswered()) { return; }
        Watch.Trust.OnReply();
        if (frame.Type != FrameType.DataReply || !_links.Requests.TryHandleReply(this, in frame))
        {
            connection.Close(Errno.Protocol);
        }
    }

    void IConnectionHandler.OnClosed(IConnection connection, Errno reason, string detail)
    {
        if (connection != _connection) { return; }
        _connection = null;
        _suspectSinceNanos = null;
        _retryAtNanos = _links.Reactor.NowNanos
            + BackOff.After(_failures, _links.Options.ReconnectMinNanos, _links.Options.ReconnectMaxNanos);
        _failures++;
        if (reason == Errno.NotPermitted) { _links.RefusedSinceNanos ??= _links.Reactor.NowNanos; }
        Watch.OnConnectionChanged();
        foreach (ImageRouter user in Users.ToArray())
        {
            user.OnLinkDown(this);
            if (Sabotage.Is(SabotageKind.LostLinkToldOnce)) { break; }
        }
    }
}
