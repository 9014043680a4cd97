using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Upkeep;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Pg;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Problems of OSDs: down, full, damaged, unreachable, in the wrong place.</summary>
internal sealed partial class HealthReport
{
    /// <summary>With less free than this, a file system fails writes at any moment.</summary>
    private const long SpentFileSystemBytes = 4 * Units.MiB;

    private void CheckOsds(HealthResult result)
    {
        List<string> down = [];
        List<string> impostors = [];
        List<string> corrupt = [];
        List<string> putOut = [];
        SortedSet<uint> holding = []; // an OSD that is being emptied is still needed while it holds data
        foreach (PgInfo pg in Map.Pgs)
        {
            foreach (PgMember member in pg.Holders) { _ = holding.Add(member.Osd.Value); }
        }
        foreach (OsdInfo osd in Map.Osds)
        {
            string text =
                $"osd.{osd.Id.Value} on {osd.Host}{(!osd.Up && osd.DownReason.Length > 0 ? $": {osd.DownReason}" : "")}";
            if (!osd.Up && SuccessorOf(osd) is { } heir)
            {
                text += $": osd.{heir.Id.Value} has its disk now, so do not start it; "
                    + $"'fastblock osd rm {osd.Id.Value}' removes it";
            }
            else if (osd is { Up: false, Full: true }) { text += "; it was full when it last reported"; }
            if (osd.AutoOut) { putOut.Add(text); }
            else if (!osd.Up && (osd.In || holding.Contains(osd.Id.Value))) { down.Add(text); }
            if (!facts.TryGetReport(osd.Id, out OsdReport? report)) { continue; }
            if (report!.Impostor != Guid.Empty)
            {
                impostors.Add($"osd.{osd.Id.Value}: has device {osd.Device}, came with {report.Impostor}");
            }
            if (osd.Up && report.Corruptions > 0)
            {
                corrupt.Add($"osd.{osd.Id.Value}: {report.Corruptions} bad blocks or records");
            }
        }
        AddItem(result, HealthCode.OsdDown, down);
        AddItem(result, HealthCode.OsdOut, putOut);
        AddItem(result, HealthCode.ClusterFlags, FlagNames());
        AddItem(result, HealthCode.OsdDeviceReplaced, impostors);
        AddItem(result, HealthCode.OsdCorruption, corrupt);
    }

    /// <summary>Finds a newer OSD on the same disk. Names such as /dev/sdb change, so its serial number counts,
    /// too.</summary>
    private OsdInfo? SuccessorOf(OsdInfo osd) => Map.Osds.Find(other => other.Predecessor == osd.Id
        || (other.Id.Value > osd.Id.Value && other.RunsOn == osd.RunsOn && osd.Disk is { Serial.Length: > 0 }
            && osd.Disk.Equals(other.Disk)));

