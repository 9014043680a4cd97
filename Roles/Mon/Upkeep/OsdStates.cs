using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Upkeep;

/// <summary>Decides whether an OSD is up, in and full, from its silence and from the space that it reports. The
/// operator's "out" is never undone.</summary>
internal sealed class OsdStates(MonFacts facts)
{
    private ClusterMap Map => facts.Map;

    /// <summary>Changes the records of the OSDs whose state has changed.</summary>
    /// <param name="unreachable">OSDs to take down because their peers do not reach them, and the reasons.</param>
    /// <param name="awaited">Result of <see cref="SingleCopies.FindAwaitedAsync"/>.</param>
    /// <param name="inCount">Number of OSDs that are in.</param>
    /// <param name="known">Number of OSDs that ever ran.</param>
    public void Check(MonChanges changes, SortedDictionary<uint, string> unreachable, HashSet<OsdId> awaited,
        long nowNanos, int inCount, int known)
    {
        SharedRoom shared = SharedRoom.OfLiving(facts);
        foreach (OsdInfo osd in Map.Osds)
        {
            OsdInfo now = osd with
            {
                Up = osd.Up && facts.SilenceNanos(osd.Id, nowNanos) < facts.Options.OsdDownAfterNanos,
            };
            if (now.Up && unreachable.TryGetValue(osd.Id.Value, out string? why))
            {
                now = now with { Up = false, Unreachable = true, DownReason = why };
            }
            bool isKnown = facts.TryGetReport(osd.Id, out OsdReport? report);
            report?.ForgetImpostor(nowNanos);
            if (isKnown && report is { HasStats: true })
            {
                now = now with { Full = IsFull(osd, report, nowNanos), NearFull = IsNearFull(osd, report, shared) };
            }
            bool areEnoughLeft = (inCount - 1) * 100L >= (long)known * facts.Options.MinInPercent;
            if (IsOverdue(now, nowNanos) && (areEnoughLeft || awaited.Contains(osd.Id)))
            {
                Reached.Mark("mon: silent OSD put out");
                now = now with { In = false, AutoOut = true };
                inCount--;
            }
            if (now != osd) { changes.Put(now); }
        }
    }

    /// <summary>Counts the OSDs that are in, and those that ever ran.</summary>
    public (int In, int Known) Count()
    {
        (int inCount, int known) = (0, 0);
        foreach (OsdInfo osd in Map.Osds)
        {
            if (osd.Boots == 0) { continue; }
            known++;
            inCount += osd.In ? 1 : 0;
        }
        return (inCount, known);
    }

    /// <summary>True if an OSD has been silent for so long that its data should be copied to others.</summary>
    public bool IsOverdue(OsdInfo osd, long nowNanos)
    {
        if (osd.Up || !osd.In || osd.Boots == 0 || facts.Options.OsdOutAfterNanos == 0
            || Map.Cluster!.Has(ClusterFlag.Noout))
        {
            return false;
        }
        return facts.SilenceNanos(osd.Id, nowNanos) >= facts.Options.OsdOutAfterNanos;
    }

    /// <summary>True if the OSD takes no new data. A small device refuses data before its percentage says so, because a
    /// reserve is always kept. A full OSD stays full for a while, and until its usage is clearly lower. Each change is
    /// a new epoch for all clients and OSDs, and close to the limit the changes would never end.</summary>
    private bool IsFull(OsdInfo osd, OsdReport report, long nowNanos)
    {
        if (nowNanos < report.CatchesUpUntilNanos) { return false; }
        bool hasNoRoom = report.HasNoRoom || (osd.Full && nowNanos < report.NoRoomUntilNanos);
        return hasNoRoom || report.UsedPercent >= facts.Options.FullPercent - (osd.Full
            ? MonLimits.FullMarginPercent : 0);
    }

    private bool IsNearFull(OsdInfo osd, OsdReport report, SharedRoom shared) =>
        (shared.FullerThan(report)?.UsedPercent ?? report.UsedPercent)
            >= facts.Options.NearFullPercent - (osd.NearFull ? MonLimits.FullMarginPercent : 0);
}
