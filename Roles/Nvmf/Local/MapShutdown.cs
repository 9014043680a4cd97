using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Threading;
using Fastblock.Roles.Nvmf.Local.Kernel;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Management;

namespace Fastblock.Roles.Nvmf.Local;

/// <summary>Flushes and removes all mapped devices within a fixed time. Needs neither the service nor the
/// cluster.</summary>
internal static class MapShutdown
{
    private static readonly TimeSpan FlushLimit = TimeSpan.FromSeconds(25), DeleteLimit = TimeSpan.FromSeconds(10);

    /// <param name="patience">Shortens the time for flushing.</param>
    /// <param name="only">Subsystems of the only devices to remove; null = all.</param>
    /// <returns>The number of devices.</returns>
    public static int Run(string socket, TimeSpan patience, List<string>? only)
    {
        NvmeSysfs sysfs = new();
        long began = Stopwatch.GetTimestamp();
        List<string> unflushed = ForAll(Chosen(), patience < FlushLimit ? patience : FlushLimit,
            (_, controller) => sysfs.DiskOf(controller) is not { Length: > 0 } disk || new DeviceUsers(disk).Flush());
        // A live controller is deleted only after its commands have ended, or have timed out.
        TellAll(TimeSpan.FromSeconds(1));
        Dictionary<string, string> controllers = Chosen();
        new DeviceLinks().Remove([.. controllers.Values.Select(controller => $"/dev/{sysfs.DiskOf(controller)}")]);
        TimeSpan left = FlushLimit + DeleteLimit - Stopwatch.GetElapsedTime(began);
        List<string> kept = ForAll(controllers, left, (nqn, controller) =>
        {
            for (int looks = 0; looks < 50 && NvmeSysfs.Read(sysfs.PathOf(controller, "state")) == "live"; looks++)
            {
                Thread.Sleep(100); // until the kernel has noticed that the service has closed the connections
            }
            return KernelCall.DeleteHere(controller, nqn) == "";
        });
        TellAll(TimeSpan.FromSeconds(5));
        if (unflushed.Count > 0)
        {
            Console.Error.WriteLine($"fastblock: unwritten data may be lost on {string.Join(", ", unflushed)}");
        }
        return kept.Count == 0 ? controllers.Count
            : throw new OperatorException(ExitCode.Timeout, $"the kernel keeps {string.Join(", ", kept)}");

        Dictionary<string, string> Chosen() => new(sysfs.Controllers().Where(one => only?.Contains(one.Key) ?? true));

        void TellAll(TimeSpan limit)
        {
            if (only is null) { _ = Tell(socket, null, limit); }
            else { _ = ForAll(only.ToDictionary(nqn => nqn), limit, (nqn, _) => Tell(socket, nqn, limit)); }
        }
    }

    /// <returns>False without an answer. The service then ends its attachments after the next boot.</returns>
    private static bool Tell(string socket, string? nqn, TimeSpan limit)
    {
        DeviceMapClient service = new(socket, limit);
        try { return service.Call("map_shutdown", json => json.WriteString("nqn", nqn), _ => true); }
        catch (OperatorException) { return false; }
    }

    /// <summary>Works on all controllers at once, each on a thread that may never return.</summary>
    /// <returns>The subsystems whose work has failed, or is late.</returns>
    private static List<string> ForAll(Dictionary<string, string> controllers, TimeSpan limit,
        Func<string, string, bool> work)
    {
        long began = Stopwatch.GetTimestamp();
        ConcurrentDictionary<string, bool> done = new();
        foreach ((string nqn, string controller) in controllers)
        {
            new Thread(() => done[nqn] = Try(nqn, controller)) { IsBackground = true }.Start();
        }
        while (done.Count < controllers.Count && Stopwatch.GetElapsedTime(began) < limit) { Thread.Sleep(20); }
        return [.. controllers.Keys.Where(nqn => !done.GetValueOrDefault(nqn))];

        bool Try(string nqn, string controller)
        {
            try { return work(nqn, controller); }
            catch (Exception failure) when (failure is OperatorException or IOException) { return false; }
        }
    }
}
