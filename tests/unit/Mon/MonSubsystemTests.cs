using System;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Subsystems of NVMe over Fabrics: volumes, hosts, and refusals that say what to do.</summary>
public sealed class MonSubsystemTests
{
    private const string Host = "nqn.2014-08.org.nvmexpress:uuid:6fa459ea-ee8a-4ca4-894e-db77e160355e";
    private readonly MonFixture _mon = new MonFixture().WithOsds(3).WithPool();

    private SubsystemInfo Db => _mon.Map.Fabrics.TryGetSubsystem("nqn.2026-01.io.fastblock:11111111:db",
        out SubsystemInfo? subsystem) ? subsystem : throw new InvalidOperationException("no subsystem db");

    private ControlReply Create(string name = "db", string serial = "", params string[] hosts) =>
        _mon.Do(new ControlRequest
        {
            SubsystemCreate = new SubsystemCreateRequest { Subsystem = name, Serial = serial, Hosts = { hosts } },
        });

    private ControlReply Add(string image, uint nsid = 0, string subsystem = "db") => _mon.Do(new ControlRequest
    {
        NamespaceAdd = new NamespaceAddRequest { Subsystem = subsystem, Pool = "vol", Image = image, Nsid = nsid },
    });

    private ControlReply Take(string image, uint nsid = 0) => _mon.Do(new ControlRequest
    {
        NamespaceRemove = new NamespaceRemoveRequest { Subsystem = "db", Pool = "vol", Image = image, Nsid = nsid },
    });

    private ControlReply ChangeHost(string host, bool any = false, bool deny = false) => _mon.Do(new ControlRequest
    {
        SubsystemHost = new SubsystemHostRequest { Subsystem = "db", Host = host, AnyHost = any, Deny = deny },
    });

    private ControlReply Offer(string nqn, ulong image, bool hasLargeBlocks = false) =>
        _mon.Do(new ControlRequest { ImageOffer = new() { Nqn = nqn, Image = image, LargeBlocks = hasLargeBlocks } });

    private void Change(Action<MonChanges> change)
    {
        MonChanges changes = new(_mon.Store);
        change(changes);
        _mon.Apply(changes);
    }

    private void ForgetHistory() => Change(changes =>
    {
        foreach ((string key, _) in _mon.Store.Values)
        {
            if (key.StartsWith(StoreKeys.NsidHistory, StringComparison.Ordinal)) { changes.Delete(key); }
        }
    });

