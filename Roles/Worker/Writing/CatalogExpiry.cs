using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Worker.Writing;

/// <summary>Takes backups out of a catalog in two steps. One is hidden first, so that no new reader chooses it, and
/// leaves when its readers have had time to pin it.</summary>
internal static class CatalogExpiry
{
    /// <summary>Hides the backups that a rule does not keep. Sound ones are also counted on their own, so that damaged
    /// ones never displace them. The newest always stays.</summary>
    public static void Retain(IEnumerable<CatalogEntry> backups, KeepRule rule, long nowMillis)
    {
        Retention all = new(rule);
        Retention sound = new(rule);
        List<CatalogEntry> listed = [.. backups.Where(entry => entry.HiddenMs == 0).Reverse()];
        foreach (CatalogEntry entry in listed)
        {
            // Each retention counts the backups that it is asked about, so both are asked.
            bool isKeptAmongAll = all.Keeps(entry.TakenMs);
            bool isKeptAmongSound = CatalogEntries.IsSound(entry) && sound.Keeps(entry.TakenMs);
            bool isNewest = entry == listed[0];
            if (!isKeptAmongAll && !isKeptAmongSound && !isNewest) { Hide(entry, nowMillis); }
        }
    }

    public static void Hide(CatalogEntry entry, long nowMillis)
    {
        if (entry.HiddenMs == 0) { entry.HiddenMs = Math.Max(1, nowMillis); }
    }

    /// <summary>Drops the backups that were hidden before a time, and have no pin from after it.</summary>
    /// <param name="beforeMillis">A grace time before the listing began.</param>
    /// <param name="mustStay">The manifest that the next job builds on, should this one not be accepted.</param>
    public static void Drop(BackupCatalog catalog, SeriesFiles listing, long beforeMillis, RepoFileName? mustStay)
    {
        HashSet<ulong> pinned = [.. listing.OfKind(RepoFileKind.Pin)
            .Where(pin => listing.ModifiedMillisOf(pin) >= beforeMillis).Select(pin => pin.Turn)];
        if (Sabotage.Is(SabotageKind.PinsIgnored)) { pinned.Clear(); }
        List<CatalogEntry> kept = [.. catalog.Backups.Where(Stays)];
        catalog.Backups.Clear();
        catalog.Backups.AddRange(kept);

        bool Stays(CatalogEntry entry)
        {
            bool hasExpired = entry.HiddenMs != 0 && entry.HiddenMs <= beforeMillis;
            return !hasExpired || pinned.Contains(entry.Manifest.Turn) || CatalogEntries.FileOf(entry) == mustStay;
        }
    }
}
