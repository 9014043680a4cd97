using System;
using System.Collections.Generic;

namespace Fastblock.Roles.Nvmf.Local.Kernel;

/// <summary>Notices a mapped device whose I/O stands still, by the counters that map-guard.sh reads on a host.
/// </summary>
internal sealed class StallWatch(NvmeSysfs sysfs)
{
    /// <summary>The disks that waited at the last look, each with the sectors that it had moved.</summary>
    private HashSet<string> _waiting = [];

    /// <summary>Returns the subsystems of the devices that wait, have done so at the last call, and have moved nothing
    /// since.</summary>
    public List<string> FindStalled()
    {
        List<string> stalled = [];
        HashSet<string> before = _waiting;
        _waiting = [];
        foreach ((string nqn, string controller) in sysfs.Controllers())
        {
            bool isLive = NvmeSysfs.Read(sysfs.PathOf(controller, "state")) == "live";
            string[] counts = NvmeSysfs.Read(sysfs.PathOf(controller, $"{sysfs.ListedDiskOf(controller)}/stat"))
                .Split(' ', StringSplitOptions.RemoveEmptyEntries);
            if (counts is [_, _, var read, _, _, _, var written, _, var inFlight, _, _, _, _, var discarded, ..]
                && (!isLive || inFlight != "0"))
            {
                string seen = $"{nqn} {read} {written} {discarded}";
                _ = _waiting.Add(seen);
                if (before.Contains(seen)) { stalled.Add(nqn); }
            }
        }
        return stalled;
    }
}
