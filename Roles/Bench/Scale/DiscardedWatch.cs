using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;

namespace Fastblock.Roles.Bench.Scale;

/// <summary>Watches the map at one monitor, and reads nothing of it. One process could not parse it for a thousand
/// peers.</summary>
internal sealed class DiscardedWatch : TimerEntry, IConnectionHandler
{
    private readonly Stage _stage;
    private readonly NetAddress _monitor;
    private readonly Hello _hello;
    private readonly WatchRequest _request;

    public DiscardedWatch(Stage stage, int number, PeerRole role, Guid instance, WatchRequest request)
    {
        (_stage, _monitor, _request) = (stage, stage.Mons[number % stage.Mons.Count], request);
        _hello = new Hello
        {
            Role = role,
            NodeId = role is PeerRole.Osd ? (uint)number : 0,
            Instance = instance,
            IsControl = true,
        };
        ConnectSoon();
    }

    public long Bytes { get; private set; }

    public bool HasEnded { get; private set; }

    public override void OnTimer(long nowNanos) => _ = _stage.Transport.Connect(_monitor, in _hello, this);

    void IConnectionHandler.OnUp(IConnection connection) =>
        HasEnded = ControlCodec.TrySendRequest(connection, 1, new() { Watch = _request }) is not Errno.None;

    void IConnectionHandler.OnFrame(IConnection connection, in Frame frame) => Bytes += frame.Body.Length;

    /// <summary>A monitor greets only some peers of one address at a time, and turns the others away.</summary>
    void IConnectionHandler.OnClosed(IConnection connection, Errno reason, string detail)
    {
        if (Bytes == 0) { ConnectSoon(); } else { HasEnded = true; }
    }

    private void ConnectSoon() =>
        _stage.Reactor.Arm(this, _stage.Reactor.NowNanos + _stage.Reactor.Prng.Between(0, Units.NanosPerSecond));
}
