using System;
using System.Threading;
using Fastblock.Net.Streams;
using Fastblock.Net.Transport.Tcp;

namespace Fastblock.Roles.Nbd;

/// <summary>Finds out whether the client of a connection is still there. A unix socket tells that at once. Over TCP the
/// end comes behind all that the client has sent, so a backlog hides it. Then the proof is that the client's host
/// acknowledges new bytes, since a closed socket would reset the connection. Moments are numbers of
/// <see cref="NbdOrder"/>, and <c>next</c> is its next number before the call. Any thread.</summary>
internal sealed class NbdPresence(IByteStream stream, long seen)
{
    private readonly Lock _lock = new();
    private long _seen = seen;
    private (long Next, long SentBytes)? _question; // answered when more than these bytes are acknowledged
    private bool _wasCongested; // since that question
    private volatile bool _wantsProbe;
    private volatile bool _hasLeft;
    private volatile bool _isLate;
    private bool _isPaused;
    private bool _isBehind; // true if a backlog may still be on its way
    private bool _isUnix;

    /// <summary>The client was there after all commands with lower numbers had arrived.</summary>
    public long Seen => Volatile.Read(ref _seen);

    /// <summary>True if the client is known to have ended its side, or no more commands are taken from it.</summary>
    public bool HasLeft => _hasLeft;

    /// <summary>True if commands may have lain unread since the client was last seen.</summary>
    public bool IsLate => _isLate;

    /// <summary>True if a command waits for an acknowledgement, and no new bytes have been sent.</summary>
    public bool WantsProbe => _wantsProbe;

    public void OnProbeSent() => _wantsProbe = false;

    /// <summary>The client's own commands raise no doubt. A race with a check only loses its result.</summary>
    public void OnOwnCommand(long number)
    {
        if (Seen == number) { Volatile.Write(ref _seen, number + 1); }
    }

    public void OnPaused()
    {
        lock (_lock) { _isPaused = _isLate = true; }
    }

    public void OnResumed(bool wasCongested)
    {
        lock (_lock)
        {
            _isPaused = false;
            _wasCongested |= wasCongested;
            _isBehind = _isBehind || wasCongested || Progress() is { HasUnread: true };
        }
    }

    public void OnGone()
    {
        lock (_lock) { _hasLeft = true; }
    }

    /// <summary>Checks the client, and allows for a backlog on a slow link.</summary>
    public void Doubt(long next)
    {
        lock (_lock)
        {
            _isLate = true;
            _isBehind |= Progress() is { HasUnread: true } or { SilentNanos: < NbdLimits.SilenceNanos };
            AskKernel(next);
        }
    }

    /// <summary>Advances <see cref="Seen"/> as far as the kernel can tell now.</summary>
    public void Check(long next)
    {
        lock (_lock) { AskKernel(next); }
    }

    /// <summary>True if the client was there after the command of this number had arrived. Ask again while that is
    /// unknown.</summary>
    public bool IsSeenAfter(long number, long next)
    {
        lock (_lock)
        {
            AskKernel(next, isAwaited: true);
            return Seen > number;
        }
    }

    private void AskKernel(long next, bool isAwaited = false)
    {
        if (_hasLeft) { return; }
        TcpProgress? progress = _isPaused || _isBehind ? Progress() : null;
        if (stream.IsPeerGone)
        {
            _hasLeft = true;
        }
        else if (progress is TcpProgress now && (_isBehind || now.HasUnread))
        {
            _isBehind = true;
            AwaitAcknowledgement(next, now, isAwaited);
        }
        else
        {
            OnSeen(next, isBehind: false);
        }
    }

    private void AwaitAcknowledgement(long next, TcpProgress now, bool isAwaited)
    {
        if (_question is (long asked, long sentBytes))
        {
            if (now.AcknowledgedBytes > sentBytes)
            {
                OnSeen(asked, isBehind: now.HasUnread || _wasCongested);
                if (!_isBehind) { return; }
            }
            else if (now.SentBytes > sentBytes)
            {
                return; // the bytes that will answer it are on their way
            }
            else if (isAwaited)
            {
                _wantsProbe = true;
            }
        }
        (_question, _wasCongested) = ((next, now.SentBytes), false);
    }

    private void OnSeen(long next, bool isBehind)
    {
        Volatile.Write(ref _seen, Math.Max(Seen, next));
        (_question, _wantsProbe) = (null, false);
        (_isBehind, _isLate) = (isBehind, isBehind || _isPaused);
    }

    private TcpProgress? Progress()
    {
        TcpProgress? progress = _isUnix ? null : stream.Progress;
        _isUnix = progress is null;
        return progress;
    }
}
