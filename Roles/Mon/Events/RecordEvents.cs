using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Settings;
using static Fastblock.Net.Proto.HealthLevel;

namespace Fastblock.Roles.Mon.Events;

/// <summary>Finds the events of a transaction by comparing its records with those of the map. So no decision has to
/// report itself, whether a command or the leader's own work makes it.</summary>
/// <param name="request">The command; null for the leader's own work.</param>
internal sealed class RecordEvents(ClusterMap map, ControlRequest? request)
{
    private readonly List<NewEvent> _events = [];

    /// <param name="leader">The monitor that decides.</param>
    public List<NewEvent> Find(MonChanges changes, MonId leader)
    {
        foreach ((string key, byte[]? value) in changes.Entries)
        {
            if (key.StartsWith(MapKeys.Pgs, StringComparison.Ordinal)) { continue; }
            if (key == MapKeys.Eras) { AddOfServer(key, "MON_LEADER", $"mon.{leader.Value} leads"); }
            else if (key == MapKeys.Cluster && ClusterInfo.TryRead(value, default, out ClusterInfo cluster))
            {
                OfCluster(map.Cluster, cluster);
            }
            else if (MapKeys.TryParseOsd(key, out OsdId osd)) { OfOsd(osd, value); }
            else if (MapKeys.TryParsePool(key, out PoolId pool)) { OfPool(pool, value); }
            else if (MapKeys.TryParseImage(key, out ImageId image)) { OfImage(image, value); }
            else if (MapKeys.TryParseGateway(key, out _)) { OfGateway(value); }
        }
        if (request?.PgRecover is { Discard: true } discard)
        {
            Add("PG_RECOVERED", $"pg {new PgId(discard.Pg)} gives its diverged replicas up");
        }
        return _events;
    }

    private void Add(string code, string text) => _events.Add(new NewEvent(EventRing.Cluster, code, text));

    private void AddOfServer(string subject, string code, string text, HealthLevel level = HealthOk) =>
        _events.Add(new NewEvent(EventRing.Servers, code, text, level) { Subject = subject });

    private void OfCluster(ClusterInfo? old, ClusterInfo now)
    {
        if (old is null)
        {
            Add("CLUSTER_CREATED", $"cluster {now.Uuid} was made");
            return;
        }
        foreach ((ClusterFlag flag, string name) in (ReadOnlySpan<(ClusterFlag, string)>)
            [(ClusterFlag.Noout, "noout"), (ClusterFlag.Norebalance, "norebalance"), (ClusterFlag.Encrypt, "encrypt")])
        {
            if (old.Has(flag) == now.Has(flag)) { continue; }
            Add(now.Has(flag) ? "FLAG_SET" : "FLAG_UNSET", $"{name} was {(now.Has(flag) ? "set" : "unset")}");
        }
        if (!old.Has(ClusterFlag.Sites) && now.Has(ClusterFlag.Sites))
        {
            Add("BACKUPS_ENABLED", "the cluster has its first repository");
        }
        if (now.Level > old.Level)
        {
            Add("CLUSTER_UPGRADED", $"all servers have level {now.Level}: those of older releases are refused");
        }
        if (old.Auth != now.Auth)
        {
            Add("AUTH_MODE", "keys are " + (now.Auth is AuthMode.AuthOff ? "not used"
                : now.Auth is AuthMode.AuthOptional ? "optional" : "required"));
        }
        if (old.ElectionMillis != now.ElectionMillis)
        {
            Add("ELECTION_TIME",
                $"the election time is {(now.ElectionMillis > 0 ? $"{now.ElectionMillis} ms" : "the default")}");
        }
        foreach (MonInfo mon in now.Mons)
        {
            MonInfo? before = old.FindMon(mon.Id);
            string name = $"mon.{mon.Id.Value} at {mon.Address}";
            if (before is null) { Add("MON_ADDED", $"{name} was added"); }
            else if (before.Address != mon.Address) { Add("MON_MOVED", $"{name} was at {before.Address}"); }
            else if (!before.IsMember && mon.State is MonRecordState.MonMember) { Add("MON_JOINED", $"{name} votes"); }
            else if (before.State != mon.State && mon.State is MonRecordState.MonLeaving)
            {
                Add("MON_LEAVING", $"{name} is being removed");
            }
        }
        foreach (MonInfo mon in old.Mons)
        {
            if (now.FindMon(mon.Id) is not null) { continue; }
            Add("MON_REMOVED", $"mon.{mon.Id.Value} at {mon.Address} was removed");
        }
    }

