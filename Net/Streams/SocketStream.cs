using System;
using System.Net;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Net.Transport.Tcp;

namespace Fastblock.Net.Streams;

/// <summary>A real socket under an front end's connection.</summary>
internal sealed class SocketStream(IByteStreamHandler handler) : IByteStream, IStreamHandler
{
    private TcpStream _stream = null!;

    public bool OutlivesInput => true;

    public int QueuedBytes => _stream.QueuedBytes;

    public bool IsPeerGone => _stream.IsPeerGone;

    /// <summary>Connects this object to the socket. Must be the first call.</summary>
    public void Attach(TcpStream stream) => _stream = stream;

    /// <inheritdoc cref="TcpStream.CanDetach"/>
    public bool CanDetach => _stream.CanDetach;

    /// <inheritdoc cref="TcpStream.Detach"/>
    public int Detach() => _stream.Detach();

    /// <summary>Address of the peer, without its port; null if the connection has ended.</summary>
    public IPAddress? PeerAddress => _stream.PeerAddress;

    public void ReceiveInto(PooledBuffer buffer, int offset, int length) => _stream.ReceiveInto(buffer, offset, length);

    public void Pause() => _stream.Pause();

    public void Resume() => _stream.Resume();

    /// <summary>Queues an answer. Data in scarce buffers is copied: a guest that does not read would keep them, and the
    /// links of all images would wait. Budgets count bytes, but the smallest answer takes a whole buffer.</summary>
    public void Send(ReadOnlySpan<byte> head, ReadOnlySpan<PayloadPart> payload)
    {
        bool copies = IsAnyScarce(payload) && !Sabotage.Is(SabotageKind.ScarceBuffersQueued);
        Errno status = _stream.TrySend(head, default, copies ? default : payload);
        for (int i = 0; copies && i < payload.Length && status == Errno.None; i++)
        {
            status = _stream.TrySend(payload[i].Buffer.Span(payload[i].Offset, payload[i].Length));
        }
        // The queue has no limit: the connection's budget bounds it. So Again means that the socket has ended.
        if (status == Errno.Again) { _stream.Close(Errno.NoBuffers); }
    }

    private static bool IsAnyScarce(ReadOnlySpan<PayloadPart> payload)
    {
        foreach (ref readonly PayloadPart part in payload)
        {
            if (part.Buffer.IsScarce) { return true; }
        }
        return false;
    }

    public void CloseWhenSent() => _stream.CloseWhenSent(Errno.ShutDown);

    public void Abort() => _stream.Close(Errno.Protocol);

    void IStreamHandler.OnConnected(TcpStream stream) { }

    int IStreamHandler.OnReceived(TcpStream stream, ReadOnlySpan<byte> bytes) => handler.OnReceived(bytes);

    void IStreamHandler.OnFilled(TcpStream stream) => handler.OnFilled();

    void IStreamHandler.OnInputEnded(TcpStream stream) => handler.OnInputEnded();

    void IStreamHandler.OnClosed(TcpStream stream, Errno reason) => handler.OnClosed();
}
