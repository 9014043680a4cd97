using System;
using System.Globalization;
using System.IO;
using System.Threading;
using Fastblock.Native.Base;

namespace Fastblock.Native.Linux;

/// <summary>The CPU priority of this process. Linux keeps one for each thread, which new threads inherit.</summary>
internal static class Niceness
{
    private const int PRIO_PROCESS = 0, SCHED_OTHER = 0, SCHED_BATCH = 3;

    /// <summary>Gives all threads a nice value, unless theirs is higher. One above 0 also brings the batch policy:
    /// a thread that wakes up would otherwise interrupt a reactor, however nice it is.</summary>
    public static void RaiseTo(int nice)
    {
        foreach (string folder in Directory.GetDirectories("/proc/self/task"))
        {
            int thread = int.Parse(Path.GetFileName(folder), CultureInfo.InvariantCulture);
            if (Libc.getpriority(PRIO_PROCESS, thread) < nice) { _ = Libc.setpriority(PRIO_PROCESS, thread, nice); }
            if (nice > 0 && Libc.sched_getscheduler(thread) == SCHED_OTHER)
            {
                _ = Libc.sched_setscheduler(thread, SCHED_BATCH, 0);
            }
        }
        if (nice > 0 && Libc.getsid(0) == Environment.ProcessId) { SetForSession(nice); }
    }

    /// <summary>With autogroups, Linux shares the CPU equally between sessions. The nice values of threads then count
    /// only within their session, and a daemon has its own.</summary>
    private static void SetForSession(int nice)
    {
        // Without privileges, the whole machine may make one such change in 100 ms.
        const int Attempts = 8, PauseMillis = 120;
        for (int i = 0; i < Attempts; i++)
        {
            try
            {
                File.WriteAllText("/proc/self/autogroup", nice.ToString(CultureInfo.InvariantCulture));
                return;
            }
            catch (Exception error) when (error is IOException or UnauthorizedAccessException)
            {
                if (error.HResult != (int)Errno.Again) { return; } // such as a kernel without autogroups
                Thread.Sleep(PauseMillis);
            }
        }
    }
}