    private void OfOsd(OsdId id, byte[]? value)
    {
        bool isKnown = map.TryGetOsd(id, out OsdInfo? old);
        string subject = $"osd.{id.Value}";
        if (value is null || !OsdInfo.TryRead(value, default, out OsdInfo now))
        {
            if (isKnown) { Add("OSD_REMOVED", $"{subject} on {old!.Host} was removed"); }
            return;
        }
        string name = $"{subject} on {now.Host}";
        if (old is null)
        {
            Add("OSD_ADDED", $"{name} was added, with {SizeText.Format(now.SizeBytes)}");
            return;
        }
        if (now.Up && (!old.Up || now.Boots != old.Boots))
        {
            AddOfServer(subject, "OSD_UP", $"{name} is up{(old.Up ? " again" : "")}, at {now.PublicAddress}");
        }
        else if (old.Up && !now.Up)
        {
            bool isClean = request?.OsdStop is { Reason.Length: 0 };
            AddOfServer(subject, "OSD_DOWN", isClean ? $"{name} was stopped"
                : $"{name} is down: {(now.DownReason.Length > 0 ? now.DownReason : "it is silent")}",
                isClean ? HealthOk : HealthWarn);
        }
        bool isMarked = request is { OsdMark: not null } or { OsdRemake: not null };
        if (old.In != now.In && (old.Boots > 0 || isMarked))
        {
            (string code, string text) = now.In ? ("OSD_IN", $"{name} is in") : ("OSD_OUT", $"{name} is out");
            if (isMarked) { Add(code, text); }
            else if (now.In) { AddOfServer(subject, code, text); }
            else { AddOfServer(subject, code, $"{text}: it was silent for too long", HealthWarn); }
        }
        if (old.Full != now.Full)
        {
            AddOfServer(subject, now.Full ? "OSD_FULL" : "OSD_NOT_FULL",
                $"{name} {(now.Full ? "is full" : "has free space again")}", now.Full ? HealthErr : HealthOk);
        }
        if (!old.Key.IsNone && old.Key != now.Key)
        {
            _events.Add(new NewEvent(EventRing.Admin, "KEY_ROTATED", $"{name} has a new key"));
        }
        if (old.IsRestored && !now.IsRestored) { Add("OSD_MARK_CLEARED", $"{name} is no longer marked as restored"); }
        if (old.Weight != now.Weight) { Add("OSD_REWEIGHTED", $"{name} has weight {now.Weight}, not {old.Weight}"); }
        if (request?.OsdMove is not null && old.DeviceClass != now.DeviceClass)
        {
            Add("OSD_MOVED", $"{name} is now of class {now.DeviceClass}");
        }
        if (old.Host != now.Host || old.Rack != now.Rack)
        {
            Add("OSD_MOVED", $"{subject} is now on {now.Host}{(now.Rack.Length > 0 ? $" in rack {now.Rack}" : "")}");
        }
    }

    private void OfPool(PoolId id, byte[]? value)
    {
        if (map.TryGetPool(id, out PoolInfo? old))
        {
            if (value is null) { Add("POOL_REMOVED", $"pool {old.Name} was removed"); }
            else if (request?.PoolKeep is not null && PoolInfo.TryRead(value, default, out PoolInfo kept))
            {
                Add("POOL_CHANGED", $"pool {kept.Name} has the grace time {PeriodText.Format(kept.GraceMillis)} and "
                    + $"the longest lock {PeriodText.Format(kept.MaxLockMillis)}");
            }
            else if (request?.PoolSet is { Replicas: > 0 } or { SetDomain: true } or { SetClass: true }
                && PoolInfo.TryRead(value, default, out PoolInfo set))
            {
                Add("POOL_CHANGED", $"pool {set.Name} has {set.Replicas} replicas, the failure domain "
                    + $"{ConfigKey.Lower(set.FailureDomain)} and "
                    + (set.DeviceClass.Length > 0 ? $"the class {set.DeviceClass}" : "no class"));
            }
            else if (PoolInfo.TryRead(value, default, out PoolInfo limited)) { OfLimits(old, limited); }
            if (PoolInfo.TryRead(value, default, out PoolInfo split)) { OfSplits(old, split); }
        }
        else if (value is not null && PoolInfo.TryRead(value, default, out PoolInfo now))
        {
            Add("POOL_CREATED", $"pool {now.Name} was made, with {now.Replicas} replicas and {now.PgCount} PGs");
        }
    }

