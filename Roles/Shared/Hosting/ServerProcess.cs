using System;
using System.Collections.Generic;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.IoUring;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>Process of every server role in production. It has pinned reactor threads, each with its ring
/// and its TCP transport, and a main thread that waits for a signal. SIGTERM and SIGINT end it cleanly; a
/// second signal ends it at once. A server on <see cref="SharedCores"/> leaves signals and the service manager alone.
/// </summary>
internal sealed class ServerProcess : IDisposable
{
    /// <summary>Maximum time for a clean shutdown. After that the process ends anyway: all acknowledged data is already
    /// durable.</summary>
    private static readonly TimeSpan StopTimeout = TimeSpan.FromSeconds(10);

    private readonly List<ReactorThread> _threads = [];
    private readonly List<ReactorContext> _seats = [];
    private readonly ManualResetEventSlim _end = new();
    private readonly long _poolBytes, _usualPoolBytes;
    private readonly SharedCores? _shared;
    private string? _failure;
    private string? _refusal;
    private ExitCode _refusalCode = ExitCode.Permission;

    public ServerProcess(ServerProcessOptions options)
    {
        _shared = options.Shared;
        _shared?.Process.SetPoll(options.Poll);
        _shared?.Process.SetSpin(options.SpinNanos);
        int index = 0, reactors = Math.Max(1, BitOperations.PopCount(options.CoreMask));
        _usualPoolBytes = PoolSizes.BytesOf(options.Buffers);
        int pools = reactors * (_shared?.Servers ?? 1);
        options = options with { Buffers = PoolSizes.Fit(options.Buffers, pools, MemoryLimit.Own) };
        _poolBytes = PoolSizes.BytesOf(options.Buffers);
        PoolSizes.Require(options.Name, PoolSizes.BaseBytes + (pools * _poolBytes), MemoryLimit.Own);
        for (ulong mask = options.CoreMask == 0 ? 1 : options.CoreMask; mask != 0; mask &= mask - 1)
        {
            int? core = options.CoreMask == 0 ? null : BitOperations.TrailingZeroCount(mask);
            try { AddReactor(options, index++, core); }
            catch
            {
                Dispose();
                throw;
            }
        }
        Hangs = new HangWatch(_seats.ConvertAll(seat => seat.Reactor));
    }

    public IReadOnlyList<ReactorContext> Seats => _seats;

    public HangWatch Hangs { get; }

    /// <summary>Features that this kernel granted to the reactors' rings, for the log.
    /// All rings have the same.</summary>
    public string RingFeatures { get; private set; } = "";

    /// <summary>What the server says of its own health; called from any thread.</summary>
    public Func<(bool IsHealthy, string Text)> Health { get; set; } = () => (true, "ok");

    /// <summary>True after <see cref="RequestRestart"/>. A service manager is then told of no end.</summary>
    public bool IsRestarting { get; private set; }

    /// <summary>Called before the wait for the reactors, which lasts as long as a device hangs.</summary>
    public Action? OnEnded { get; set; }

    /// <summary>True once the server runs.</summary>
    public bool HasStarted { get; private set; }

    /// <summary>True once the server has begun to end, for whatever reason.</summary>
    public bool IsEnding => _end.IsSet;

    /// <summary>Frees the resources of the process. Call it after <see cref="Run"/>,
    /// when the threads have ended.</summary>
    public void Dispose()
    {
        _end.Dispose();
        if (_shared is null) { return; } // a hung device may still write to the buffers
        foreach (ReactorContext seat in _seats)
        {
            ((UringEventSource)seat.Reactor.Source).Dispose();
            seat.Transport.Dispose();
            seat.Reactor.Buffers.Dispose();
        }
    }

    /// <summary>Returns <see cref="Health"/>, unless a reactor of the running server hangs; from any thread.</summary>
    public (bool IsHealthy, string Text) CheckHealth() =>
        (HasStarted && !IsEnding ? Hangs.FindHang() : null) ?? Health();

    /// <inheritdoc cref="PoolSizes.LogReduced"/>
    public void LogReduced(Log log) => PoolSizes.LogReduced(log, "buffers", _poolBytes, _usualPoolBytes);

    /// <summary>Changes how all reactors wait; from any thread.</summary>
    public void SetPoll(WaitStrategy strategy)
    {
        foreach (ReactorContext seat in _seats) { seat.Reactor.Strategy = strategy; }
        _shared?.Process.SetPoll(strategy);
    }

    /// <summary>Changes how long adaptive reactors spin; from any thread.</summary>
    public void SetSpin(long nanos)
    {
        foreach (ReactorContext seat in _seats) { seat.Reactor.SpinNanos = nanos; }
        _shared?.Process.SetSpin(nanos);
    }

    /// <summary>Ends the process with an error; from any thread.</summary>
    public void Fail(string text)
    {
        _ = Interlocked.CompareExchange(ref _failure, text, null);
        _end.Set();
    }

    /// <summary>Shuts the process down cleanly, with the exit code for "no permission"; from any thread.</summary>
    public void Refuse(string text) => Refuse(text, ExitCode.Permission);

    /// <summary>Shuts the process down cleanly, with another exit code; from any thread.</summary>
    public void Refuse(string text, ExitCode code)
    {
        _refusalCode = code;
        _ = Interlocked.CompareExchange(ref _refusal, text, null);
        _end.Set();
    }

    /// <summary>Ends the process as a signal would; from any thread.</summary>
    public void RequestEnd() => _end.Set();

    /// <summary>Ends <see cref="Run"/> for a new start in this process, unless it ends already; from any thread.
    /// </summary>
    public void RequestRestart()
    {
        IsRestarting |= !_end.IsSet;
        _end.Set();
    }

