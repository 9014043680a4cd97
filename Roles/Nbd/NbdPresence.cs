using System;
using System.Threading;
using Fastblock.Native.Reactor;
using Fastblock.Net.Streams;
using Fastblock.Net.Transport.Tcp;

namespace Fastblock.Roles.Nbd;

/// <summary>Finds out whether the client of a connection is still there. A unix socket tells that at once. Over TCP the
/// end comes behind all that the client has sent, so a backlog hides it. Then the proof is that the client's host
/// acknowledges new bytes, since a closed socket would reset the connection. Moments are numbers of
/// <see cref="NbdOrder"/>, and <c>next</c> is its next number before the call. Any thread.</summary>
/// <param name="reactor">Serves the connection, and is woken when that has something to do.</param>
internal sealed class NbdPresence(IByteStream stream, Reactor reactor, long seen) : IRunnable
{
    private readonly Lock _lock = new();
    private long _seen = seen;
    private (long Next, long SentBytes)? _question; // answered when more than these bytes are acknowledged
    private bool _isQuestionOld; // true if a backlog may have begun since that question
    private bool _wantsProbe;
    private volatile bool _hasLeft;
    private bool _isUnreachable;
    private volatile bool _isLate;
    private bool _isPaused, _isCongested;
    private bool _isBehind; // true if only an acknowledgement shows that a TCP client is there
    private bool _isUnix;

    /// <summary>The client was there after all commands with lower numbers had arrived.</summary>
    public long Seen => Volatile.Read(ref _seen);

    /// <summary>True if the client is known to have ended its side, or no more commands are taken from it.</summary>
    public bool HasLeft => _hasLeft;

    /// <summary>True if commands may have lain unread since the client was last seen.</summary>
    public bool IsLate => _isLate;

    /// <summary>True if a command waits for an acknowledgement, and no new bytes have been sent.</summary>
    public bool WantsProbe => Volatile.Read(ref _wantsProbe);

    /// <summary>True if a command has waited in vain for the client's host. The connection must end.</summary>
    public bool IsUnreachable => Volatile.Read(ref _isUnreachable);

    /// <summary>Ends <see cref="WantsProbe"/>. Returns false if bytes have been sent meanwhile.</summary>
    public bool TakeProbeRequest()
    {
        lock (_lock)
        {
            Volatile.Write(ref _wantsProbe, false);
            return Progress()?.SentBytes <= _question?.SentBytes;
        }
    }

    /// <summary>The client's own commands raise no doubt. A race with a check only loses its result.</summary>
    public void OnOwnCommand(long number)
    {
        if (Seen == number) { Volatile.Write(ref _seen, number + 1); }
    }

    /// <param name="isCongested">False if the pause is only a command's wait for its turn.</param>
    public void OnPaused(bool isCongested)
    {
        lock (_lock) { (_isPaused, _isLate, _isCongested) = (true, true, isCongested); }
    }

    public void OnResumed()
    {
        lock (_lock)
        {
            if (_isCongested || Progress() is { HasBacklog: true }) { _isBehind = _isQuestionOld = true; }
            _isPaused = _isCongested = false;
        }
    }

    public void OnGone()
    {
        lock (_lock) { _hasLeft = true; }
    }

    /// <summary>Checks the client, and allows for a slow link or a crashed host.</summary>
    public void Doubt(long next)
    {
        lock (_lock)
        {
            _isLate = _isBehind = _isQuestionOld = true;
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
        else if (progress is not TcpProgress now || !(_isBehind || _isCongested || now.HasBacklog))
        {
            OnSeen(next, isBehind: false);
        }
        else if (now.IsPeerFull)
        {
            OnSeen(next, isBehind: true); // a socket that is closed with unread bytes sends a reset at once
        }
        else
        {
            _isBehind = true;
            if (isAwaited && now.IsUnreachable) { Raise(ref _isUnreachable); }
            AwaitAcknowledgement(next, now, isAwaited);
        }
    }

    private void AwaitAcknowledgement(long next, TcpProgress now, bool isAwaited)
    {
        if (_question is (long asked, long sentBytes))
        {
            if (now.AcknowledgedBytes > sentBytes)
            {
                OnSeen(asked, isBehind: now.HasBacklog || _isQuestionOld);
                if (!_isBehind) { return; }
            }
            else if (now.SentBytes > sentBytes)
            {
                return; // the bytes that will answer it are on their way
            }
            else if (isAwaited)
            {
                Raise(ref _wantsProbe);
            }
        }
        (_question, _isQuestionOld) = ((next, now.SentBytes), false);
    }

    private void OnSeen(long next, bool isBehind)
    {
        Volatile.Write(ref _seen, Math.Max(Seen, next));
        (_question, _wantsProbe) = (null, false);
        (_isBehind, _isLate) = (isBehind, isBehind || _isPaused);
    }

    private void Raise(ref bool flag)
    {
        if (flag) { return; }
        Volatile.Write(ref flag, true);
        reactor.Post(this);
    }

    /// <summary>The connection reads the flags at the end of the iteration that runs this.</summary>
    void IRunnable.Run() { }

    private TcpProgress? Progress()
    {
        TcpProgress? progress = _isUnix ? null : stream.Progress;
        _isUnix = progress is null;
        return progress;
    }
}