    private void OfSplits(PoolInfo old, PoolInfo now)
    {
        if (now.HasAutoPgs && !old.HasAutoPgs) { Add("POOL_CHANGED", $"pool {now.Name} gets PGs as it needs them"); }
        else if ((old.WantedPgCount, old.HasAutoPgs) != (now.WantedPgCount, now.HasAutoPgs))
        {
            Add("POOL_CHANGED", $"pool {now.Name} is to have {now.WantedPgCount} PGs");
        }
        if (now.HasBands != old.HasBands)
        {
            Add("POOL_CHANGED", $"new images of pool {now.Name} get {(now.HasBands ? "bands" : "no bands")}");
        }
        if (now.PgCount > old.PgCount) { Add("POOL_SPLIT", $"pool {now.Name} has {now.PgCount} PGs"); }
    }

    private void OfLimits(PoolInfo old, PoolInfo now)
    {
        string name = $"pool {now.Name}", used = LimitText.OfQuota(now.MaxUsedBytes);
        if (request?.PoolLimit is not null)
        {
            Add("POOL_CHANGED", $"{name} gives its images {LimitText.Describe([.. now.Limits.Records])}");
        }
        if (request?.PoolQuota is not null)
        {
            Add("POOL_CHANGED",
                $"{name} has the quotas max-provisioned {LimitText.OfQuota(now.MaxProvisionedBytes)}, max-used {used}");
        }
        if (old.TenantPerMille != now.TenantPerMille)
        {
            Add("POOL_CHANGED", $"{name} has a tenant's part of {TenantPart.Format(now.TenantPerMille)}");
        }
        if (old.IsFull == now.IsFull) { return; }
        if (now.IsFull) { AddOfServer(name, "POOL_FULL", $"{name} has reached its quota of {used}", HealthWarn); }
        else { AddOfServer(name, "POOL_NOT_FULL", $"{name} has free space again"); }
    }

    private void OfImage(ImageId id, byte[]? value)
    {
        // A record goes long after its image, when the space is free.
        if (value is null || !ImageInfo.TryRead(value, default, out ImageInfo now)) { return; }
        string size = SizeText.Format(now.SizeBytes);
        if (!map.TryGetImage(id, out ImageInfo? old))
        {
            Say("IMAGE_CREATED", $"was made, with {size}{(now.Encryption is null ? "" : ", encrypted")}"
                + (now.Writers.Most > 1 ? $", for {now.Writers.Most} writers" : "")
                + (now.Ancestors is [{ } parent, ..] ? $", as a clone of snapshot {parent.Snapshot}" : ""));
        }
        else if (old.IsRetired && !now.IsRetired) { Say("IMAGE_FREED", "is not needed any more, and is freed"); }
        else if (now.IsRetired && !old.IsRetired)
        {
            string until = now.Snapshots.Hidden.Length > 0 ? "clones" : "now";
            Say("IMAGE_REMOVED", $"was removed; its data stays for {until}");
        }
        else if (old.State != now.State) { Say("IMAGE_REMOVED", "was removed"); }
        else if (old.Trash is null && now.Trash is not null) { Say("IMAGE_TRASHED", "was moved to the trash"); }
        else if (old.Trash != now.Trash) { Say("IMAGE_RESTORED", $"is back from the trash, as {now.Name}"); }
        else if (old.IsStandby && now.Unfinished is not null)
        {
            Say("MIRROR_REMOVED", "is no standby any more, and is left unfinished", HealthWarn);
        }
        else if (old.Unfinished?.Kind != now.Unfinished?.Kind)
        {
            string command = UnfinishedText.CommandOf((now.Unfinished ?? old.Unfinished)!.Kind);
            Say("IMAGE_REWRITTEN", $"{(now.Unfinished is null ? "was" : "is being")} written by '{command}'");
        }
        else if (old.Name != now.Name) { Say("IMAGE_RENAMED", $"is now called {now.Name}"); }
        else if (request?.ImageLimit is not null)
        {
            Say("IMAGE_LIMITED", $"has {LimitText.Describe([.. now.Limits.Records])} of its own");
        }
        else if (old.SizeBytes != now.SizeBytes)
        {
            Say("IMAGE_RESIZED", $"was resized from {SizeText.Format(old.SizeBytes)} to {size}");
        }
        else if (old.FlattenedAt != now.FlattenedAt) { Say("IMAGE_FLATTENED", "was flattened"); }
        else if (old.Writers.Most != now.Writers.Most)
        {
            Say("IMAGE_WRITERS", $"allows {(now.Writers.Most == 1 ? "one writer" : $"{now.Writers.Most} writers")}");
        }
        else if (old.Attachments.Without(one => !now.Attachments.HasEnded(one.Number)).All is [_, ..] gone)
        {
            Say("IMAGE_DETACHED", $"was detached from {string.Join(", ", gone.Select(one => one.Host))}"
                + (request?.ImageAcquire is null ? "" : $", and has moved to {now.ListWriters()[^1].Host}"));
        }
        else if (old.Attachments.Newest != now.Attachments.Newest && now.Attachments.All is [.., { } added])
        {
            Say("IMAGE_ATTACHED", $"was attached to {added.Host} ({ImageAttachments.NameOf(added.Mode)})");
        }
        else if (request?.ImageAcquire?.Ban is { } ban) { Say("IMAGE_FENCED", FenceText(old, now, ban), HealthWarn); }
        else if (request?.ImageRelease is null && !old.IsStandby && !IsRestart(old, now, request?.ImageAcquire)
            && EndedWriters(old, now) is { Length: > 0 } ended)
        {
            string taker = request?.ImageAcquire is null ? "" : $" by {ImageUsers.NameOf(now.ListWriters()[^1])}";
            Say("IMAGE_TAKEN_OVER", $"was taken from {ended}{taker}", HealthWarn, $"image {id.Value}");
        }

        void Say(string code, string text, HealthLevel level = HealthOk, string subject = "") => _events.Add(
            new NewEvent(EventRing.Images, code, $"image {map.FullName(now.Pool, (old ?? now).Name)} {text}", level)
            {
                Image = now,
                Subject = subject,
            });
    }

