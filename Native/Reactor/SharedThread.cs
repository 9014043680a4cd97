using System;
using System.Collections.Generic;
using System.Threading;
using Fastblock.Native.Base;

namespace Fastblock.Native.Reactor;

/// <summary>Lets one reactor, the host, run other reactors on its thread. Each guest keeps its own ring, timers and
/// buffers, so it can end alone, and its disk takes nothing from the others. A host's iteration gives each guest a
/// turn. See docs/design/runtime.md, "Shared processes".</summary>
internal sealed class SharedThread : IPoller, IIterationHook
{
    /// <summary>Limit of the kernel's workers, which all rings of a thread share. The usual one is so low that the
    /// requests of one hung disk would take them all. The queue depths of the devices bound their number.</summary>
    private const uint MaxWorkers = 1 << 16;

    /// <summary>Iterations that a guest may run in a row while it has queued work. Their frames share a send.</summary>
    private const int MaxIterations = 3;

    private const long RetryNanos = Units.NanosPerMilli;

    private readonly Reactor _host;
    private readonly UringEventSource _source;
    private readonly List<Guest> _guests = [];
    private readonly CallbackTimer _alarm = new(_ => { });
    private long _movedBytes;

    /// <summary>Must be called before the host runs.</summary>
    public SharedThread(Reactor host)
    {
        (_host, _source) = (host, (UringEventSource)host.Source);
        host.AddPoller(this);
        host.AddIterationHook(this, HookStage.Guests);
    }

    /// <summary>Runs a reactor until it is stopped. Its own thread calls this after <see cref="Reactor.Run"/>, and
    /// waits meanwhile: the kernel would cancel the requests of a thread that ends.</summary>
    /// <param name="tryLeave">Called on the shared thread after the stop, until nothing there refers to the guest.
    /// </param>
    public void Run(Reactor reactor, Func<bool> tryLeave)
    {
        using SemaphoreSlim left = new(0);
        _host.Post(new Guest(this, reactor, tryLeave, left));
        left.Wait();
    }

    public bool Poll()
    {
        // The host's sockets bring the guests frames, and free their buffers.
        bool worked = false, hasNews = _source.MovedBytes != _movedBytes;
        _movedBytes = _source.MovedBytes;
        for (int i = _guests.Count - 1; i >= 0; i--)
        {
            Guest guest = _guests[i];
            if (!guest.Reactor.IsStopped) { worked |= (hasNews || guest.IsDue) && guest.Work(); }
            else if (guest.TryLeave()) { _guests.RemoveAt(i); }
        }
        return worked;
    }

    /// <summary>Submits the host's sends before the guests' disk requests: other processes wait for those.</summary>
    public void OnIterationEnd()
    {
        if (_guests.Count == 0) { return; }
        _source.Submit();
        foreach (Guest guest in _guests) { guest.Source.Submit(); }

        // Only guests report counts, so the first one takes the host's.
        _guests[0].Source.Sends += _source.Sends;
        _guests[0].Source.Entries += _source.Entries;
        (_source.Sends, _source.Entries) = (0, 0);
    }

    public bool TryRest()
    {
        long due = long.MaxValue;
        foreach (Guest guest in _guests)
        {
            bool isStopped = guest.Reactor.IsStopped;
            if (!isStopped && !guest.Reactor.TryRest()) { return false; }
            due = Math.Min(due,
                !isStopped && guest.TryWatch() ? guest.Reactor.NextTimerNanos : _host.NowNanos + RetryNanos);
        }
        _host.Arm(_alarm, due);
        return true;
    }

    private sealed class Guest(SharedThread thread, Reactor reactor, Func<bool> tryLeave, SemaphoreSlim left)
        : IRunnable
    {
        private ReadableWatch? _watch;
        private bool _hasWorked;

        public Reactor Reactor => reactor;

        public UringEventSource Source { get; } = (UringEventSource)reactor.Source;

        /// <summary>False if the reactor would sleep on a thread of its own. Guests have no pollers.</summary>
        public bool IsDue => _hasWorked || Source.Ring.Ready > 0 || Source.Ring.HasDeferredWork || reactor.HasWork
            || reactor.NextTimerNanos <= thread._host.NowNanos;

        /// <summary>Joins the thread.</summary>
        public void Run()
        {
            _ = thread._source.Ring.LimitWorkers(MaxWorkers); // every supported kernel has the call
            thread._guests.Add(this);
        }

        public bool Work()
        {
            long before = Source.MovedBytes + reactor.PolledBytes;
            _hasWorked = reactor.Work();
            for (int i = 1; i < MaxIterations && reactor.HasWork && !reactor.IsStopped; i++)
            {
                _hasWorked |= reactor.Work();
            }
            thread._host.PolledBytes += Source.MovedBytes + reactor.PolledBytes - before;
            return _hasWorked;
        }

        /// <summary>Lets the next completion wake the host.</summary>
        /// <returns>False if the process has no descriptor left.</returns>
        public bool TryWatch()
        {
            _watch ??= ReadableWatch.TryCreate(thread._host, Source.Ring.Fd, static () => { });
            _watch?.Arm();
            return _watch is not null;
        }

        public bool TryLeave()
        {
            if (!tryLeave()) { return false; }
            _watch?.Close();
            _ = left.Release();
            return true;
        }
    }
}
