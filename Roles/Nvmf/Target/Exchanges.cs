using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Nvmf.Auth;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>Runs the Diffie-Hellman steps of one core's hosts on another thread, one at a time: strangers cost a
/// bounded share of the machine. Belongs to the core.</summary>
internal sealed class Exchanges(Reactor reactor)
{
    private readonly Reactor _reactor = reactor;
    private readonly RingQueue<(AuthTransaction Talk, ChapWork Work)> _waiting = new(4);
    private bool _isBusy;

    /// <summary>Number of steps that have not ended.</summary>
    public int Count => _waiting.Count + (_isBusy ? 1 : 0);

    /// <summary>Runs the work in its turn, then calls <see cref="AuthTransaction.Continue"/>.</summary>
    public void Add(AuthTransaction talk, ChapWork work)
    {
        _waiting.PushBack((talk, work));
        if (!_isBusy) { Next(); }
    }

    private void Next()
    {
        _isBusy = false;
        while (!_isBusy && _waiting.Count > 0)
        {
            (AuthTransaction talk, ChapWork work) = _waiting.PopFront();
            _isBusy = !talk.IsGone;
            if (_isBusy) { new Call(this, talk, work).Start(); } else { talk.Continue(work); }
        }
    }

    private sealed class Call(Exchanges exchanges, AuthTransaction talk, ChapWork work)
        : BlockingCall(exchanges._reactor)
    {
        public override void Run()
        {
            exchanges.Next();
            talk.Continue(work);
        }

        protected override void Block() => work.Run();
    }
}