    /// <summary>True if a mapped device has ended only writers of its own host.</summary>
    private static bool IsRestart(ImageInfo old, ImageInfo now, ImageAcquireRequest? acquire) =>
        old.Attachments.Find(acquire?.Attachment ?? 0) is { Mode: not AttachMode.Incoming } own
        && old.ListWriters().All(one => one.Host == own.Host || now.FindWriter(one.Generation) is not null);

    /// <summary>Names the clients that had the image open for writing, and have it no longer.</summary>
    private static string EndedWriters(ImageInfo old, ImageInfo now) => string.Join(" and ", old.ListWriters()
        .Where(one => old.Owned && now.Owned ? old.OwnerInstance != now.OwnerInstance
            : now.FindWriter(one.Generation) is null).Select(ImageUsers.NameOf));

    private static string FenceText(ImageInfo old, ImageInfo now, ImageBan ban)
    {
        string kept = ban.Keep ? ""
            : ban.ForMs > 0 ? $"; {(ban.Host.Length > 0 ? $"host {ban.Host}" : "the client")} is kept away until "
                + WallTime.Format(now.BannedUntilMillis)
            : ban.Host.Length > 0 ? $"; host {ban.Host} is not kept away any more"
            : "; no client is kept away any more";
        return $"was fenced{(EndedWriters(old, now) is { Length: > 0 } ended ? $" against {ended}" : "")}{kept}";
    }

    private void OfGateway(byte[]? value)
    {
        if (value is null || !GatewayInfo.TryRead(value, default, out GatewayInfo now)) { return; }
        GatewayInfo? old = null;
        foreach (GatewayInfo gateway in map.Fabrics.Gateways) { old = gateway.Number == now.Number ? gateway : old; }
        string subject = $"gateway {now.Name}", name = $"{subject} on {now.Host}";
        if (now.IsAlive && !(old is { IsAlive: true } && old.Instance == now.Instance))
        {
            AddOfServer(subject, "GATEWAY_UP", $"{name} is up");
        }
        else if (!now.IsAlive && old is { IsAlive: true })
        {
            AddOfServer(subject, "GATEWAY_DOWN", $"{name} {(now.IsStopped ? "was stopped" : "is down: it is silent")}",
                now.IsStopped ? HealthOk : HealthWarn);
        }
    }
}
