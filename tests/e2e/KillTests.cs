using System.Collections.Generic;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: a client notices nothing but a pause when servers die, and nothing that was acknowledged is
/// lost. Method: fio writes and verifies over NBD while servers are killed without warning and started again; in
/// the end all replicas must hold the same bytes. The stalls are printed; they are asserted only ten times wider
/// than the goal of one second.</summary>
[Collection(E2eCollection.Name)]
public sealed class KillTests(ITestOutputHelper output)
{
    private const double StallMaxMillis = 10_000;
    private const int PerSecond = 400;
    private const string Image = "vol/load";

    [Needs("fio")]
    public void A_killed_leader_and_a_killed_follower_cost_a_short_pause()
    {
        using VstartCluster cluster = NewCluster();
        using LoadRig rig = new(cluster, Image, PerSecond);
        string leader = cluster.LeaderOf(Image), follower = Faults.OtherOsd(leader);
        rig.Phase("leader killed");
        KillAndRestart(cluster, leader);
        rig.Phase("follower killed");
        KillAndRestart(cluster, follower);
        rig.End(output, StallMaxMillis);
    }

    [Needs("fio")]
    public void A_dead_monitor_is_not_noticed()
    {
        using VstartCluster cluster = NewCluster();
        using LoadRig rig = new(cluster, Image, PerSecond);
        rig.Phase("monitor killed");
        Faults.Dead mon = cluster.KillHard("mon.0");
        rig.LetRun(seconds: 4); // well over the time after which the monitors would have missed somebody
        mon.Restart();
        cluster.UntilOsdsUp(3);
        rig.End(output, StallMaxMillis);
    }

    [Needs("fio")]
    public void A_follower_that_stands_still_for_five_seconds_is_waited_for_by_nobody()
    {
        using VstartCluster cluster = NewCluster();
        using LoadRig rig = new(cluster, Image, PerSecond);
        string follower = Faults.OtherOsd(cluster.LeaderOf(Image));
        rig.Phase("follower stopped for 5 s");
        cluster.Signal(follower, Faults.SIGSTOP);
        rig.LetRun(seconds: 5);
        cluster.Signal(follower, Faults.SIGCONT);
        cluster.UntilOsdsUp(3);
        rig.End(output, StallMaxMillis);
    }

    [Needs("fio")]
    public void Everything_killed_at_once_comes_back_with_all_that_was_acknowledged()
    {
        using VstartCluster cluster = NewCluster();
        using LoadRig rig = new(cluster, Image, PerSecond);
        rig.LetRun(seconds: 3);
        rig.Phase("all servers killed");
        List<Faults.Dead> all = cluster.KillHard("osd.0", "osd.1", "osd.2", "mon.0");
        foreach (Faults.Dead server in all) { server.Restart(); }
        cluster.UntilOsdsUp(3);
        rig.End(output);
    }

    [Needs("fio")]
    public void Of_three_monitors_the_leader_may_die()
    {
        using VstartCluster cluster = NewCluster("--mons", "3");
        using LoadRig rig = new(cluster, Image, PerSecond);
        rig.Phase("leading monitor of three and an OSD killed");
        Faults.Dead mon = cluster.KillHard(cluster.LeadingMon());
        // The others go on: a command that changes something is answered, and a dead OSD is seen and comes back.
        cluster.Cli("image", "create", "vol/other", "--size", "1M").Ok();
        Faults.Dead osd = cluster.KillHard("osd.2");
        cluster.UntilOsdsUp(2);
        osd.Restart();
        cluster.UntilOsdsUp(3);
        mon.Restart();
        rig.End(output, StallMaxMillis);
    }

    [Needs("fio")]
    public void Without_any_monitor_OSDs_restart_in_turn_and_elect_their_leaders()
    {
        using VstartCluster cluster = NewCluster();
        using LoadRig rig = new(cluster, Image, PerSecond);
        rig.Phase("every OSD killed while no monitor was there");
        Faults.Dead mon = cluster.KillHard("mon.0");
        foreach (string server in (string[])["osd.0", "osd.1", "osd.2"])
        {
            cluster.KillHard(server).Restart();
            rig.LetRun(seconds: 2);
        }
        // OSDs that have all restarted wait for the monitor.
        foreach (Faults.Dead osd in cluster.KillHard("osd.0", "osd.1", "osd.2")) { osd.Restart(); }
        mon.Restart();
        rig.End(output, StallMaxMillis);
    }

    private static VstartCluster NewCluster(params string[] options) =>
        VstartCluster.Start(["--size", "512M", "--pgs", "8", .. options]);

    private static void KillAndRestart(VstartCluster cluster, string osd)
    {
        Faults.Dead dead = cluster.KillHard(osd);
        cluster.UntilOsdsUp(2);
        dead.Restart();
        cluster.UntilOsdsUp(3);
        cluster.UntilClean();
    }
}
