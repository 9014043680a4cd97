using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions.Access;
using Fastblock.Roles.Mon.Events;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Mon.Snapshots;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Sharing;

/// <summary>Goal: attachments keep all others out, move with the first write, and never return.</summary>
public sealed class AttachmentDecisionTests : SnapFixture
{
    private ulong _clients = 100;

    private string Hosts => string.Join(' ', Image(A).Attachments.All.Select(one => $"{one.Host}:{one.Mode}"));

    [Fact]
    public void An_attachment_outlives_its_owner_and_keeps_others_out()
    {
        ulong number = Ok(Attach("h1")).Attachment.Number;
        Ok(Acquire("h1.example.org"));
        Pass(Hour);

        Assert.Equal(number, Ok(Attach("H1")).Attachment.Number);
        Assert.All([Acquire("h2"), Attach("h2"), RemoveImage(), Own(A, finishes: true)],
            reply => Assert.Equal(ErrorCode.Attached, reply.Code));
        Refused(Attach("h1", AttachMode.ReadOnly), StatusExists, "'write'");
        Ok(Attach("h2", AttachMode.ReadOnly));
        Refused(Acquire("h2"), StatusWrongState, "attached to host h1");
    }

    [Fact]
    public void A_restarted_server_gets_the_image_at_once_and_other_programs_do_not()
    {
        Mon.Events = new EventLog(Mon.Store);
        ulong number = Ok(Attach("h1", machine: "m1")).Attachment.Number;
        Ok(Acquire("container1", number));
        Ok(Acquire("container2", number));
        Assert.Equal("IMAGE_ATTACHED",
            Assert.Single(Mon.Do(new() { Events = new() }).EventsResult.Events, one => one.Code is ['I', ..]).Code);
        Pass(Hour);

        Assert.Equal("h1", Image(A).OwnerHost);
        Refused(Acquire("h1"), StatusWrongState, "fastblock unmap");
        Refused(Attach("h1", machine: "m2"), StatusWrongState, "another machine");
    }

    [Fact]
    public void The_first_write_of_an_incoming_host_ends_the_older_ones_for_good()
    {
        ulong[] all = [.. "abc".Select(host => Ok(Attach($"{host}", AttachMode.Incoming)).Attachment.Number)];
        ulong old = Ok(Acquire("a", all[0])).ImageAcquireResult.Generation;
        Assert.Equal("a:Write b:Incoming c:Incoming", Hosts);
        ulong now = Ok(Acquire("b", all[1])).ImageAcquireResult.Generation;

        Assert.Equal("b:Write c:Incoming", Hosts);
        Assert.InRange(Ok(Detach("a")).Fence.Generation, old + 1, now - 1);
        Ok(Detach("c"));
        Assert.Equal((true, now), (Image(A).Owned, Image(A).OwnerGeneration));
        Ok(Attach("a", AttachMode.Incoming));
        Assert.Equal(ErrorCode.NotAttached, Acquire("a", all[0]).Code);
    }

    [Fact]
    public void A_repeated_detach_orders_the_same_fence()
    {
        Ok(Acquire("h1", Ok(Attach("h1.example.org")).Attachment.Number));
        FenceOrder first = Ok(Detach("h1")).Fence;

        Assert.Equal(Image(A).OwnerGeneration, first.Generation);
        Assert.Equal(first, Ok(Detach("h1")).Fence);
        Ok(RemoveImage());
    }

    [Fact]
    public void A_living_owner_prevents_an_attachment_and_a_silent_one_is_fenced()
    {
        ulong old = Ok(Acquire("h1")).ImageAcquireResult.Generation;
        Assert.Equal(ErrorCode.InUse, Attach("h2").Code);
        Assert.Equal(ErrorCode.InUse, Attach("h1", machine: "m1").Code);
        Pass(Hour);
        Assert.True(Ok(Attach("h2")).Fence.Generation > old);
    }

    [Fact]
    public void A_map_service_may_end_only_the_attachments_that_it_has_made()
    {
        ulong number = Ok(Attach("h1", machine: "m1")).Attachment.Number;
        ControlRequest unmap = new() { ImageDetach = new() { Image = A, Number = number } };
        Demands demands = new(Mon.Facts);
        Assert.Equal(AuthLevel.Write, Assert.IsType<ImagesDemand>(demands.Of(unmap, NoKeyNeeded.Instance)).Level);
        Ok(Attach("h1"));
        Assert.Equal(AuthLevel.Manage, Assert.IsType<ImagesDemand>(demands.Of(unmap, NoKeyNeeded.Instance)).Level);
    }

    [Fact]
    public void Readers_are_limited_and_leave_room_for_a_writer()
    {
        for (int i = 0; i < ClusterLimits.MaxReadingHosts; i++) { Ok(Attach($"r.{i}", AttachMode.ReadOnly)); }
        Refused(Attach("more", AttachMode.ReadOnly), StatusWrongState, "limit");
        Refused(Detach("r"), StatusInvalid, "full one");
        Refused(Attach("h1", AttachMode.Shared), StatusWrongState, "allows one writer");
        Ok(Attach("h1"));
    }

    [Fact]
    public void An_image_remembers_its_last_hosts()
    {
        for (int i = 0; i <= FormerUsers.Most; i++)
        {
            Ok(Attach($"h{i}"));
            Ok(Detach($"h{i}"));
        }
        Ok(Detach("mistyped"));
        Assert.Equal(Enumerable.Range(1, FormerUsers.Most).Select(i => $"h{i}"),
            Image(A).Attachments.FormerUsers.Select(one => one.Host));
    }

    [Fact]
    public void A_silent_writer_is_remembered_however_often_another_host_restarts()
    {
        Ok(Mon.Do(new() { ImageWriters = new() { Image = A, Writers = 2 } }));
        ulong dead = Ok(Acquire("dead", shares: true)).ImageAcquireResult.Generation;
        for (int i = 0; i < 2 * FormerUsers.Most; i++)
        {
            Pass(Hour);
            Ok(Acquire("restless", shares: true));
        }
        WriterRecord[] former = Image(A).Attachments.FormerUsers;
        Assert.Equal(FormerUsers.Most, former.Length);
        Assert.Equal(("dead", dead), (former[0].Host, former[0].Generation));
    }

    [Fact]
    public void No_host_is_remembered_while_a_monitor_of_the_previous_release_may_lead()
    {
        MonChanges changes = new(Mon.Store);
        changes.Put(MapKeys.Cluster, (Mon.Map.Cluster! with { Level = Levels.Previous }).ToBytes());
        Mon.Apply(changes);
        Ok(Attach("h1"));
        Ok(Detach("h1"));
        Assert.Empty(Image(A).Attachments.FormerUsers);
    }

    private ControlReply Attach(string host, AttachMode mode = AttachMode.Write, string machine = "") =>
        Mon.Do(new() { ImageAttach = new() { Image = A, Host = host, Mode = mode, Machine = machine } });

    private ControlReply Detach(string host) => Mon.Do(new() { ImageDetach = new() { Image = A, Host = host } });

    private ControlReply Acquire(string host, ulong attachment = 0, bool shares = false) => Mon.Do(new()
    {
        ImageAcquire = new()
        {
            Image = A,
            Instance = OwnerOf(++_clients),
            Host = host,
            Attachment = attachment,
            Shares = shares,
        },
    });
}
