using System;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;

namespace Fastblock.Roles.Bench.Scale;

/// <summary>Watches the map at one monitor, and reads nothing of it. One process could not parse it for a thousand
/// peers.</summary>
internal sealed class DiscardedWatch : IConnectionHandler
{
    private readonly WatchRequest _request;

    public DiscardedWatch(Stage stage, int number, PeerRole role, Guid instance, WatchRequest request)
    {
        _request = request;
        _ = stage.Transport.Connect(stage.Mons[number % stage.Mons.Count], new Hello
        {
            Role = role,
            NodeId = role is PeerRole.Osd ? (uint)number : 0,
            Instance = instance,
            Features = role is PeerRole.Osd ? 0 : AnnouncedFeatures.OfClient,
            IsControl = true,
        }, this);
    }

    public long Bytes { get; private set; }

    public bool HasEnded { get; private set; }

    void IConnectionHandler.OnUp(IConnection connection) =>
        HasEnded = ControlCodec.TrySendRequest(connection, 1, new() { Watch = _request }) is not Errno.None;

    void IConnectionHandler.OnFrame(IConnection connection, in Frame frame) => Bytes += frame.Body.Length;

    void IConnectionHandler.OnClosed(IConnection connection, Errno reason, string detail) => HasEnded = true;
}