    /// <summary>Starts, runs until a signal or a failure, stops.</summary>
    /// <param name="start">Runs on the first reactor. Returns null, or the reason why the server cannot start.</param>
    /// <param name="started">Runs on the main thread once the server runs.</param>
    /// <param name="stop">Runs on the first reactor for a clean shutdown.</param>
    /// <remarks>The reactor threads have ended in every case when this returns, so the caller may free
    /// the memory that they use.</remarks>
    public ExitCode Run(Func<ReactorTask<string?>> start, Action started, Func<ReactorTask> stop)
    {
        using EndSignals? signals = _shared is null ? new(OnSignal) : null;
        try
        {
            foreach (ReactorThread thread in _threads) { thread.Start(); }
            bool hasStarted = RunOnFirst(start, Timeout.InfiniteTimeSpan, out string? wrong);
            if (wrong is not null) { throw new OperatorException(CodeOfFailedStart(), wrong); }
            // A start that was cut short has opened only a part of the server: there is nothing to shut down cleanly.
            if (hasStarted) { ServeUntilEnd(started, stop); }
        }
        finally
        {
            if (_shared is not null) { _end.Set(); }
            foreach (ReactorThread thread in _threads) { thread.Reactor.RequestStop(); }
            OnEnded?.Invoke();
            foreach (ReactorThread thread in _threads) { thread.Stop(); }
        }
        if (_refusal is not null) { throw new OperatorException(_refusalCode, _refusal); }
        return ExitCode.Ok;
    }

    /// <summary>The units do not repeat a start that ends with "wrong state". At boot the network may be late, so a
    /// missing address gets another code there.</summary>
    private ExitCode CodeOfFailedStart() => _refusal is not null ? _refusalCode
        : ServiceManager.IsPresent && _seats[0].Transport.ListenError is Errno.AddressNotAvailable
            ? ExitCode.NoConnection : ExitCode.WrongState;

    private void ServeUntilEnd(Action started, Func<ReactorTask> stop)
    {
        started();
        HasStarted = true;
        if (_shared is not null) { _seats.ForEach(seat => seat.Reactor.LeaveThread()); } // those without work, too
        ServiceManager? manager = _shared is not null ? null
            : ServiceManager.Ready(_seats.ConvertAll(seat => seat.Reactor), Health);
        _end.Wait();
        if (IsRestarting) { manager?.HandOver(); }
        else { manager?.Dispose(); }
        if (_failure is not null) { throw new OperatorException(ExitCode.Failed, _failure); }
        _ = RunOnFirst(() => StopAsync(stop), StopTimeout, out _);
    }

    private static async ReactorTask<string?> StopAsync(Func<ReactorTask> stop)
    {
        await stop();
        return null;
    }

    private void OnSignal(PosixSignalContext context)
    {
        if (_end.IsSet) { return; } // a second signal: the default action ends the process at once
        context.Cancel = true;
        _end.Set();
    }

    private void AddReactor(ServerProcessOptions options, int index, int? core)
    {
        BootClock clock = new();
        BufferPool buffers = new(options.Buffers);
        Errno error = UringEventSource.TryCreate(clock, buffers, _shared is null ? options.Uring : UringOptions.Movable,
            out UringEventSource? source, out string whyNot);
        if (error != Errno.None)
        {
            buffers.Dispose();
            throw OperatorException.FromErrno(error, whyNot);
        }
        source!.OnCompletionsLost = (_shared?.Process ?? this).Fail;
        RingFeatures = $"{source.Features}{(source.HasRegisteredBuffers ? ", registered buffers" : "")}";
        // The seed need not be secret, only different: elections and back-offs must not run in step.
        ulong seed = unchecked((ulong)clock.NowNanos ^ ((ulong)Environment.ProcessId << 32) ^ (ulong)index);
        Reactor reactor = new(index, clock, new Prng(seed), source, buffers,
            new ReactorOptions { Strategy = options.Poll, SpinNanos = options.SpinNanos });
        ReactorContext seat = new(reactor,
            new TcpTransport(reactor, TcpTransportOptions.OfServers, _shared?.TrunksOf(index)));
        _seats.Add(seat);
        // A start is not bound to the core on which other servers work.
        _threads.Add(_shared is null ? new ReactorThread(reactor, core, $"{options.Name}-{index}")
            : new ReactorThread(reactor, null, $"start-{index}") { AfterLoop = () => _shared.Run(seat) });
    }

    /// <summary>Runs work on the first reactor. With an infinite timeout, the end of
    /// the process ends the wait.</summary>
    /// <param name="wrong">Text that the work returned, or the reason why the process failed meanwhile.</param>
    /// <returns>True if the work has ended.</returns>
    private bool RunOnFirst(Func<ReactorTask<string?>> work, TimeSpan timeout, out string? wrong)
    {
        using ManualResetEventSlim done = new();
        string? result = null;
        _seats[0].Reactor.Post(new Call(async () =>
        {
            result = await work();
            done.Set();
        }, Fail));
        int which = WaitHandle.WaitAny(timeout == Timeout.InfiniteTimeSpan
            ? [done.WaitHandle, _end.WaitHandle] : [done.WaitHandle], timeout);
        wrong = which == 0 ? result : _failure;
        return which == 0;
    }

    private sealed class Call(Func<ReactorTask> work, Action<string> fail) : IRunnable
    {
        public void Run() =>
            work().Forget(error =>
                fail(error is OperatorException or OutOfMemoryException ? error.Message : error.ToString()));
    }
}
