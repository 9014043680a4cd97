using Fastblock.Native.Base;
using Fastblock.Roles.Nvmf.Paths;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf.Paths;

/// <summary>Goal: a write is executed only where no older one can follow it, and only while its host waits. Method: one
/// gateway's rules, with hosts that answer or do not.</summary>
public sealed class HostPathsTests
{
    [Fact]
    public void The_first_write_acquires_the_image()
    {
        PathBench bench = new();
        PathController a = bench.Connect("a");
        Assert.Equal("Take nobody", bench.Write(a));
        Assert.Equal("Open a", bench.Taken());
    }

    [Fact]
    public void A_volume_of_another_gateway_is_taken_from_that_one_only()
    {
        PathBench bench = new();
        PathController a = bench.Connect("a");
        bench.See(PathOwnerKind.Gateway, PathBench.Other);
        Assert.Equal("Take other", bench.Write(a));
    }

    /// <summary>A gateway that has stood still finds writes that their host has repeated elsewhere.</summary>
    [Fact]
    public void No_volume_moves_for_a_host_that_does_not_answer()
    {
        PathBench bench = new();
        PathController a = bench.Connect("a");
        _ = bench.Silent.Add(a);
        Assert.Equal("", bench.Write(a));
        Assert.Equal("", bench.Pass(5000));
    }

    [Fact]
    public void No_write_is_executed_for_a_host_that_has_gone_while_the_volume_moved()
    {
        PathBench bench = new();
        PathController a = bench.Connect("a");
        Assert.Equal("Take nobody", bench.Write(a));
        _ = bench.Silent.Add(a);
        Assert.Equal("", bench.Taken());
        Assert.Equal("", bench.Pass(5000));
    }

    /// <summary>Such a host cannot prove anything.</summary>
    [Fact]
    public void A_host_that_never_asks_for_events_is_believed()
    {
        PathBench bench = new();
        PathController a = bench.Paths.Connect(new PathHost("s", "h", default), "", "a");
        bench.Paths.QueueMade(a);
        _ = bench.Silent.Add(a);
        Assert.Equal("", bench.Write(a)); // its first request may still come
        Assert.Equal("Take nobody", bench.Pass(50));
        Assert.Equal("", bench.Taken());
        Assert.Equal("Open a", bench.Pass(50));
    }

    [Fact]
    public void A_host_that_knows_its_paths_is_sent_to_the_new_owner()
    {
        PathBench bench = OwnerWith(out PathController a);
        _ = bench.Silent.Add(a);
        Assert.Equal("Shut a", bench.Lost());
        Assert.Equal("SendAway a", bench.Write(a));
        bench.Paths.LogRead(a);
        Assert.Equal("", bench.Write(a));
        Assert.Equal("SendAway a", bench.Pass(50)); // others may have news that the host has not read yet
    }

    [Fact]
    public void A_host_that_comes_back_in_spite_of_the_log_has_lost_the_new_owner()
    {
        PathBench bench = OwnerWith(out PathController a);
        Assert.Equal("Shut a", bench.Lost());
        Assert.Equal("", bench.Pass(600));
        Assert.Equal("Take other", bench.Write(a));
        Assert.Equal("Open a", bench.Taken());
    }

    /// <summary>Without multipath, Linux makes an I/O error of the fifth such answer.</summary>
    [Fact]
    public void A_host_without_multipath_is_never_sent_away()
    {
        PathBench bench = new();
        PathController a = bench.Connect("a", knowsPaths: false);
        bench.Paths.LogRead(a); // a person has typed a command
        Assert.Equal("Take nobody", bench.Write(a));
        Assert.Equal("Open a", bench.Taken());
        Assert.Equal("Shut a", bench.Lost());
        Assert.Equal("", bench.Write(a));
        Assert.Equal("Take other", bench.Pass(600));
        Assert.Equal("Open a", bench.Taken());
    }

    [Fact]
    public void Several_hosts_write_at_once()
    {
        PathBench bench = OwnerWith(out _);
        PathController b = bench.Connect("b", host: "i");
        Assert.Equal("Open b", bench.Write(b));
    }

    [Fact]
    public void A_host_moves_to_another_controller_when_its_older_writes_have_ended()
    {
        PathBench bench = OwnerWith(out PathController a);
        PathController b = bench.Connect("b");
        Assert.False(HostPaths.IsOptimized(b, bench.Volume));
        Assert.Equal("Shut a", bench.Write(b));
        Assert.Equal("", bench.Pass(500));
        Assert.Equal("Open b", bench.Ended());
        Assert.True(HostPaths.IsOptimized(b, bench.Volume));
        Assert.False(HostPaths.IsOptimized(a, bench.Volume));
    }

