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
    private Question? _question;
    private Pause _pause;
    private volatile Trust _trust;
    private volatile bool _hasLeft;
    private bool _wantsProbe, _isUnreachable;
    private bool _isUnix; // saves the calls that only TCP answers

    private enum Pause : byte { None, ForTurn, Congested }

    private enum Trust : byte
    {
        Full,

        /// <summary>Commands may have lain unread since the client was last seen.</summary>
        Late,

        /// <summary>Late, and only an answer of its host shows that a TCP client is there.</summary>
        Doubted,
    }

    /// <summary>The client was there after all commands with lower numbers had arrived.</summary>
    public long Seen => Volatile.Read(ref _seen);

    /// <summary>True if the client is known to have ended its side, or no more commands are taken from it.</summary>
    public bool HasLeft => _hasLeft;

    /// <summary>True if commands may have lain unread since the client was last seen.</summary>
    public bool IsLate => _trust != Trust.Full;

    /// <summary>True if a command waits for an acknowledgement, and no new bytes have been sent.</summary>
    public bool WantsProbe => Volatile.Read(ref _wantsProbe);

    /// <summary>True if another connection has waited in vain for the client's host. This one must end.</summary>
    public bool IsUnreachable => Volatile.Read(ref _isUnreachable);

    /// <summary>Ends <see cref="WantsProbe"/>. Returns false if bytes have been sent meanwhile.</summary>
    public bool TakeProbeRequest()
    {
        lock (_lock)
        {
            Volatile.Write(ref _wantsProbe, false);
            return Progress()?.SentBytes <= _question?.Before.SentBytes;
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
        lock (_lock)
        {
            _pause = isCongested ? Pause.Congested : Pause.ForTurn;
            if (_trust == Trust.Full) { _trust = Trust.Late; }
        }
    }

    public void OnResumed()
    {
        lock (_lock)
        {
            if (_pause == Pause.Congested || Progress() is { HasBacklog: true }) { BeginDoubt(); }
            _pause = Pause.None;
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
            BeginDoubt();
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
    /// <param name="isForOther">True if another connection waits. Only that is a reason to give up a silent
    /// host.</param>
    public bool IsSeenAfter(long number, long next, bool isForOther)
    {
        lock (_lock)
        {
            AskKernel(next, isAwaited: true, isForOther);
            return Seen > number;
        }
    }

    private void BeginDoubt()
    {
        _trust = Trust.Doubted;
        if (_question is Question open) { _question = open with { IsOld = true }; }
    }

    private void AskKernel(long next, bool isAwaited = false, bool isForOther = false)
    {
        if (_hasLeft) { return; }
        bool needsProof = _trust == Trust.Doubted || _pause == Pause.Congested;
        TcpProgress? progress = needsProof || _pause == Pause.ForTurn ? Progress() : null;
        if (stream.IsPeerGone)
        {
            _hasLeft = true;
        }
        else if (progress is TcpProgress now && (needsProof || now.HasBacklog))
        {
            _trust = Trust.Doubted;
            if (isForOther && now.IsUnreachable) { Raise(ref _isUnreachable); }
            AwaitAnswer(next, now, isAwaited);
        }
        else
        {
            OnSeen(next, isDoubted: false);
        }
    }

    private void AwaitAnswer(long next, TcpProgress now, bool isAwaited)
    {
        if (_question is Question asked)
        {
            if (now.ShowsPeerSince(asked.Before))
            {
                OnSeen(asked.Next, isDoubted: now.HasBacklog || now.IsPeerFull || asked.IsOld);
                if (_trust != Trust.Doubted) { return; }
            }
            else if (now.SentBytes > asked.Before.SentBytes || now.IsPeerFull && now.HasUnacknowledged)
            {
                return; // the host is being asked: by new bytes, or by the kernel's probes of its window
            }
            else if (isAwaited)
            {
                Raise(ref _wantsProbe);
            }
        }
        _question = new Question(next, now);
    }

    private void OnSeen(long next, bool isDoubted)
    {
        Volatile.Write(ref _seen, Math.Max(Seen, next));
        (_question, _wantsProbe) = (null, false);
        _trust = isDoubted ? Trust.Doubted : _pause == Pause.None ? Trust.Full : Trust.Late;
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

    /// <summary>An answer to it shows that the client was there at the moment <paramref name="Next"/>.</summary>
    /// <param name="IsOld">True if a new doubt has come since, which its answer does not end.</param>
    private readonly record struct Question(long Next, TcpProgress Before, bool IsOld = false);
}
