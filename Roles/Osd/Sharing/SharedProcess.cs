using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Osd.Sharing;

/// <summary>A process that runs the OSDs of its stand-ins, and ends with the last of them. See docs/design/runtime.md,
/// "Shared processes".</summary>
internal sealed class SharedProcess(SharedCores cores, SharedFolder folder, Socket listener, HostedOsd.Runner runner)
{
    /// <summary>Maximum number of OSDs. Further ones run in processes of their own.</summary>
    public const int MaxOsds = 64;

    /// <summary>Threads that the pool may start without delay. Each shard of a hung disk keeps one, in a discard or a
    /// flush, and the calls of other OSDs must not queue behind those.</summary>
    private const int PromptThreads = 256;

    /// <summary>Time for the first stand-in to connect, and for each to send its arguments.</summary>
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LookTime = TimeSpan.FromMilliseconds(200);

    /// <summary>Time for the threads to show that they run, before an OSD is taken. Its stand-in waits longer, and then
    /// asks again.</summary>
    private static readonly TimeSpan AnswerTime = TimeSpan.FromSeconds(2);

    /// <summary>Time from the end of an OSD to the collection that frees its memory. That stops all threads, so OSDs
    /// that end together share one.</summary>
    private static readonly TimeSpan GarbageTime = TimeSpan.FromSeconds(1);

    /// <summary>Links of the OSDs that run; locked. <see cref="SharedCores.Servers"/> also counts stand-ins that are
    /// connecting, or have given up to connect anew.</summary>
    private readonly HashSet<StandInLink> _running = [];

    /// <summary>Runs from the first end of an OSD after the last collection.</summary>
    private volatile Stopwatch? _garbageAge;

    /// <summary>True once a device has outlasted its OSD. A crash would then leave all devices open until it answers,
    /// so OSDs that restart go to a new process.</summary>
    private volatile bool _hasHungDevice;

    public static ExitCode Run(SharedFolder folder, HostedOsd.Runner runner)
    {
        Socket? listener = folder.TryListen();
        if (listener is null)
        {
            ServiceManager.Ready([], () => (true, "another process was quicker"))?.Dispose();
            return ExitCode.Ok;
        }
        _ = ThreadPool.SetMinThreads(PromptThreads, 1);
        EndSignals.TakeHangUps(); // each OSD reloads; without one, the signal must not end the process
        using PosixSignalRegistration hangUp =
            PosixSignalRegistration.Create(PosixSignal.SIGHUP, context => context.Cancel = true);
        using ServerProcess process = new(new ServerProcessOptions
        {
            Name = "osd",
            CoreMask = folder.Place.Mask,
            Buffers = [(NetLimits.MaxPayloadBytes, 1)], // the OSDs bring their own
        });
        SharedCores threads = new(process, folder.Place.Mask);
        SharedProcess shared = new(threads, folder, listener, runner);
        process.Health = () => (true, $"runs {threads.Servers} OSDs");
        Thread acceptor = new(shared.Accept) { Name = "accept", IsBackground = true };
        try
        {
            ExitCode code = process.Run(StartAsync, acceptor.Start, shared.AwaitOsdsAsync);
            shared.DismissLateOsds();
            return code;
        }
        finally
        {
            if (acceptor.IsAlive) { acceptor.Join(); }
        }
    }

    private static async ReactorTask<string?> StartAsync()
    {
        await ReactorTask.Completed;
        return null;
    }

    private async ReactorTask AwaitOsdsAsync()
    {
        Reactor reactor = cores.Process.Seats[0].Reactor;
        while (Volatile.Read(ref cores.Servers) > 0) { await reactor.Delay(Units.NanosPerMilli); }
    }

    /// <summary>Reports the end of the OSDs whose stop has run out of time. Their stand-ins would take it for a crash,
    /// and start them again.</summary>
    private void DismissLateOsds()
    {
        lock (_running)
        {
            foreach (StandInLink link in _running)
            {
                new Log("osd", new BootClock(), link, LogLevel.Warn)
                    .Warn("the stop has run out of time: the device stays in use until it answers");
                link.Send(NoticeKind.Ended);
            }
        }
    }

    private void Accept()
    {
        Stopwatch? unused = Stopwatch.StartNew();
        while (!cores.Process.IsEnding)
        {
            if (_garbageAge?.Elapsed > GarbageTime)
            {
                // Finalizers free a part of an OSD's memory, and servers allocate too little to cause a collection.
                _garbageAge = null;
                GC.Collect();
            }
            bool listens = !_hasHungDevice;
            if (!listens)
            {
                folder.StopListening();
                Thread.Sleep(LookTime);
            }
            if (listens && listener.Poll(LookTime, SelectMode.SelectRead))
            {
                unused = null;
                if (!TryAdmit()) { Thread.Sleep(LookTime); }
            }
            else if (Volatile.Read(ref cores.Servers) == 0 && !(unused?.Elapsed < Patience))
            {
                cores.Process.RequestEnd();
            }
        }
    }

    /// <returns>False without a descriptor, a thread or room for another OSD.</returns>
    private bool TryAdmit()
    {
        StandInLink? link = null;
        bool hasRoom = Interlocked.Increment(ref cores.Servers) <= MaxOsds;
        try
        {
            link = new StandInLink(listener.Accept());
            if (hasRoom)
            {
                new Thread(() => Host(link)) { Name = "stand-in", IsBackground = true }.Start();
                return true;
            }
            // Without this notice, the stand-in asks again.
            if (CountRunning() >= MaxOsds) { link.Send(NoticeKind.Full, $"{Environment.ProcessId}"); }
        }
        catch (Exception failure) when (failure is SocketException or OutOfMemoryException)
        {
            Console.Error.WriteLine($"fastblock: an OSD was turned away: {failure.Message}");
        }
        link?.Dispose();
        _ = Interlocked.Decrement(ref cores.Servers);
        return false;
    }

    private int CountRunning()
    {
        lock (_running) { return _running.Count; }
    }

    /// <returns>True if the OSD has opened its device.</returns>
    private bool RunOsd(StandInLink link)
    {
        if (!cores.Process.Hangs.AwaitAnswers(AnswerTime)) { return false; }
        link.Send(NoticeKind.Taken, $"{Environment.ProcessId}");
        if (link.Receive(Patience, out string arguments) is not NoticeKind.Run) { return false; }
        HostedOsd osd = new(cores, link);
        lock (_running) { _ = _running.Add(link); }
        if (!osd.TryRun(runner, arguments.Split('\0'))) { _hasHungDevice = true; }
        lock (_running) { _ = _running.Remove(link); }
        return osd.HasOpened;
    }

    private void Host(StandInLink link)
    {
        bool hasOpened = RunOsd(link);
        link.Dispose();
        _ = Interlocked.Decrement(ref cores.Servers);
        if (hasOpened) { _garbageAge ??= Stopwatch.StartNew(); }
    }
}
