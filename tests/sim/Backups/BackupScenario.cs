using System;
using System.Linq;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>One cluster backs up images and a group, while an operator interferes and a reader restores. Every fourth
/// seed damages files, and three in sixteen end with one of the <see cref="Disasters"/>. At rest the newest backups
/// equal the images, all damage is reported, and no garbage is left.</summary>
internal sealed class BackupScenario(SimWorld world) : RepoScenario(world)
{
    /// <summary>A seed's remainder by <see cref="Kinds"/> chooses its disaster.</summary>
    public const ulong Kinds = 16, LosesOsd = 1, RestoresMonitor = 2, RestoresAll = 3;

    private Restorer? _restorer;

    private Site Site => Sites[0];

    public override string Describe() => $"{base.Describe()}, {_restorer?.Count} restores";

    public override void Run()
    {
        ulong kind = World.Seed % Kinds;
        AddSite("a", mons: kind is 5 or 6 or 8 ? 3 : 1, osds: kind == LosesOsd ? Any(2, 3) : kind is 6 or 7 ? 3 : 1);
        string[] names = [Guest.Group, Guest.Plain, Contents.Secret, Guest.Clone, Contents.Sealed];
        foreach (string name in new[] { Any(names), Any(names) }.Take(Any(1, 2)).Distinct())
        {
            Create(Site, new Guest(Site, name) { Rearranges = true });
        }
        _restorer = new Restorer(this, Site.NewClient("reader"));
        _restorer.Client.Do(_restorer.CreateAsync);
        BeginWork();
        MakeTrouble(_restorer);
        if (kind is LosesOsd or RestoresMonitor or RestoresAll) { Strike(kind); }
        Site.Guests.ForEach(guest => guest.Settle());
        CheckContents();
        Site.Guests.ForEach(guest => Site.Plan(guest, Rules));
        Site.Guests.ForEach(Settle);
        AwaitOnlyBases(Site);
        if (Any(true, false, false, false)) { Site.Guests.ForEach(Remove); }
        AwaitDescription(Site);
        CheckContents();
    }

    private void MakeTrouble(Restorer restorer)
    {
        BeginTrouble();
        Every(1500, () => Site.Admin.Begin(InterfereAsync));
        Every(1000, () => restorer.Client.Begin(restorer.RestoreAnyAsync));
        if (World.Seed % 4 == 0) { Every(1500, Store.DamageOne); }
        World.RunFor(TroubleNanos);
        EndTrouble();
        Site.Guests.ForEach(guest => guest.Rests = true);
        restorer.Client.Finish();
        Site.Admin.Finish();
        long quiet = Site.Workers.Select(one => one.Host.Process?.PausedUntil ?? 0).Append(Store.QuietAt).Max();
        World.RunFor(Math.Max(0, quiet - World.Now));
    }

    private void Strike(ulong kind)
    {
        _restorer!.Client.Seat.Process.Host.Kill();
        Site.Guests.ForEach(guest => guest.Settle());
        Disasters disasters = new(this, Site);
        if (kind == LosesOsd) { disasters.LoseOsds(); }
        else if (kind == RestoresMonitor) { disasters.RestoreMonitor(); }
        else { disasters.RestoreAll(); }
        _restorer = new Restorer(this, Site.NewClient("reader"));
    }

    private static ControlRequest Change(SeriesRecord series, SeriesChange change, ulong backup = 0) =>
        new() { SeriesChange = new() { Series = series.Id, Change = change, Backup = backup } };

    private ControlRequest Removal(SeriesRecord series, CatalogEntry entry)
    {
        FolderOf(series.Folder).Backups[entry.Manifest.Turn].MayVanish = true;
        return Change(series, SeriesChange.RemoveBackup, entry.Manifest.Turn);
    }

    private async ReactorTask InterfereAsync()
    {
        Guest guest = Any([.. Site.Guests]);
        if (guest.Series is not { Folder.Length: > 0 } series) { return; }
        SnapshotRecord[] held = [.. guest.Images.SelectMany(Site.Watch.HeldOf)];
        await Site.Admin.AskAsync(World.Prng.Below(5) switch
        {
            0 => Change(series, SeriesChange.Verify),
            1 when FolderOf(series.Folder).Listed is [_, ..] listed => Removal(series, Any([.. listed])),
            2 when held.Length > 0 && Any(held) is var one =>
                new() { SnapshotRemove = new() { Image = one.Image, Name = one.Name, Force = true } },
            _ => new() { SeriesSnapshot = new() { Series = series.Id } },
        });
    }

    private void Settle(Guest guest)
    {
        AwaitIdle(guest);
        Site.Admin.Do(Change(guest.Series!, SeriesChange.Verify));
        AwaitIdle(guest);
        SeriesRecord series = guest.Series!;
        FolderChecker folder = FolderOf(series.Folder);
        folder.CheckReports(series.State);
        CatalogEntry newest = folder.Listed[^1];
        _restorer!.Client.Do(() => _restorer.RestoreAsync(SeriesFolder.Parse(series.Folder)!.Value, newest, 1));
        // A backup with a damaged table keeps all packs.
        folder.Listed.FindAll(one => one.Damaged.Count > 0).ForEach(one => Site.Admin.Do(Removal(series, one)));
        Until("the garbage is gone", folder.FindGarbage);
    }

    private void AwaitIdle(Guest guest) => Until($"the newest backup equals {guest.Name}", () =>
        guest.Series is { State.Verifying: null, Removals: [], Waiting: [], Worker.IsEmpty: true } series
            ? WhyBehind(series, guest) : "jobs are left");

    /// <summary>Removes an image during a backup. The series must end, and its backups must stay.</summary>
    private void Remove(Guest guest)
    {
        if (guest.Name == Guest.Group) { return; }
        string name = guest.Images[0].Name;
        ulong series = guest.Series!.Id;
        Site.Admin.Do(new ControlRequest { SeriesSnapshot = new() { Series = series } });
        World.RunFor(Millis(100));
        Site.Insist(new() { ImageRemove = new() { Pool = ClusterScenario.PoolName, Name = name } });
        Until("the series ends", () => Site.Watch.Store.Backups.Series.ContainsKey(series) ? name : null);
    }
}
