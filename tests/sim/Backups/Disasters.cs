using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>Takes a cluster with one monitor back in time, while its workers run.</summary>
internal sealed class Disasters(RepoScenario scenario, Site site)
{
    private readonly SimWorld _world = scenario.World;

    /// <summary>Destroys all OSDs but one. With one replica their PGs start empty. With three, 'pg recover' goes on
    /// from one that lags. No diff shows either change.</summary>
    public void LoseOsds()
    {
        (OsdNode left, List<OsdNode> lost) = (site.Osds[0], [.. site.Osds.Skip(1)]);
        bool lags = site.Draw.Replicas > 1;
        if (lags) { left.Host.Kill(); }
        Work();
        site.Guests.ForEach(guest => guest.Settle());
        _world.RunFor(scenario.Millis(500));
        lost.ForEach(osd => osd.Host.Kill());
        site.Guests.ForEach(guest => guest.Ledger.Begin(null));
        if (lags && !left.Host.IsRunning) { left.Start(); }
        foreach (OsdNode osd in lost)
        {
            // A restart that was scheduled during the trouble may bring it back.
            site.Insist(new() { OsdRemove = new() { Id = osd.Id!.Value, Force = true, AllowDataLoss = true } },
                osd.Host.Kill);
        }
        foreach (PgInfo pg in site.Watch.Store.Map.Pgs.Where(_ => lags).ToList())
        {
            site.Insist(new() { PgRecover = new() { Pg = pg.Id.Value, From = left.Id!.Value } });
        }
        site.Guests.ForEach(guest => guest.Settle());
        Work();
    }

    /// <summary>Restores the monitor between some backups.</summary>
    public void RestoreMonitor()
    {
        RestoreMonitor(Work);
        Work();
    }

    /// <summary>Starts the monitor on an old copy of its device, and runs 'mon recover'.</summary>
    public void RestoreMonitor(Action meanwhile)
    {
        MonNode mon = site.Mons[0];
        mon.Host.CutPower();
        (byte[]?[] copy, ulong revision) = (mon.Host.Disks[0].Copy(), site.Watch.Revision);
        mon.Start();
        meanwhile();
        mon.Host.CutPower();
        mon.Host.Disks[0].PutBack(copy);
        Rewind(revision);
        mon.Start();
        scenario.Until("the old store is noticed", () => mon.Server is { IsStoreOld: true } ? null : "it serves");
        site.RestartAdmin();
        // The OSDs may lack the worker's last epoch.
        site.Insist(new() { MonRecover = new() { WithoutLastChanges = true } });
    }

    /// <summary>Starts all machines on old copies. Only the repository shows that turns are repeated.</summary>
    public void RestoreAll()
    {
        List<byte[]?[]> copies = [];
        Reboot(() => copies = site.Servers.ConvertAll(node => node.Host.Disks[0].Copy()));
        (List<Contents> states, ulong revision) =
            (site.Guests.ConvertAll(guest => guest.Ledger.Last.After!), site.Watch.Revision);
        Work();
        Reboot(() =>
        {
            foreach ((ISimNode node, byte[]?[] copy) in site.Servers.Zip(copies)) { node.Host.Disks[0].PutBack(copy); }
            foreach ((Guest guest, Contents state) in site.Guests.Zip(states)) { guest.Ledger.Set(state); }
            Rewind(revision);
        });
        Work();
    }

    private void Rewind(ulong revision)
    {
        foreach (SeriesRecord series in site.Watch.Series.Values) { scenario.FolderOf(series.Folder).MayEnd = true; }
        site.Watch.Rewind(revision);
    }

    private void Reboot(Action whileDown)
    {
        site.Guests.ForEach(guest => guest.Settle());
        List<ISimNode> nodes = [.. site.Servers, .. site.Workers];
        nodes.ForEach(node => node.Host.CutPower());
        whileDown();
        nodes.ForEach(node => node.Start());
        site.Guests.ForEach(guest => guest.Restart());
        site.RestartAdmin();
    }

    /// <summary>Lets the guests write until each has two more backups.</summary>
    private void Work()
    {
        site.Guests.ForEach(guest => (guest.Rests, guest.OnlyWrites) = (false, true));
        for (int i = 0; i < 2; i++)
        {
            ulong revision = site.Watch.Revision;
            scenario.Until("more backups", () => site.Guests.Find(guest =>
                (RepoFileName.Parse(guest.Series?.State.Manifest ?? "")?.Turn ?? 0) <= revision)?.Name);
        }
    }
}
