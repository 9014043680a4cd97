using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Roles.Client.Images.Routing;

namespace Fastblock.Roles.Client.Images.Ownership;

/// <summary>Opens or closes the owner's session on every PG, and waits for all answers. One round at a time.
/// Children that become known meanwhile are asked, too. Later ones have inherited the outcome.</summary>
internal sealed class SessionRound
{
    private readonly ImageRouter _router;
    private readonly ReactorSignal<Errno> _ended = new();
    private readonly CallbackTimer _deadline;

    /// <summary>Index of the next PG to ask; int.MaxValue = none is asked.</summary>
    private int _next = int.MaxValue;
    private int _agreed;
    private DataOp _op;

    public SessionRound(ImageRouter router)
    {
        _router = router;
        _deadline = new CallbackTimer(_ => End(Errno.TimedOut));
    }

    /// <summary>True if the last round has its outcome.</summary>
    public bool HasEnded => _ended.IsSet;

    private int Pending => _router.Pgs.Length - _agreed;

    /// <summary>Names one PG that has not opened the session, and the OSD that it was waiting for.</summary>
    public string WaitingText => $"{Pending} of {_router.Pgs.Length} PGs of the "
        + $"{(Band.Of(_router.Image.Id).IsWide ? "pool" : "image")} did not answer in time: "
        + _router.WithoutSession?.Describe();

    public async ReactorTask<Errno> AskAllAsync(DataOp op, long deadlineNanos)
    {
        _ended.Reset();
        (_next, _agreed, _op) = (0, 0, op);
        SendMore();
        if (_router.Image.Fault != Errno.None || Pending <= 0) { return _router.Image.Fault; }
        _router.Reactor.Arm(_deadline, deadlineNanos);
        Errno outcome = await _ended;
        _router.Reactor.Disarm(_deadline);
        return outcome;
    }

    /// <summary>Sends as far as the table of requests has room. The others follow as requests end.</summary>
    public void SendMore()
    {
        while (_next < _router.Pgs.Length && _router.Requests.TryTake(out ObjectOp? op))
        {
            (op.Op, op.Pg) = (_op, _router.Pgs[_next++]);
            (op.ObjectIndex, op.OffsetBytes, op.LengthBytes) = (0, 0, 0);
            op.Pg.Submit(op);
        }
    }

    /// <summary>Sends no more. Call it before requests are ended: the unsent ones would take their places.</summary>
    public void DropUnsent() => _next = int.MaxValue;

    /// <summary>Counts one PG that has done what it was asked.</summary>
    public void OnAgreed()
    {
        _agreed++;
        if (Pending == 0) { DropUnsent(); }
        if (Pending == 0 || Sabotage.Is(SabotageKind.SessionsHalfOpen)) { End(Errno.None); }
    }

    /// <summary>Ends the wait, unless it has ended.</summary>
    public void End(Errno outcome)
    {
        if (!HasEnded) { _ended.Set(outcome); }
    }
}