    private async ReactorTask CheckSpaceAsync(HealthResult result, long nowNanos)
    {
        List<string> near = [];
        List<string> full = [];
        List<string> refusing = [];
        List<string> spare = [];
        SortedSet<uint> unheard = [];
        SharedRoom shared = SharedRoom.OfLiving(facts);
        foreach (OsdInfo info in Map.Osds)
        {
            if (!info.Up) { continue; }
            if (!facts.TryGetReport(info.Id, out OsdReport? osd) || osd!.SizeBytes <= 0)
            {
                // The mark in the map refuses writes, although a new leading monitor has no figures yet.
                if (info.Full) { full.Add($"osd.{info.Id.Value}: is marked as full, and has not reported since"); }
                continue;
            }
            if (osd.RefusedSecondsAgo is { } age) { refusing.Add($"osd.{info.Id.Value}: last {age} s ago"); }
            if (osd.SpareBytes > 0) { spare.Add($"osd.{osd.Id.Value}: {osd.SpareBytes / Units.MiB} MiB are unused"); }
            unheard.UnionWith(osd.FullPeers);
            long percent = osd.UsedPercent;
            string text = $"osd.{osd.Id.Value}: {percent} % of {osd.SizeBytes / Units.MiB} MiB used";
            long most = percent;
            if (shared.FullerThan(osd) is { } below)
            {
                most = below.UsedPercent;
                text = $"osd.{osd.Id.Value}: {most} % used of the {below.SizeBytes / Units.MiB} MiB that it shares "
                    + "with other OSDs on its file system";
            }
            if (osd.Room.FreeBytes < Math.Min(osd.Room.WantedBytes, SpentFileSystemBytes))
            {
                text += "; its file system has no free space: overwrites may fail, and reads and removals may wait, "
                    + "until you free some there";
            }
            else if (osd.Room.FreeBytes < osd.Room.WantedBytes)
            {
                text += $"; its sparse file may grow by {SizeText.Format(osd.Room.WantedBytes)}, but its file system "
                    + $"has only {SizeText.Format(osd.Room.FreeBytes)} free";
            }
            if (info.Full || osd.HasNoRoom || percent >= facts.Options.FullPercent) { full.Add(text + WhyFull(osd)); }
            else if (info.NearFull || most >= facts.Options.NearFullPercent) { near.Add(text); }
        }
        foreach (OsdInfo info in Map.Osds.FindAll(one => !one.Up && unheard.Contains(one.Id.Value)))
        {
            full.Add($"osd.{info.Id.Value}: counts as down, but runs, and tells its peers that it is full");
        }
        AddItem(result, HealthCode.OsdFull, full);
        AddItem(result, HealthCode.OsdNearFull, near);
        AddItem(result, HealthCode.WritesRefused, refusing);
        AddItem(result, HealthCode.OsdCouldGrow, spare);
        AddItem(result, HealthCode.RecoveryNoRoom, await _room.WaitingAsync());
        AddItem(result, HealthCode.NoRoomForLoss, await _room.LossesAsync(nowNanos));
    }

    /// <summary>Names the first full shard. It makes its OSD full, however empty the others are.</summary>
    private static string WhyFull(OsdReport osd)
    {
        for (int i = 0; i < osd.Records.Count; i++)
        {
            if (osd.Records[i] is not { Full: true } shard) { continue; }
            return shard.RecordBytes > RecordBudget.FullFrom(shard.LogBytes)
                ? $"; records fill a third of the log of shard {i}"
                : $"; shard {i} has {SizeText.Format(shard.FreeBytes)} left, and keeps a reserve of "
                    + SizeText.Format(shard.ReserveBytes);
        }
        return "";
    }