    [Fact]
    [Reaches("nvmf: old writes ended by a new generation")]
    public void Older_writes_that_do_not_end_are_ended_by_a_new_generation()
    {
        PathBench bench = OwnerWith(out PathController a);
        PathController b = bench.Connect("b");
        Assert.Equal("Shut a", bench.Write(b));
        Assert.Equal("Take self", bench.Pass(1100));
        Assert.Equal("Open b", bench.Taken());
        Assert.Equal("", bench.Ended()); // the old order is void
        Assert.Equal("SendAway a", Unread(bench, a));
    }

    [Fact]
    [KnownFault]
    public void Writes_of_a_controller_that_has_left_end_before_the_next_begin()
    {
        PathBench bench = OwnerWith(out PathController a);
        bench.Paths.Leave(a, bench.Now);
        Assert.Equal("Shut a", bench.Run());
        PathController b = bench.Connect("b");
        Assert.Equal("", bench.Write(b));
        Assert.Equal("Open b", bench.Ended());
    }

    /// <summary>As long as its writes wait, the host has not moved. Two machines with one id look the same.</summary>
    [Fact]
    public void Two_machines_with_one_id_are_reported()
    {
        PathBench bench = OwnerWith(out PathController a);
        PathController b = bench.Connect("b", address: "10.0.0.2");
        string did = "";
        for (int i = 0; i < 4; i++)
        {
            did += bench.Write(i % 2 == 0 ? b : a) + "; ";
            did += bench.Ended() + "; ";
            did += bench.Pass(600) + "; ";
        }
        Assert.Contains("Warn", did);
        Assert.Equal(did.IndexOf("Warn", System.StringComparison.Ordinal),
            did.LastIndexOf("Warn", System.StringComparison.Ordinal));
    }

    [Fact]
    public void An_image_that_another_client_has_open_stays_its_own()
    {
        PathBench bench = new();
        PathController a = bench.Connect("a");
        bench.See(PathOwnerKind.Client, PathBench.Other);
        Assert.Equal("Take nobody", bench.Write(a)); // the owner may be dead: the monitors know
        Assert.Equal("Refuse a", bench.Taken(Errno.Busy, "owned by nbd"));
        Assert.Equal("Refuse a", bench.Write(a));
        Assert.Equal("", bench.Pass(1100));
        Assert.Equal("Take nobody", bench.Write(a));
    }

    [Fact]
    public void A_gateway_that_may_only_read_refuses_writes()
    {
        PathBench bench = new();
        PathController a = bench.Connect("a");
        Assert.Equal("Take nobody", bench.Write(a));
        Assert.Equal("Refuse a", bench.Taken(Errno.NotPermitted, "k may not write to vol/a"));
    }

    [Fact]
    public void An_image_that_cannot_be_acquired_is_tried_again()
    {
        PathBench bench = new();
        PathController a = bench.Connect("a");
        Assert.Equal("Take nobody", bench.Write(a));
        Assert.Equal("", bench.Taken(Errno.TimedOut));
        Assert.Equal("Take nobody", bench.Pass(100));
        Assert.Equal("", bench.Taken(Errno.TimedOut));
        Assert.Equal("", bench.Pass(80));
        Assert.Equal("Take nobody", bench.Pass(100));
    }

    [Fact]
    public void The_slower_of_two_gateways_sends_its_hosts_to_the_faster()
    {
        PathBench bench = new();
        PathController a = bench.Connect("a");
        Assert.Equal("Take nobody", bench.Write(a));
        bench.See(PathOwnerKind.Gateway, PathBench.Other);
        Assert.Equal("", bench.Taken(Errno.Busy));
        Assert.Equal("SendAway a", bench.Pass(50));
    }

    /// <summary>A write may end with an error before the news of the loss arrive.</summary>
    [Fact]
    public void A_write_that_fails_on_an_open_path_is_tried_again()
    {
        PathBench bench = OwnerWith(out PathController a);
        Assert.Equal("", bench.Write(a));
        Assert.Equal("Open a", bench.Pass(50));
    }

    [Fact]
    public void An_image_without_hosts_is_given_back()
    {
        PathBench bench = OwnerWith(out PathController a);
        bench.Paths.Leave(a, bench.Now);
        Assert.Equal("Shut a", bench.Run());
        Assert.Equal("", bench.Pass(20_000));
        Assert.Equal("", bench.Ended());
        Assert.Equal("StepDown", bench.Pass(12_000));
        PathController b = bench.Connect("b");
        Assert.Equal("", bench.Write(b));
        bench.See(PathOwnerKind.None, default);
        bench.Paths.SteppedDown(bench.Volume, bench.Now);
        Assert.Equal("Take nobody", bench.Run());
    }

    private static PathBench OwnerWith(out PathController a)
    {
        PathBench bench = new();
        a = bench.Connect("a");
        _ = bench.Write(a);
        Assert.Equal("Open a", bench.Taken());
        _ = bench.Pass(1000);
        return bench;
    }

    /// <summary>A write that was sent before the host has heard of the last change.</summary>
    private static string Unread(PathBench bench, PathController controller)
    {
        controller.LogReadAt = 1;
        return bench.Write(controller);
    }
}
