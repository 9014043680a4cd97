using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Tests.Unit.Mon.Snapshots;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Sharing;

/// <summary>Goal: the monitors list exactly the writers that may go on, and know when PGs may obey others.</summary>
public sealed class WriterDecisionTests : SnapFixture
{
    public WriterDecisionTests() => Ok(Allow(3));

    private string Hosts => string.Join(' ', Image(A).Writers.Open.Select(one => one.Host));

    [Fact]
    public void Writers_keep_an_owner_and_each_other_out_until_they_are_silent()
    {
        ulong[] all = [.. Enumerable.Range(1, 3).Select(host => Ok(Join((ulong)host)).ImageAcquireResult.Generation)];
        Refused(Join(4), StatusWrongState, "has 3 writers, and allows 3");
        Refused(Own(A), StatusWrongState, "on h1 and on h2");
        Refused(RemoveImage(), StatusWrongState, "in use");
        Refused(Allow(2), StatusWrongState, "in use");
        Pass(Hour);
        Ok(Renew(2, all[1]));
        Assert.Equal([all[1]], Ok(Join(4)).ImageAcquireResult.Fellows);
        Assert.Equal(StatusPermission, Renew(1, all[0]).Status);
        Assert.Equal(StatusPermission, Renew(4, all[1]).Status);
        Pass(Hour);
        Ok(Own(A));
        Assert.Equal("", Hosts);
        Refused(Join(2), StatusWrongState, "is owned by");
    }

    [Fact]
    public void Bans_end_their_writers_add_up_and_are_lifted_one_by_one()
    {
        _ = (Ok(Join(1)), Ok(Join(2)), Ok(Join(3)));
        Fence("h1", Hour);
        Fence("h2", Hour);
        Assert.Equal("h3", Hosts);
        Refused(Join(1), StatusWrongState, "--writer h1 --for 0");
        Fence("h1", 0);
        Ok(Join(1));
        Refused(Join(2), StatusWrongState, "keeps host h2 away");
    }

    [Fact]
    public void A_banned_host_cannot_fence_the_survivor()
    {
        _ = (Ok(Join(1)), Ok(Join(2)));
        Fence("H2", Hour);
        Refused(Join(2, new ImageBan { Host = "h1", ForMs = Hour }), StatusWrongState, "keeps host H2 away");
        Assert.Equal("h1", Hosts);
        Ok(Join(2, new ImageBan { Host = "h2" }));
    }

    [Fact]
    public void An_image_with_several_bans_stays_shared()
    {
        Fence("h1", Hour);
        Fence("h2", Hour);
        Refused(Allow(1), StatusWrongState, "bans would end");
        Pass(2 * Hour);
        Ok(Allow(1));
    }

    [Fact]
    public void A_restarted_container_joins_only_in_place_of_its_predecessor()
    {
        Ok(Join(1, process: "first"));
        Refused(Join(1, process: "second"), StatusWrongState, "same name");
        Pass(Hour);
        Assert.Empty(Ok(Join(1, process: "second")).ImageAcquireResult.Fellows);
    }

    [Fact]
    public void A_fence_that_lifts_other_bans_is_caught() =>
        Catches(SabotageKind.OnlyOneBan, Bans_end_their_writers_add_up_and_are_lifted_one_by_one);

    [Fact]
    public void A_snapshot_waits_for_every_writer()
    {
        _ = (Ok(Join(1)), Ok(Join(2)));
        ControlRequest request = Begin(Create("s", A));
        foreach (GateStep step in (GateStep[])[GateStep.Held, GateStep.Raised])
        {
            foreach (WriterRecord writer in Image(A).Writers.Open)
            {
                Assert.Equal((step is GateStep.Held, true), (Of(A).IsHolding, Of(A).IsInRound));
                GateReport report = new(ReportOf(A, step)) { Generation = writer.Generation };
                Ok(Mon.Do(new() { Gates = new() { Instance = writer.Instance, Reports = { report, report } } }));
                Advance();
            }
        }
        Ok(Mon.Repeat(request));
    }

    /// <param name="steps">+N joins, -N closes all PGs and leaves, !N leaves without that.</param>
    [Theory]
    [InlineData("+1 +2 -1", "writers")]
    [InlineData("+1 +2 !1", "leaders")]
    [InlineData("+1 +2 !1 +3", "writers")]
    [InlineData("+1 +2 !1 +3 -3", "writers")]
    [InlineData("+1 +2 -2 -1", "none")]
    [InlineData("+1 +2 !2 -1", "leaders")]
    [InlineData("+1 !1 +2 -2", "none")]
    public void Leaders_are_the_gates_while_a_stray_may_write(string steps, string gates)
    {
        foreach (string step in steps.Split(' '))
        {
            ulong host = (ulong)(step[1] - '0');
            if (step[0] == '+') { Ok(Join(host)); } else { Leave(host, isClean: step[0] == '-'); }
        }
        _ = Begin(Create("s", A));
        Assert.Equal(gates, Of(A).LeadersHold ? "leaders" : Of(A).IsInRound ? "writers" : "none");
    }

    private ControlReply Allow(uint writers) => Mon.Do(new() { ImageWriters = new() { Image = A, Writers = writers } });

    private ControlReply Join(ulong host, ImageBan? ban = null, string process = "") => Mon.Do(new()
    {
        ImageAcquire = new()
        {
            Image = A,
            Instance = OwnerOf(10 + host),
            Host = $"h{host}",
            Description = $"on h{host}",
            Shares = true,
            Ban = ban,
            Process = process,
        },
    });

    private ControlReply Renew(ulong host, ulong generation) =>
        Mon.Do(new() { ImageRenew = new() { Image = A, Instance = OwnerOf(10 + host), Generation = generation } });

    private void Leave(ulong host, bool isClean)
    {
        WriterRecord it = Image(A).Writers.Open.Single(one => one.Host == $"h{host}");
        Ok(Mon.Do(new()
        {
            ImageRelease = new() { Image = A, Instance = it.Instance, Generation = it.Generation, AllClosed = isClean },
        }));
    }

    private void Fence(string host, long millis)
    {
        Ok(Join(9, new ImageBan { Host = host, ForMs = millis }));
        Leave(9, isClean: true);
    }
}
