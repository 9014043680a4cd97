using Fastblock.Net.Transport.Tcp;

namespace Fastblock.Tests.Unit.Nbd;

/// <summary>Gives a <see cref="FakeStream"/> the manners of TCP. The client's host acknowledges bytes after a round
/// trip, or resets the connection if the client has died. Its end is hidden behind a full window.</summary>
internal sealed class FakeTcp(FakeStream stream, long roundTripNanos = 0)
{
    private const int WindowBytes = 16384;

    private long _acknowledged, _flying, _dueNanos;
    private uint _segments;

    public bool IsDead { get; set; }

    /// <summary>True if the client's host still has bytes to send, although the window is open.</summary>
    public bool HasUnsent { get; set; }

    /// <summary>True if the client's host neither acknowledges nor resets.</summary>
    public bool IsMute { get; set; }

    /// <summary>True if the kernel has given up waiting for that host.</summary>
    public bool IsUnreachable { get; set; }

    /// <summary>True if the client reads no answers.</summary>
    public bool IsFull { get; set; }

    /// <summary>The host answers a probe of its closed window.</summary>
    public void AnswerWindowProbe() => _segments++;

    public void Pump(long nowNanos)
    {
        if (_flying == _acknowledged) { (_flying, _dueNanos) = (stream.Sent.Count, nowNanos + roundTripNanos); }
        if (_flying > _acknowledged && nowNanos >= _dueNanos && !IsMute && !IsFull)
        {
            if (IsDead)
            {
                stream.IsPeerGone = true;
                stream.HangUp();
            }
            else { _acknowledged = _flying; }
        }
        if (HasUnsent) { _segments++; }
        bool hasBacklog = stream.UnreadBytes > WindowBytes;
        stream.IsPeerGone |= IsDead && !hasBacklog && !HasUnsent;
        stream.Progress = new TcpProgress(hasBacklog, stream.Sent.Count, _acknowledged)
        {
            IsPeerFull = IsFull,
            ReceivedSegments = _segments,
            IsUnreachable = IsUnreachable,
        };
    }
}
