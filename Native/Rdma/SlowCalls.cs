using System;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Native.Rdma;

/// <summary>Calls that make, connect or destroy something. They take milliseconds on real cards, so another thread
/// makes them: one at a time, in order. Each endpoint has only a few in the line.</summary>
internal sealed class SlowCalls(Reactor.Reactor reactor) : BlockingCall(reactor)
{
    private readonly RingQueue<Call> _line = new();
    private readonly Lock _working = new();
    private Call? _current;
    private string? _failure;
    private bool _hasEnded;

    /// <param name="work">Runs on the other thread. Returns null, or why it has failed.</param>
    /// <param name="done">Gets that on the reactor, before the next call begins.</param>
    /// <param name="isUrgent">True if I/O waits for it: it comes before those that are not under way yet.</param>
    public void Add(Func<string?> work, Action<string?> done, bool isUrgent = false)
    {
        if (isUrgent) { _line.PushFront(new Call(work, done)); }
        else { _line.PushBack(new Call(work, done)); }
        if (_current is null) { StartNext(); }
    }

    /// <summary>Waits for the call that is under way, and drops the others.</summary>
    public void End()
    {
        lock (_working) { _hasEnded = true; }
    }

    public override void Run()
    {
        if (_hasEnded) { return; }
        _current!.Done(_failure);
        StartNext();
    }

    protected override void Block()
    {
        lock (_working)
        {
            if (!_hasEnded) { _failure = _current!.Work(); }
        }
    }

    private void StartNext()
    {
        if (_line.TryPopFront(out _current)) { Start(); }
    }

    private sealed class Call(Func<string?> work, Action<string?> done)
    {
        public Func<string?> Work => work;

        public Action<string?> Done => done;
    }
}
