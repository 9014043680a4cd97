using System.Collections.Generic;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;

namespace Fastblock.Native.Reactor;

/// <summary>The event loop that owns everything on its core. One iteration: drain completions, fire timers, run posted
/// actions and those that became runnable, call the batch points, submit once. Nothing in it blocks or allocates in
/// steady state. The simulator drives many reactors on one thread through <see cref="RunOnce"/>.
/// <para>All members but <see cref="Post"/>, <see cref="RequestStop"/> and the wait settings
/// belong to the reactor's thread.</para></summary>
internal sealed class Reactor
{
    private readonly TimerHeap _timers = new();
    private readonly RingQueue<IRunnable> _runQueue = new(256);
    private readonly Mailbox _mailbox = new();
    private readonly List<(HookStage Stage, IIterationHook Hook)> _hooks = [];
    private readonly List<IPoller> _pollers = [];
    private DelaySource? _freeDelays;
    private int _strategy;
    private long _spinNanos;
    private bool _sleeping;
    private bool _stop;
    private bool _isMoving;
    private int _blockingCalls;

    /// <param name="index">Number of the core (or simulated node); for names only.</param>
    /// <param name="source">Disk and network events.</param>
    public Reactor(int index, IClock clock, Prng prng, IEventSource source, BufferPool buffers,
        ReactorOptions? options = null)
    {
        options ??= new ReactorOptions();
        Index = index;
        Clock = clock;
        Prng = prng;
        Source = source;
        Buffers = buffers;
        _strategy = (int)options.Strategy;
        _spinNanos = options.SpinNanos;
        NowNanos = clock.NowNanos;
    }

    public int Index { get; }
    public IClock Clock { get; }
    public Prng Prng { get; }
    public IEventSource Source { get; }
    public BufferPool Buffers { get; }

    /// <summary>Time at the start of this iteration. A decision that must not use an
    /// old time (a lease) asks <see cref="Clock"/>.</summary>
    public long NowNanos { get; private set; }

    /// <summary>Time at which the earliest timer is due; long.MaxValue if none is armed.</summary>
    public long NextTimerNanos => _timers.NextNanos;

    /// <summary>True if the next iteration has something to run, apart from due timers.</summary>
    public bool HasWork => !_runQueue.IsEmpty || _mailbox.HasMail;

    /// <summary>Bytes that pollers have moved past the event source. They add them, so that the reactor knows whether
    /// spinning pays.</summary>
    public long PolledBytes { get; set; }

    /// <summary>Way of waiting. May be changed while running, from any thread; takes
    /// effect after at most one wait.</summary>
    public WaitStrategy Strategy
    {
        get => (WaitStrategy)Volatile.Read(ref _strategy);
        set
        {
            Volatile.Write(ref _strategy, (int)value);
            WakeIfSleeping();
        }
    }

    /// <inheritdoc cref="ReactorOptions.SpinNanos"/>
    public long SpinNanos
    {
        get => Volatile.Read(ref _spinNanos);
        set => Volatile.Write(ref _spinNanos, value);
    }

    internal bool IsStopped => Volatile.Read(ref _stop);

    /// <summary>Number of <see cref="BlockingCall"/>s that other threads are making; changed atomically.</summary>
    internal ref int BlockingCalls => ref _blockingCalls;

    /// <summary>Advances <see cref="NowNanos"/> for an event that another reactor of this thread delivers.</summary>
    public void CatchUp(long nowNanos) => NowNanos = long.Max(NowNanos, nowNanos);

    /// <summary>Arms a timer, or moves one that is armed. A time in the past fires in the next timer phase.</summary>
    public void Arm(TimerEntry timer, long dueNanos) => _timers.Arm(timer, dueNanos);

    /// <summary>Disarms a timer; does nothing if it is not armed.</summary>
    public void Disarm(TimerEntry timer) => _timers.Disarm(timer);

    /// <summary>Runs <paramref name="runnable"/> in this iteration's run phase, or in the next
    /// one if that phase has begun.</summary>
    public void Enqueue(IRunnable runnable) => _runQueue.PushBack(runnable);

    /// <summary>Runs <paramref name="runnable"/> in a coming iteration; from any thread, in order per thread. Costs no
    /// system call unless the reactor sleeps.</summary>
    public void Post(IRunnable runnable)
    {
        _mailbox.Post(runnable);
        WakeIfSleeping();
    }

    /// <summary>Adds a batch point after the existing ones of its stage.</summary>
    public void AddIterationHook(IIterationHook hook, HookStage stage = HookStage.Logic)
    {
        int at = _hooks.Count;
        while (at > 0 && _hooks[at - 1].Stage > stage) { at--; }
        _hooks.Insert(at, (stage, hook));
    }

    /// <summary>Removes a batch point; must not be called from within one.</summary>
    public void RemoveIterationHook(IIterationHook hook) => _ = _hooks.RemoveAll(entry => entry.Hook == hook);