    private static void Refused(ControlReply reply, ControlStatus status, string text)
    {
        Assert.Equal(status, reply.Status);
        Assert.Contains(text, reply.Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_subsystem_that_is_made_again_gives_its_old_numbers_to_no_other_image()
    {
        (_, _, _) = (_mon.CreateImage("x"), _mon.CreateImage("y"), Create());
        Assert.Equal(1u, Add("x").SubsystemResult.Nsid);
        MakeAgain();
        Assert.Equal(2u, Add("y").SubsystemResult.Nsid);
        MakeAgain();
        Assert.Equal((1u, 2u), (Add("x").SubsystemResult.Nsid, Add("y").SubsystemResult.Nsid));

        void MakeAgain()
        {
            _ = _mon.Do(new ControlRequest { SubsystemRemove = new() { Subsystem = "db", Force = true } });
            Assert.Equal(ControlStatus.StatusOk, Create().Status);
        }
    }

    [Fact]
    public void An_image_that_returns_gets_its_former_number()
    {
        (_, _, _, _) = (_mon.CreateImage("x"), _mon.CreateImage("y"), _mon.CreateImage("z"), Create());
        (_, _, _, _) = (Add("x"), Add("y"), Take("x"), Take("y"));
        Assert.Equal([1u, 3u, 2u], Array.ConvertAll(["x", "z", "y"], image => Add(image).SubsystemResult.Nsid));
    }

    [Fact]
    public void A_number_that_is_asked_for_gets_no_second_image()
    {
        (_, _, _) = (_mon.CreateImage("x"), _mon.CreateImage("y"), Create());
        (_, _) = (Add("x", nsid: 7), Take("x"));
        ControlReply refusal = Add("y", nsid: 7);
        Refused(refusal, ControlStatus.StatusWrongState, "ask for no number");
        Assert.Equal(ErrorCode.NumberUsed, refusal.Code);
        Assert.Empty(Db.Namespaces);
        Assert.Equal(7u, Add("x", nsid: 7).SubsystemResult.Nsid);
    }

    [Fact]
    public void A_subsystem_remembers_its_numbers_when_the_history_has_forgotten_them()
    {
        (_, _, _) = (_mon.CreateImage("x"), _mon.CreateImage("y"), Create());
        (_, _, _, _) = (Add("x"), Take("x"), Add("x", nsid: 1024), Take("x"));
        ForgetHistory();
        Assert.Equal(ErrorCode.NumberUsed, Add("y", nsid: 1).Code);
        Assert.Equal(2u, Add("y").SubsystemResult.Nsid);
    }

    [Fact]
    public void A_subsystem_without_unused_numbers_takes_only_its_former_images()
    {
        (_, _, _) = (_mon.CreateImage("x"), _mon.CreateImage("y"), Create());
        (_, _) = (Add("x"), Take("x"));
        NsidSet all = Enumerable.Range(1, 1024).Aggregate(NsidSet.Empty, (set, nsid) => set.With((uint)nsid));
        Change(changes => changes.Put(Db with { UsedNsids = all }));
        Refused(Add("y"), ControlStatus.StatusWrongState, "make a subsystem with another name");
        Assert.Equal(1u, Add("x").SubsystemResult.Nsid);
    }

    [Fact]
    public void Numbers_that_the_previous_release_has_used_stay_guarded()
    {
        Change(changes => changes.Put(MapKeys.Cluster, (_mon.Map.Cluster! with { Level = Levels.Previous }).ToBytes()));
        (_, _, _, _) = (_mon.CreateImage("x"), _mon.CreateImage("y"), _mon.CreateImage("z"), Create());
        (_, _, _) = (Add("x"), Add("y"), Take("x"));
        Assert.True(Db.UsedNsids.IsEmpty);
        Change(changes => changes.Put(Db with { Namespaces = [Db.Namespaces[0] with { IsReused = true }] }));
        _ = Take("y");
        Assert.Equal(ErrorCode.NumberUsed, Add("z", nsid: 1).Code);
        Assert.Equal(ErrorCode.NumberUsed, Add("y", nsid: 2).Code); // hosts may know the image before it

        Change(changes => changes.Put(MapKeys.Cluster, (_mon.Map.Cluster! with { Level = Levels.Own }).ToBytes()));
        Assert.Equal(3u, Add("y").SubsystemResult.Nsid);
        ForgetHistory();
        Assert.All((uint[])[1, 2], nsid => Assert.Equal(ErrorCode.NumberUsed, Add("z", nsid).Code));
    }

    [Fact]
    public void An_image_with_other_blocks_counts_as_another_volume()
    {
        ulong x = _mon.CreateImage("x").ImageCreateResult.Id;
        (_, _, _) = (Create(), Add("x"), Take("x"));
        ImageSpec image = ImageSpec.Parse("vol/x");
        Assert.Equal(ErrorCode.NumberUsed, _mon.Do(VolumeAddition.RequestOf("db", image, 1, true)).Code);
        _ = _mon.Do(VolumeAddition.RequestOf("db", image, 0, true));
        Assert.Equal((2u, 4096, 0ul), Db.Namespaces.Select(one => (one.Nsid, one.BlockBytes, one.Snapshot)).Single());
        const string Nqn = "nqn.2026-01.org.example:s";
        Assert.Equal(ControlStatus.StatusOk, Offer(Nqn, x, hasLargeBlocks: true).Status);
        Assert.Equal(ErrorCode.NumberUsed, Offer(Nqn, x).Code);
    }

    [Fact]
    public void An_image_that_has_had_large_blocks_gets_small_ones_only_on_request()
    {
        _ = _mon.CreateImage("x");
        _ = Create();
        ImageSpec image = ImageSpec.Parse("vol/x");
        _ = _mon.Do(VolumeAddition.RequestOf("db", image, 0, hasLargeBlocks: true));
        _ = Take("x");
        Refused(Add("x"), ControlStatus.StatusWrongState, "give --block-size");
        ControlRequest small = VolumeAddition.RequestOf("db", image, 0, hasLargeBlocks: false);
        small.NamespaceAdd.SmallBlocks = true;
        _ = _mon.Do(small);
        Assert.Equal(512, Db.Namespaces.Single().BlockBytes);
    }

    [Fact]
    public void The_default_nqn_of_an_image_is_that_of_no_other_volume()
    {
        NamespaceInfo volume = new(1, new(7));
        NamespaceInfo[] volumes =
            [volume, new(1, new(8)), volume with { Snapshot = 4 }, volume with { HasLargeBlocks = true }];
        foreach (string name in (string[])["vol/disk", $"vol/{new string('i', 64)}@{new string('s', 64)}"])
        {
            string[] nqns = Array.ConvertAll(volumes, one => Nqns.OfImage(MonFixture.Cluster, name, one));
            Assert.Distinct(nqns);
            Assert.All(nqns, nqn => Assert.True(Nqns.IsValid(nqn)));
            Assert.All(nqns, nqn => Assert.Equal(nqn, Nqns.Shorten(MonFixture.Cluster, nqn)));
        }
    }

    [Fact]
    public void Large_blocks_are_a_bit_of_the_request_and_of_the_record()
    {
        (_, _) = (_mon.CreateImage("x"), Create());
        ControlRequest request = VolumeAddition.RequestOf("db", ImageSpec.Parse("vol/x"), 0, hasLargeBlocks: true);
        Assert.True(request.NamespaceAdd.Nsid > ClusterLimits.MaxNamespaces);
        Refused(_mon.Do(VolumeAddition.RequestOf("db", ImageSpec.Parse("vol/x"), (1u << 31) + 1, false)),
            ControlStatus.StatusInvalid, "1 to 1024");
        Assert.Equal(1u, _mon.Do(request).SubsystemResult.Nsid);
        Assert.Equal(1ul << 63, SubsystemRecord.Parser.ParseFrom(Db.ToBytes()).Namespaces.Single().Snapshot);
    }

    [Fact]
    public void A_gateway_of_one_image_gets_no_nqn_that_had_another()
    {
        ulong x = _mon.CreateImage("x").ImageCreateResult.Id, y = _mon.CreateImage("y").ImageCreateResult.Id;
        const string Nqn = "nqn.2026-01.org.example:s";
        Assert.Equal(ControlStatus.StatusOk, Offer(Nqn, x).Status);
        Refused(Offer(Nqn, y), ControlStatus.StatusPermission, "--nqn");
        Assert.Equal(ControlStatus.StatusOk, Offer(Nqn, x).Status);
        (_, _) = (Create(Nqn), Create());
        Assert.Equal(2u, Add("y", subsystem: Nqn).SubsystemResult.Nsid);
        _ = Add("x");
        Assert.Equal(ControlStatus.StatusOk, Offer(Db.Nqn, x).Status);
        Assert.Equal(ErrorCode.NumberUsed, Offer(Db.Nqn, y).Code);
    }

    [Fact]
    public void Offers_take_no_room_from_retired_numbers()
    {
        _ = Offer(Host, _mon.CreateImage("x").ImageCreateResult.Id);
        Assert.Equal(0, ListsOfRetired());
        (_, _, _) = (Create(), Add("x"), Take("x"));
        Assert.Equal(1, ListsOfRetired());

        int ListsOfRetired() => Enumerable.Range(0, NsidHistory.Lists)
            .Count(list => _mon.Store.TryGet($"{StoreKeys.NsidHistory}{list:x3}", out _));
    }

    [Fact]
    public void The_history_of_numbers_is_bounded_and_keeps_the_newest()
    {
        const int Most = NsidHistory.Lists * NsidHistory.EntriesOfList;
        NsidHistory history = new(_mon.Store, StoreKeys.NsidHistory);
        MonChanges changes = new(_mon.Store);
        for (int i = 0; i < 2 * Most; i++)
        {
            history.Note(changes, $"nqn.{i / 1024}", new NamespaceInfo((uint)(i % 1024) + 1, new(1)));
        }
        Assert.InRange(changes.Entries.Values.Sum(list => list!.Length), 8 * Most, 16 * Most);
        _mon.Apply(changes);
        Assert.All(Enumerable.Range((2 * Most) - 10_000, 10_000),
            i => Assert.True(history.HadOther($"nqn.{i / 1024}", new((uint)(i % 1024) + 1, new(2)))));
    }

    [Fact]
    public void A_subsystem_has_a_name_of_the_cluster_and_a_serial_number_of_its_own()
    {
        SubsystemResult made = Create(hosts: Host).SubsystemResult;
        Assert.Equal((Db.Nqn, Db.Serial), (made.Nqn, made.Serial));
        Assert.Matches("^FB[0-9A-F]{16}$", made.Serial);
        Assert.NotEqual(made.Serial, Create("other").SubsystemResult.Serial);
        Assert.True(Db.Admits(Host));
        Assert.False(Db.Admits(Host + "2"));
        Refused(Create(), ControlStatus.StatusExists, "subsystem db already");
        Refused(Create("third", made.Serial), ControlStatus.StatusExists, "subsystem db has serial number");
        Refused(Create("third", "21 characters, and blanks"), ControlStatus.StatusInvalid, "serial");
        Refused(Create("a/b"), ControlStatus.StatusInvalid, "names no subsystem");
        Refused(Create("third", hosts: "myhost"), ControlStatus.StatusInvalid, "/etc/nvme/hostnqn");
        Refused(Create(Nqns.Discovery), ControlStatus.StatusInvalid, "find the others");
        Assert.Equal(ControlStatus.StatusOk, Create("nqn.2014-08.com.example:a").Status);
    }

    [Fact]
    public void Health_names_the_client_that_keeps_a_volume_from_hosts()
    {
        ulong image = _mon.CreateImage("a").ImageCreateResult.Id;
        _ = Create();
        _ = Add("a");
        Assert.False(_mon.HasHealth("VOLUME_IN_USE"));
        Guid client = new("22222222-2222-4222-8222-222222222222");
        Assert.Equal(ControlStatus.StatusOk, _mon.Acquire(image, client).Status);
        Assert.Contains(_mon.Health().Items,
            item => item.Code == "VOLUME_IN_USE" && item.Details[0].StartsWith("vol/a: ", StringComparison.Ordinal));
        _ = Take("a");
        Assert.False(_mon.HasHealth("VOLUME_IN_USE"));
    }

    /// <summary>Hosts that still know a removed volume would take a new one with its number for the same.</summary>
    [Fact]
    public void Numbers_of_removed_volumes_are_not_used_again_at_once()
    {
        _ = Create();
        foreach (string image in (string[])["a", "b", "c"])
        {
            _ = _mon.CreateImage(image);
            _ = Add(image);
        }
        Assert.Equal([1u, 2u, 3u], Db.Namespaces.Select(volume => volume.Nsid));
        Assert.Equal(3u, Take("c").SubsystemResult.Nsid);
        Assert.Equal(2u, Take("", nsid: 2).SubsystemResult.Nsid);
        _ = _mon.CreateImage("e");
        Assert.Equal(4u, Add("e").SubsystemResult.Nsid);
        Assert.Equal(1024u, Add("c", nsid: 1024).SubsystemResult.Nsid);
        _ = _mon.CreateImage("d");
        Assert.Equal(5u, Add("d").SubsystemResult.Nsid);
        Assert.Equal([1u, 4u, 5u, 1024u], Db.Namespaces.Select(volume => volume.Nsid));
    }

    [Fact]
    public void Wrong_volumes_are_refused()
    {
        _ = _mon.CreateImage("a");
        _ = _mon.CreateImage("b");
        Refused(Add("a"), ControlStatus.StatusNotFound, "'fastblock subsystem ls'");
        _ = Create();
        _ = Create("other");
        _ = Add("a");
        Refused(Add("a", subsystem: "other"), ControlStatus.StatusExists, "vol/a is volume 1 of subsystem db");
        Refused(Add("none"), ControlStatus.StatusNotFound, "vol/none");
        Refused(Add("b", nsid: 1), ControlStatus.StatusExists, "has a volume 1 already");
        Refused(Add("b", nsid: 1025), ControlStatus.StatusInvalid, "1 to 1024");
        Refused(Take("b"), ControlStatus.StatusNotFound, "has no volume vol/b");
        Refused(Take("none"), ControlStatus.StatusNotFound, "has no volume vol/none");
        Refused(Take("", nsid: 9), ControlStatus.StatusNotFound, "has no volume 9");
    }

    [Fact]
    public void An_image_enters_a_second_subsystem_on_request_with_the_same_blocks()
    {
        (_, _, _, _) = (_mon.CreateImage("a"), Create(), Create("other"), Add("a"));
        Assert.Equal(ErrorCode.Differs, _mon.Do(Share(0, hasLargeBlocks: true)).Code);
        Assert.All((uint[])[7, 7, 0], nsid => Assert.Equal(7u, _mon.Do(Share(nsid)).SubsystemResult.Nsid));
        Assert.Equal(ErrorCode.Differs, _mon.Do(Share(8)).Code);
        Assert.All(_mon.Map.Fabrics.Subsystems, subsystem => Assert.Single(subsystem.Namespaces));
        _ = Take("a");
        Refused(_mon.Do(new ControlRequest { ImageRemove = new() { Pool = "vol", Name = "a" } }),
            ControlStatus.StatusWrongState, "subsystem remove other");

        static ControlRequest Share(uint nsid, bool hasLargeBlocks = false)
        {
            ControlRequest request = VolumeAddition.RequestOf("other", ImageSpec.Parse("vol/a"), nsid, hasLargeBlocks);
            request.NamespaceAdd.Shared = true;
            return request;
        }
    }

    [Fact]
    public void An_image_stays_while_it_is_a_volume()
    {
        ulong image = _mon.CreateImage().ImageCreateResult.Id;
        _ = Create();
        _ = Add("demo");
        ControlRequest remove = new() { ImageRemove = new ImageRemoveRequest { Pool = "vol", Name = "demo" } };
        Refused(_mon.Do(remove), ControlStatus.StatusWrongState, "'fastblock subsystem remove db vol/demo'");
        _ = Take("demo");
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(remove).Status);
        Assert.True(_mon.Map.TryGetImage(new(image), out ImageInfo? removed));
        Assert.Equal(ImageState.Purging, removed.State);
    }

    [Fact]
    public void A_subsystem_with_volumes_is_removed_only_by_force()
    {
        _ = _mon.CreateImage();
        _ = Create();
        _ = Add("demo");
        ControlRequest remove = new() { SubsystemRemove = new SubsystemRemoveRequest { Subsystem = "db" } };
        Refused(_mon.Do(remove), ControlStatus.StatusWrongState, "--force");
        remove.SubsystemRemove.Force = true;
        Assert.Equal(ControlStatus.StatusOk, _mon.Do(remove).Status);
        Assert.Empty(_mon.Map.Fabrics.Subsystems);
        Assert.Equal(1, _mon.Map.ImageCount);
        Refused(_mon.Do(remove), ControlStatus.StatusNotFound, "no subsystem 'db'");
    }

    [Fact]
    public void Hosts_are_allowed_and_denied()
    {
        _ = Create();
        Assert.False(Db.Admits(Host));
        _ = ChangeHost(Host);
        _ = ChangeHost(Host);
        _ = ChangeHost(Host + "2");
        Assert.Equal([Host, Host + "2"], Db.Hosts);
        _ = ChangeHost(Host, deny: true);
        Assert.False(Db.Admits(Host));
        Refused(ChangeHost(Host, deny: true), ControlStatus.StatusNotFound, "as it is");
        _ = ChangeHost("", any: true);
        Assert.True(Db.Admits(Host));
        Refused(ChangeHost(Host, deny: true), ControlStatus.StatusWrongState, "deny db any");
        _ = ChangeHost("", any: true, deny: true);
        Assert.Equal((false, true), (Db.Admits(Host), Db.Admits(Host + "2")));
        Refused(ChangeHost("any"), ControlStatus.StatusInvalid, "hostnqn");
    }

    /// <summary>A record must fit a value of the store, on the monitors and on OSDs.</summary>
    [Fact]
    public void Too_many_hosts_are_refused_and_the_record_stays_readable()
    {
        _ = Create();
        ControlReply reply = new();
        int allowed = 0;
        while (reply.Status is ControlStatus.StatusOk && allowed < 1000)
        {
            reply = ChangeHost(Host + allowed++);
        }
        Refused(reply, ControlStatus.StatusFailed, "too many hosts");
        Assert.InRange(allowed, 300, 999);
        Assert.InRange(Db.ToBytes().Length, 30_000, ClusterLimits.MaxSubsystemBytes);
    }
}
