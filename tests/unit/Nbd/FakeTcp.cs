using Fastblock.Net.Transport.Tcp;

namespace Fastblock.Tests.Unit.Nbd;

/// <summary>Gives a <see cref="FakeStream"/> the manners of TCP. The client's host acknowledges bytes after a round
/// trip, or resets the connection if the client has died. Its end is hidden behind unread bytes.</summary>
internal sealed class FakeTcp(FakeStream stream, long roundTripNanos = 0)
{
    private long _acknowledged, _flying, _dueNanos;

    public bool IsDead { get; set; }

    /// <summary>True if the client's host still has bytes to send, although none are unread.</summary>
    public bool HasUnsent { get; set; }

    /// <summary>True if the client's host neither acknowledges nor resets.</summary>
    public bool IsMute { get; set; }

    /// <summary>True if the kernel has given up waiting for that host.</summary>
    public bool IsUnreachable { get; set; }

    /// <summary>True if the client reads no answers.</summary>
    public bool IsFull { get; set; }

    public long SilentNanos { get; set; }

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
        stream.IsPeerGone |= IsDead && stream.UnreadBytes == 0 && !HasUnsent;
        stream.Progress = new TcpProgress(stream.UnreadBytes > 0, SilentNanos, stream.Sent.Count, _acknowledged)
        {
            IsPeerFull = IsFull,
            IsUnreachable = IsUnreachable,
        };
    }
}