    /// <summary>Reports OSDs that are up but cannot reach each other. Names the fewest that explain all failures: an
    /// OSD that is cut off reaches none of the others.</summary>
    private async ReactorTask CheckUnreachedAsync(HealthResult result, long nowNanos)
    {
        SortedDictionary<uint, SortedSet<uint>> missing = [], blocked = [];
        foreach ((OsdInfo voter, OsdReport said) in upkeep.Votes.Voters())
        {
            if (Steps.IsDue(1 + (said.SilentPeers.Count / PeerVotes.OpinionsPerItem))) { await Steps.RestAsync(); }
            foreach (uint id in said.SilentPeers)
            {
                if (id == voter.Id.Value || !IsUpForLong(new OsdId(id), nowNanos) || !IsUpForLong(voter.Id, nowNanos)
                    || said.HasSlowDevice
                    || (facts.TryGetReport(new OsdId(id), out OsdReport? missed) && missed!.HasSlowDevice))
                {
                    continue;
                }
                bool isHeard = said.Hears(id);
                Note(isHeard ? blocked : missing, id, voter.Id.Value);
                if (!isHeard) { Note(missing, voter.Id.Value, id); }
            }
        }
        List<string> texts = [];
        SortedSet<uint> named = [.. blocked.Keys];
        while (missing.Count > 0)
        {
            if (Steps.IsDue(1 + (missing.Count / PeerVotes.OpinionsPerItem))) { await Steps.RestAsync(); }
            (uint worst, SortedSet<uint> others) = (0, []);
            foreach ((uint id, SortedSet<uint> by) in missing)
            {
                if (by.Count > others.Count) { (worst, others) = (id, by); }
            }
            Invariant.Require(Map.TryGetOsd(new OsdId(worst), out OsdInfo? osd));
            _ = named.Add(worst);
            texts.Add(others.Count == 1 ? $"osd.{worst} and osd.{others.Min} do not reach each other"
                : $"osd.{worst} on {osd.Host} at {osd.ClusterAddress}: {PeerVotes.ListOf(others)} do not reach it");
            foreach (uint other in others)
            {
                _ = missing[other].Remove(worst);
                if (missing[other].Count == 0) { _ = missing.Remove(other); }
            }
            _ = missing.Remove(worst);
        }
        foreach ((uint id, SortedSet<uint> by) in blocked)
        {
            if (!Map.TryGetOsd(new OsdId(id), out OsdInfo? osd)) { continue; }
            texts.Add($"osd.{id} on {osd.Host} at {osd.ClusterAddress}: new connections from {PeerVotes.ListOf(by)} "
                + "fail; check its firewall, and its log for refused keys");
        }
        AddItem(result, HealthCode.OsdUnreachable, texts, count: named.Count);

        static void Note(SortedDictionary<uint, SortedSet<uint>> pairs, uint from, uint to)
        {
            if (!pairs.TryGetValue(from, out SortedSet<uint>? others)) { pairs.Add(from, others = []); }
            _ = others.Add(to);
        }
    }

    /// <summary>True if the OSD has been up for a while: others need a moment to find
    /// one that has just booted.</summary>
    private bool IsUpForLong(OsdId id, long nowNanos) => Map.TryGetOsd(id, out OsdInfo? osd) && osd.Up
        && facts.TryGetReport(id, out OsdReport? report)
        && nowNanos - report!.BootedNanos >= facts.Options.OsdUnreachableAfterNanos;

    private void CheckMargins(HealthResult result)
    {
        // Operators wait for HEALTH_OK between the steps of an upgrade.
        if (Map.Cluster is not { HasOwnLevel: true }) { return; }
        AddItem(result, HealthCode.OsdNoMargins, Map.Osds.FindAll(osd => facts.LacksMargins(osd.Id))
            .ConvertAll(osd => $"osd.{osd.Id.Value} on {osd.Host}"));
    }

    private void CheckPlaces(HealthResult result)
    {
        SortedDictionary<(string Host, string Machine), SortedSet<string>> racks = [];
        List<string> moved = [];
        foreach (OsdInfo osd in Map.Osds)
        {
            if (osd.RunsOn.Length == 0) { continue; }
            // Counted per machine: others may share the part of their names before the first dot.
            if (!racks.TryGetValue((osd.Host, osd.RunsOn), out SortedSet<string>? names))
            {
                racks.Add((osd.Host, osd.RunsOn), names = new(StringComparer.Ordinal));
            }
            _ = names.Add(osd.Rack);
            // A host whose name differs from that of its machine was named by the operator, and stays as it is.
            bool hasMoved = HostName.IsNameOf(osd.Host, osd.PlacedOn) && !HostName.IsNameOf(osd.Host, osd.RunsOn);
            if (hasMoved) { moved.Add($"osd.{osd.Id.Value} counts for host {osd.Host} and runs on {osd.RunsOn}"); }
        }
        List<string> split = [];
        foreach (((string host, _), SortedSet<string> names) in racks)
        {
            if (names.Count > 1)
            {
                split.Add(
                    $"host {host}: {string.Join(", ", System.Linq.Enumerable.Select(names, name => name.Length > 0 ? $"rack {name}" : "no rack"))}");
            }
        }
        AddItem(result, HealthCode.HostInTwoRacks, split);
        AddItem(result, HealthCode.OsdOnOtherHost, moved);
    }
}