    /// <summary>Adds a poller, which is called in every iteration from now on.</summary>
    public void AddPoller(IPoller poller) => _pollers.Add(poller);

    public void RemovePoller(IPoller poller) => _ = _pollers.Remove(poller);

    /// <summary>Returns a delay to be awaited in a reactor task. It resumes the task in
    /// the timer phase after <paramref name="nanos"/>.</summary>
    public ReactorDelay Delay(long nanos)
    {
        DelaySource source = _freeDelays ?? new DelaySource(this);
        _freeDelays = source.NextFree;
        source.Start(NowNanos + nanos);
        return new ReactorDelay(source);
    }

    internal void Recycle(DelaySource source)
    {
        source.NextFree = _freeDelays;
        _freeDelays = source;
    }

    /// <summary>Runs one iteration; never blocks.</summary>
    /// <returns>True if something was done or is to be done at once: call again before waiting.</returns>
    public bool RunOnce()
    {
        bool worked = Work();
        Source.Submit();
        return worked;
    }

    /// <summary>Runs one iteration without its submission.</summary>
    internal bool Work()
    {
        NowNanos = Clock.NowNanos;
        bool worked = Source.Poll();
        foreach (IPoller poller in _pollers) { worked |= poller.Poll(); }
        worked |= FireTimers();
        worked |= _mailbox.RunAll();
        worked |= RunQueued();
        foreach ((_, IIterationHook hook) in _hooks) { hook.OnIterationEnd(); }
        return worked || !_runQueue.IsEmpty;
    }

    /// <summary>Runs the production loop: iterations with waits between them, until
    /// <see cref="RequestStop"/>.</summary>
    public void Run()
    {
        SpinPolicy policy = new(Clock.NowNanos);
        while (!IsStopped && !Volatile.Read(ref _isMoving))
        {
            if (RunOnce())
            {
                policy.OnWork(NowNanos);
                continue;
            }
            WaitStrategy strategy = Strategy;
            if (strategy is WaitStrategy.Busy) { continue; }
            if (policy.OnNothing(NowNanos, SpinNanos, Source.MovedBytes + PolledBytes)
                && strategy is WaitStrategy.Adaptive)
            {
                // Without yielding, two reactors that share a core would each burn the other's time slice.
                _ = Libc.sched_yield();
                continue;
            }
            if (HavePollersRested()) { Sleep(); }
        }
    }

    /// <summary>Ends <see cref="Run"/> after the current iteration; from any thread.</summary>
    public void RequestStop()
    {
        Volatile.Write(ref _stop, true);
        WakeIfSleeping();
    }

    /// <summary>Ends <see cref="Run"/> after the current iteration, to go on in a <see cref="SharedThread"/>; from any
    /// thread.</summary>
    public void LeaveThread()
    {
        Volatile.Write(ref _isMoving, true);
        Source.Wake();
    }

    /// <summary>Prepares for the sleep of a <see cref="SharedThread"/>, as <see cref="Sleep"/> does.</summary>
    /// <returns>False if there is work.</returns>
    internal bool TryRest()
    {
        Volatile.Write(ref _sleeping, true);
        Interlocked.MemoryBarrier();
        return !HasWork && !IsStopped;
    }

    private bool HavePollersRested()
    {
        bool all = true;
        foreach (IPoller poller in _pollers) { all &= poller.TryRest(); }
        return all;
    }

    /// <summary>Blocks. A poster first puts its mail in place, then reads the flag. The reactor first
    /// raises the flag, then looks for mail. Both have a full fence in between, so at least one of the two sees the
    /// other.</summary>
    private void Sleep()
    {
        Volatile.Write(ref _sleeping, true);
        Interlocked.MemoryBarrier();
        if (!_mailbox.HasMail && !Volatile.Read(ref _stop)) { Source.Wait(_timers.NextNanos); }
        Volatile.Write(ref _sleeping, false);
    }

    private void WakeIfSleeping()
    {
        Interlocked.MemoryBarrier();
        // The exchange lets only one of several posters pay for the system call.
        if (Volatile.Read(ref _sleeping) && Interlocked.Exchange(ref _sleeping, false)) { Source.Wake(); }
    }

    private bool FireTimers()
    {
        // Timers armed by timers wait for the next iteration, so that a zero delay cannot hold the loop.
        ulong end = _timers.NextSequence;
        bool fired = false;
        while (_timers.TryPopDue(NowNanos, end) is { } timer)
        {
            fired = true;
            timer.OnTimer(NowNanos);
        }
        return fired;
    }

    private bool RunQueued()
    {
        int count = _runQueue.Count; // actions that these enqueue are for the next iteration
        for (int i = 0; i < count; i++) { _runQueue.PopFront().Run(); }
        return count > 0;
    }
}
