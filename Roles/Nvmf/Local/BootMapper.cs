using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Nvmf.Local.State;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Management;

namespace Fastblock.Roles.Nvmf.Local;

/// <summary>Maps the images of the boot list. It tries again until the cluster has given its answer.</summary>
internal sealed class BootMapper(FrontEndProcess process, Mapper mapper, HostCalls calls, BootList list)
{
    private const long LongestPauseNanos = 10 * Units.NanosPerSecond;

    private readonly Dictionary<NamespaceInfo, Attempt> _attempts = [];

    public void Start(IEnumerable<DeviceEntry> entries)
    {
        foreach (DeviceEntry entry in entries.ToList())
        {
            if (_attempts.GetValueOrDefault(entry.Volume) is { IsOver: false }) { continue; }
            MapAsync(entry, _attempts[entry.Volume] = new Attempt()).Start();
        }
    }

    public void Stop() => _attempts.Clear();

    /// <summary>Gives a row the state of its attempt.</summary>
    /// <param name="hasDevice">True if the row has a state of its own.</param>
    public DeviceMapRow Describe(NamespaceInfo volume, DeviceMapRow row, bool hasDevice)
    {
        Attempt? attempt = _attempts.GetValueOrDefault(volume);
        row = row with { AtBoot = list.Has(volume) };
        return attempt is { IsOver: false } ? row with { State = DeviceMapRow.Connecting, Reason = attempt.Reason }
            : hasDevice ? row
            : row with { State = DeviceMapRow.Ended, Reason = attempt?.Reason ?? "it waits for 'fastblock map boot'" };
    }

    private async ReactorTask MapAsync(DeviceEntry entry, Attempt attempt)
    {
        for (int failures = 0; IsWanted(); failures = Math.Min(failures + 1, 8))
        {
            try
            {
                _ = await mapper.AddAsync(await calls.FindAsync(entry), BootList.WishOf(entry), IsWanted, _ => false);
                break;
            }
            catch (OperatorException failure)
            {
                // An image that has gone to another host must not come back by itself, weeks later.
                attempt.IsOver = failure.Code is ExitCode.NotFound or ExitCode.Exists or ExitCode.Usage
                    || failure.Reason is ErrorCode.Attached or ErrorCode.InUse or ErrorCode.Differs;
                attempt.Reason = failure.Message;
                if (failures == 0 || attempt.IsOver)
                {
                    process.Log.Warn($"{entry.Name} of the boot list is not mapped: {failure.Message}");
                }
                if (attempt.IsOver) { return; }
            }
            await process.Session.Reactor.Delay(BackOff.After(failures, Units.NanosPerSecond / 4, LongestPauseNanos));
        }
        if (IsCurrent()) { _ = _attempts.Remove(entry.Volume); }

        bool IsCurrent() => _attempts.GetValueOrDefault(entry.Volume) == attempt;
        bool IsWanted() => IsCurrent() && list.Has(entry.Volume) && !process.IsEnding;
    }

    private sealed class Attempt
    {
        public string Reason { get; set; } = "it is being mapped";
        public bool IsOver { get; set; }
    }
}
