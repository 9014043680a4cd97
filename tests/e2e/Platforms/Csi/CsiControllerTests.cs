using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Http;
using System.Text.RegularExpressions;
using System.Threading.Tasks;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Csi.Proto;
using Fastblock.Tests.E2e.Kit;
using Google.Protobuf;
using Xunit;
using static Fastblock.Tests.E2e.Platforms.Csi.Claims;
using static Fastblock.Tests.E2e.Platforms.Csi.CsiDriver;
using static Grpc.Core.StatusCode;

namespace Fastblock.Tests.E2e.Platforms.Csi;

/// <summary>The controller's services, against the error tables of the specification.</summary>
[Collection(E2eCollection.Name)]
public sealed class CsiControllerTests(CsiCluster rig) : IClassFixture<CsiCluster>
{
    private static readonly int ClaimCount = int.Parse(Environment.GetEnvironmentVariable("FASTBLOCK_CLAIMS") ?? "40");

    /// <summary>A long run kills at every answer, not at every third one, and waits for a schedule.</summary>
    private static readonly bool IsLong = ClaimCount >= 1000;

    private readonly CsiDriver _csi = rig.Controller;

    [Needs("qemu-io")]
    public void The_snapshots_of_backups_are_not_listed_and_keep_no_volume()
    {
        string[] volumes = [_csi.Create(Claim("held-a")), _csi.Create(Claim("held-b"))];
        rig.Io(volumes[0], "write -P 7 0 64k");
        rig.Cluster.Kill("worker"); // it has an administrator's key
        rig.Cli("auth", "add", "saver", "--work", "--out", rig.PathOf("saver.secret"));
        rig.Cli("repo", "add", "nas", Directory.CreateDirectory(rig.PathOf("nas")).FullName,
            "--out", rig.PathOf("nas.repo"));
        using Process worker = Shell.Start(Binary.Path, ["worker", "--key", rig.PathOf("saver.secret"),
            "--metrics", "127.0.0.1:0", "--config", rig.PathOf("fastblock.toml")]);
        try
        {
            foreach (string volume in volumes)
            {
                rig.Cli("backup", "now", volume, "--to", "nas");
                Assert.True(rig.Cli("snap", "ls", volume)[0].GetProperty("held").GetBoolean());
                Assert.Empty(_csi.Call<SnapshotPage>("ListSnapshots", new ListSnapshotsCall { Volume = volume })
                    .Entries);
            }
            _csi.Delete([.. volumes, _csi.Snap(volumes[1], "held-s")]);
            rig.UntilGone("held-");
        }
        finally { worker.Kill(); }
    }

    [Fact]
    public void Calls_without_their_fields_or_their_service_are_refused()
    {
        foreach (string method in (string[])["CreateVolume", "DeleteVolume", "ControllerPublishVolume",
            "ControllerUnpublishVolume", "ValidateVolumeCapabilities", "ControllerExpandVolume", "CreateSnapshot",
            "ControllerModifyVolume", "DeleteSnapshot", "CreateVolumeGroupSnapshot", "GetVolumeGroupSnapshot",
            "DeleteVolumeGroupSnapshot", "GetMetadataAllocated", "GetMetadataDelta"])
        {
            _csi.Refuses(InvalidArgument, method, new Nothing());
            Refused(InvalidArgument, () => _csi.Send(method, [0x0A, 0x7F, 1]), "no valid message");
        }
        _csi.Refuses(Unimplemented, "ListVolumes", new Nothing());
        _csi.Refuses(Unimplemented, "NodeGetInfo", new Nothing());
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(_csi.Socket));
        rig.Cluster.Cli("csi", "--controller", "--endpoint", $"unix://{_csi.Socket}").Refused(1, "cannot listen");
    }

    [Fact]
    public void A_refused_claim_leaves_nothing_behind()
    {
        string first = _csi.Create(Claim("new-first").With("iops", "100").With("csi.storage.k8s.io/pvc/name", "data"));
        Assert.Equal("data", rig.Cli("image", "info", first).GetProperty("labels").GetProperty("csi.claim").ToString());
        Assert.Equal(first, _csi.Create(Claim("new-first", bytes: 1)));
        rig.Cli("image", "create", "k8s/new-foreign", "--size", "32M");
        All(AlreadyExists, Claim("new-first", bytes: 2 * Bytes), Claim("new-first").With("iops", "200"),
            Claim("new-first", use: Block(AccessMode.NodesWrite)), Claim("new-first", "k8s/new-foreign"),
            Claim("new-first").Encrypted("word"), Claim("new-foreign"));
        All(InvalidArgument, Claim("new").With("color", "red"), Claim("new").With("iops", "many"),
            Claim("new").With("burst-iops", "5"), Claim("new").With("encrypted", "true"), Claim("new", bytes: -1),
            Claim("new", use: Files("vfat")), Claim("new", use: Files(mode: AccessMode.NodesWrite)),
            Claim("new", first).Encrypted("word"));
        All(NotFound, Claim("new", "k8s/none"), Claim("new", $"{first}@none"), Claim("new", "none"));
        All(OutOfRange, Claim("new", bytes: long.MaxValue),
            new(Claim("new", first)) { Size = new() { MostBytes = Bytes / 2 } });
        All(PermissionDenied, Claim("new").With("pool", "vol"), Claim("new").With("weight", "5"));
        Assert.Equal(0, rig.Cli("snap", "ls", first).GetArrayLength());
        string odd = _csi.Create(Claim(new string('ü', 60) + "\t1"));
        Assert.Matches(@"^k8s/csi\.[0-9a-f]{40}$", odd);
        _csi.Delete(first, first, odd, "k8s/new-foreign", "no id");
        rig.UntilGone("new");

        void All(Grpc.Core.StatusCode code, params CreateVolumeCall[] calls) =>
            Assert.All(calls, call => _csi.Refuses(code, "CreateVolume", call));
    }

    [Fact]
    public void Nodes_share_a_volume_only_as_its_access_mode_allows()
    {
        Capability many = Block(AccessMode.NodesWrite), readers = Files(mode: AccessMode.NodesRead);
        string one = _csi.Create(Claim("att-one")), shared = _csi.Create(Claim("att-shared", use: many));
        _csi.Attach(one, "a");
        _csi.Attach(one, "a");
        Refused(AlreadyExists, () => _csi.Attach(one, "a", readers));
        Refused(FailedPrecondition, () => _csi.Attach(one, "b"), "host/a");
        Refused(FailedPrecondition, () => _csi.Attach(one, "b", readers), "host/a");
        Refused(NotFound, () => _csi.Attach("k8s/none", "a"));
        _csi.Detach(one, "b");
        Refused(FailedPrecondition, () => _csi.Delete(one), "attached");
        _csi.Detach(one, "a");
        foreach ((string volume, Capability use) in ((string, Capability)[])[(one, readers), (shared, many)])
        {
            _csi.Attach(volume, "a", use);
            _csi.Attach(volume, "b", use);
            Assert.Equal(2, rig.Cli("image", "info", volume).GetProperty("attachments").GetArrayLength());
            Assert.Equal(volume == shared, _csi.Call<ValidateAnswer>("ValidateVolumeCapabilities",
                new ValidateCall { Volume = volume, Capabilities = { many } }).Confirmed is not null);
            _csi.Call("ControllerUnpublishVolume", At(volume, ""));
            _csi.Delete(volume);
            _csi.Detach(volume, "a");
        }
    }

    [Fact]
    public void The_probe_fails_for_a_frozen_or_absent_driver()
    {
        const int SIGCONT = 18, SIGSTOP = 19;
        Probe(_csi.Socket, "120").Ok();
        Probe(rig.PathOf("none"), "120").Refused(7, "no driver answers");
        Assert.Equal(0, Libc.kill(_csi.Pid, SIGSTOP));
        try { Probe(_csi.Socket, "0.2").Refused(7, "no driver answers"); }
        finally { _ = Libc.kill(_csi.Pid, SIGCONT); }

        CommandResult Probe(string socket, string seconds) =>
            rig.Cluster.Cli("csi", "probe", "--endpoint", $"unix://{socket}", "--timeout", seconds);
    }

    [Fact]
    public void Long_node_names_and_the_older_parameters_of_the_provisioner_are_taken()
    {
        string volume = _csi.Create(Claim("long", use: Files("ext4")).With("fsType", "ext4")
            .With("csiNodeStageSecretName", "key"));
        string one = $"{new string('n', 63)}.example.org", other = $"{new string('n', 63)}.example.net";
        _csi.Attach(volume, one);
        Refused(FailedPrecondition, () => _csi.Attach(volume, other));
        rig.Cli("image", "detach", volume, "--host", one);
        _csi.Attach(volume, other);
        _csi.Detach(volume, other);
        _csi.Delete(volume);
    }

    [Needs("qemu-io")]
    public void A_deletion_waits_for_readers_of_the_volume_but_not_of_its_snapshots()
    {
        string volume = _csi.Create(Claim("read"));
        rig.Io(volume, "write -P 7 0 8k");
        string snapshot = _csi.Snap(volume, "read");
        rig.Cli("group", "create", "k8s/read", volume);
        rig.WhileExported([volume, "--read-only"], uri =>
        {
            UntilRead(volume);
            Refused(FailedPrecondition, () => _csi.Delete(volume), "is being read by nbd");
            Shell.Run("qemu-io", "-r", "-f", "raw", "-c", "read -P 7 0 8k", uri).Ok();
        });
        rig.Cluster.Cli("image", "rm", volume).Refused(5, "is in a group");
        Shell.Until("the reader to go", () => !IsOpen(volume));
        rig.WhileExported([snapshot], _ =>
        {
            UntilRead(snapshot);
            _csi.Delete(volume);
        });

        void UntilRead(string name) => Shell.Until($"a reader of {name}", () => IsOpen(name));

        bool IsOpen(string name) => $"{rig.Cli("session", "ls")}".Contains($"\"{name}\"", StringComparison.Ordinal);
    }

    [Fact]
    public void A_deleted_claim_leaves_its_group_whose_snapshots_stay()
    {
        string a = _csi.Create(Claim("member-a")), b = _csi.Create(Claim("member-b"));
        rig.Cli("group", "create", "k8s/app", a, b);
        rig.WhileExported([a], _ =>
        {
            Shell.Until("the writer", () => rig.Cli("image", "info", a).GetProperty("owned").GetBoolean());
            Refused(FailedPrecondition, () => _csi.Delete(a), "is in use");
        });
        rig.Cluster.Cli("image", "rm", a).Refused(5, "is in a group");
        _csi.Delete(a);
        rig.UntilGone("member-a");
        rig.Cli("group", "snap", "create", "k8s/app@kept");
        _csi.Delete(b);
        Assert.Equal(1, rig.Cli("snap", "ls", b).GetArrayLength());
    }

    [Fact]
    public void A_volume_from_the_trash_is_a_volume_again()
    {
        string volume = _csi.Create(Claim("back"));
        rig.Cli("pool", "set", Pool, "--grace", "1d");
        try { _csi.Delete(volume, _csi.Snap(volume, "back")); }
        finally { rig.Cli("pool", "set", Pool, "--grace", "0"); }
        rig.Cli("trash", "restore", volume);
        Assert.Equal(volume, _csi.Create(Claim("back")));
        _csi.Delete(volume);
    }

    [Fact]
    public void An_image_of_the_operator_keeps_its_name_from_its_first_attachment()
    {
        rig.Cli("image", "create", "k8s/own", "--size", "16M");
        _csi.Attach("k8s/own", "a");
        _csi.Detach("k8s/own", "a");
        CommandResult refused = rig.Cluster.Cli("image", "rename", "k8s/own", "other");
        Assert.Contains("has the label csi.adopted", refused.Error, StringComparison.Ordinal);
        _csi.Delete("k8s/own");
    }

    [Fact]
    public void Volumes_grow_within_the_quota_and_take_limits()
    {
        rig.Cli("pool", "create", "small", "--replicas", "1", "--pgs", "1", "--failure-domain", "osd");
        rig.Cli("pool", "set", "small", "--max-provisioned", "96M");
        using CsiDriver csi = new(rig.Cluster, "--controller");
        string volume = csi.Create(Claim("a").With("pool", "small"));
        Assert.Equal(2 * Bytes, csi.Expand(volume, (2 * Bytes) - 1));
        Assert.Equal(2 * Bytes, csi.Expand(volume, Bytes));
        Refused(OutOfRange, () => csi.Expand(volume, 4 * Bytes));
        Refused(OutOfRange, () => csi.Expand(volume, long.MaxValue));
        Refused(ResourceExhausted, () => csi.Create(Claim("b", bytes: 2 * Bytes).With("pool", "small")));
        Refused(InvalidArgument, () => csi.Create(Claim("b").With("pool", "none")));
        CapacityCall room = new() { Parameters = { ["pool"] = "small" } };
        Shell.Until("the rest of the quota", () => csi.Call<CapacityAnswer>("GetCapacity", room)
            is { AvailableBytes: Bytes, LargestVolume.Value: Bytes });
        VolumeCall modify = new() { Volume = volume, Attributes = { ["iops"] = "4321" } };
        csi.Call("ControllerModifyVolume", modify);
        (modify.Attributes["iops"], modify.Attributes["pool"]) = ("1", "small");
        csi.Refuses(InvalidArgument, "ControllerModifyVolume", modify);
        Assert.Contains("4321", $"{rig.Cli("image", "limit", volume)}", StringComparison.Ordinal);
    }

    [Fact]
    public void A_tenants_refused_claim_leaves_no_image_and_its_used_up_part_offers_no_room()
    {
        rig.Cli("pool", "create", "alice", "--replicas", "1", "--pgs", "64", "--failure-domain", "osd");
        rig.Cli("pool", "set", "alice", "--tenant", "0.5%", "--max-used", "64M");
        rig.Cli("pool", "limit", "alice", "--iops", "5000");
        using CsiDriver csi = new(rig.Cluster, "--controller");
        Refused(FailedPrecondition, () => csi.Create(Claim("fast").With("pool", "alice").With("iops", "9000")));
        csi.Create(Claim("left").With("pool", "alice")); // as by a call that was killed before the limits
        Refused(FailedPrecondition, () => csi.Create(Claim("left").With("pool", "alice").With("iops", "9000")));
        Assert.Equal(0, rig.Cli("image", "ls", "alice").GetArrayLength());
        Shell.Until("the removed images to leave the part",
            () => rig.Cli("pool", "parts", "alice")[0].GetProperty("used").GetInt64() == 0);

        CapacityCall room = new() { Parameters = { ["pool"] = "alice" } };
        Shell.Until("room", () => csi.Call<CapacityAnswer>("GetCapacity", room).AvailableBytes > 0);
        Refused(ResourceExhausted, () =>
        {
            for (int i = 0; i <= 500; i++) { csi.Create(Claim($"c{i}").With("pool", "alice")); }
        });
        Assert.Equal(0, csi.Call<CapacityAnswer>("GetCapacity", room).AvailableBytes);
        rig.Cli("pool", "rm", "alice", "--all", "--yes");
    }

    [Fact]
    public async Task What_the_driver_cannot_see_is_not_gone()
    {
        Action<CsiDriver>[] removals =
        [
            csi => csi.Delete("vol/demo"), csi => csi.Delete("vol/demo@a"), csi => csi.Detach("vol/demo", "a"),
            csi => csi.Call("DeleteVolumeGroupSnapshot", new GroupCall { Group = "vol/group" }),
        ];
        Assert.All(removals, call => Refused(PermissionDenied, () => call(_csi)));
        rig.Cli("image", "create", "vol/other", "--size", "1M");
        rig.Cli("auth", "add", "narrow", "--manage", "vol/other", "--out", rig.PathOf("narrow.secret"));
        using CsiDriver narrow = new(rig.Cluster, "--controller", "--key", rig.PathOf("narrow.secret"));
        Assert.All(removals, call => Refused(PermissionDenied, () => call(narrow)));

        using System.Net.Sockets.TcpListener silent = new(IPAddress.Loopback, 0);
        silent.Start();
        using CsiDriver lost = rig.StartController("--mon", $"{silent.LocalEndpoint}", "--timeout", "0.1");
        Assert.All(removals, call => Refused(Unavailable, () => call(lost)));
        using CsiDriver waiting = rig.StartController("--mon", $"{silent.LocalEndpoint}");
        Task second = await Task.WhenAny(removals[..2].Select(call => Task.Run(() => call(waiting))));
        Assert.Equal(Aborted, (await Assert.ThrowsAsync<Grpc.Core.RpcException>(() => second)).StatusCode);
    }

    [Needs("qemu-io")]
    public void Snapshots_tell_their_changes_and_outlive_their_volume()
    {
        string volume = _csi.Create(Claim("snap-a"));
        rig.Io(volume, "write -P 1 0 8k", "write -P 1 1M 4k", "write -P 1 9M 4k");
        string old = _csi.Snap(volume, "old");
        rig.Io(volume, "write -P 2 4k 4k", "discard 9M 4k");
        string young = _csi.Snap(volume, "young");
        rig.Io(volume, "write -P 3 16M 1M");
        _csi.Delete(volume, volume);
        foreach (string[] words in (string[][])[["image", "export", volume, rig.PathOf("late.raw")],
            ["nbd", volume, "--socket", rig.PathOf("late.sock"), "--metrics", "127.0.0.1:0"]])
        {
            Assert.Contains("its claim was deleted", rig.Cluster.Cli(words).Error, StringComparison.Ordinal);
        }
        AssertEmpty(volume);
        Refused(NotFound, () => _csi.Attach(volume, "a"));
        Refused(NotFound, () => _csi.Snap(volume, "late"));
        Refused(NotFound, () => _csi.Create(Claim("snap-b", volume)));
        Refused(AlreadyExists, () => _csi.Create(Claim("snap-a")));

        const string Allocated = "GetMetadataAllocated", Delta = "GetMetadataDelta";
        Assert.Equal("0+8 1024+4|9216+4", Ranges(Allocated, new AllocatedCall { Snapshot = old, Most = 2 }));
        Assert.Equal("4+4 1024+4", Ranges(Allocated, new AllocatedCall { Snapshot = young, Offset = 4096 }));
        Assert.Equal("4+4 9216+4", Ranges(Delta, new DeltaCall { Since = old, Snapshot = young }));
        _csi.Refuses(OutOfRange, Allocated, new AllocatedCall { Snapshot = old, Offset = Bytes + 1 });
        _csi.Refuses(InvalidArgument, Delta, new DeltaCall { Since = young, Snapshot = old });
        _csi.Refuses(NotFound, Delta, new DeltaCall { Since = $"{volume}@none", Snapshot = old });

        ListSnapshotsCall list = new() { Volume = volume, Most = 1 };
        foreach (string id in (string[])[old, young])
        {
            SnapshotPage page = _csi.Call<SnapshotPage>("ListSnapshots", list);
            Assert.Equal(id, Assert.Single(page.Entries).Snapshot.Id);
            list.Token = page.NextToken;
        }
        Assert.Empty(list.Token);
        Assert.Empty(_csi.Call<SnapshotPage>("ListSnapshots", new ListSnapshotsCall { Snapshot = old[..^1] }).Entries);
        _csi.Refuses(Aborted, "ListSnapshots", new ListSnapshotsCall { Token = "7" });

        string restored = _csi.Create(Claim("snap-b", old));
        Refused(AlreadyExists, () => _csi.Snap(restored, "old"));
        _csi.Delete(old, young, young);
        rig.Io(restored, "read -P 1 0 8k", "read -P 1 9M 4k", "write 2M 4k");
        string last = _csi.Snap(restored, "last");
        _csi.Delete(restored);
        AssertEmpty(restored);
        Assert.Equal("0+8 1024+4 2048+4 9216+4", Ranges(Allocated, new AllocatedCall { Snapshot = last }));
        _csi.Delete(last);
        rig.UntilGone("snap-");

        void AssertEmpty(string image)
        {
            rig.Cli("image", "label", image, "csi.deleted=true"); // lets readers in
            Assert.Equal(0, rig.Cli("image", "diff", image).GetArrayLength());
            rig.Cli("image", "label", image, "csi.deleted=emptied");
        }

        string Ranges(string method, IMessage call) => string.Join('|', _csi.Stream<RangePage>(method, call).Select(
            page => string.Join(' ', page.Ranges.Select(one => $"{one.Offset / Units.KiB}+{one.Length / Units.KiB}"))));
    }

    [Fact]
    public void A_group_snapshot_has_one_moment_and_goes_as_a_whole()
    {
        string a = _csi.Create(Claim("grp-a")), b = _csi.Create(Claim("grp-b"));
        GroupCall create = new() { Group = "both", Members = { b, a } };
        GroupAnswer made = _csi.Call<GroupAnswer>("CreateVolumeGroupSnapshot", create);
        Assert.Equal(made, _csi.Call<GroupAnswer>("CreateVolumeGroupSnapshot", create));
        Assert.Single(create.Members.Select(id => $"{rig.Cli("snap", "ls", id)[0].GetProperty("id")}").Distinct());
        _csi.Refuses(AlreadyExists, "CreateVolumeGroupSnapshot", new GroupCall { Group = "both", Members = { a } });
        GroupCall named = new() { Group = made.Group.Id, Members = { $"{a}@both" } };
        _csi.Refuses(InvalidArgument, "GetVolumeGroupSnapshot", named);
        _csi.Refuses(InvalidArgument, "DeleteVolumeGroupSnapshot", named);
        Refused(InvalidArgument, () => _csi.Delete($"{a}@both"));
        named.Members.Add($"{b}@both");
        _csi.Delete(a, b);
        Assert.Equal(made, _csi.Call<GroupAnswer>("GetVolumeGroupSnapshot", named));
        _csi.Call("DeleteVolumeGroupSnapshot", named);
        _csi.Refuses(NotFound, "GetVolumeGroupSnapshot", named);
        rig.UntilGone("grp-");
    }

    [Needs("qemu-io")]
    public void Clones_of_clones_never_become_too_deep()
    {
        string last = _csi.Create(Claim("deep-0"));
        rig.Io(last, "write -P 7 3M 2M");
        for (int i = 1; i <= 10; i++)
        {
            string clone = _csi.Create(Claim($"deep-{i}", last));
            _csi.Delete(last);
            last = clone;
        }
        rig.UntilGone("deep-0");
        rig.Io(last, "read -P 7 3M 2M");
        _csi.Delete(last);
        rig.UntilGone("deep-");
    }

    [Fact]
    public void A_clone_with_another_key_is_a_copy()
    {
        string key = $"fastblock-image-key {new string('5', 64)}";
        string source = _csi.Create(Claim("keyed").Encrypted(key));
        string same = _csi.Create(Claim("keyed-same", source).Encrypted(key));
        CreateVolumeCall claim = Claim("keyed-other", source).Encrypted(key.Replace('5', '6'));
        claim.Secrets["parent-key"] = key;
        string other = _csi.Create(claim);
        string children = rig.Cli("image", "children", source).GetRawText();
        Assert.Contains(same, children, StringComparison.Ordinal);
        Assert.DoesNotContain(other, children, StringComparison.Ordinal);
        _csi.Delete(same, other, source);
        rig.UntilGone("keyed");
    }

    [Fact]
    public void Each_call_may_be_killed_at_any_answer_of_the_monitor_and_be_repeated()
    {
        string monitor = Regex.Match(File.ReadAllText(rig.PathOf("fastblock.toml")), @"mons = \[""(.+?)""")
            .Groups[1].Value;
        using KillingRelay relay = new(IPEndPoint.Parse(monitor));
        using CsiDriver csi = rig.StartController("--mon", relay.Address);
        int kills = 0;
        for (int answers = IsLong ? 1 : 2, before = -1; kills > before; answers += IsLong ? 1 : 3)
        {
            before = kills;
            (string name, string a, string b) = ($"kill-{answers}", $"k8s/kill-{answers}a", $"k8s/kill-{answers}b");
            GroupCall group = new() { Group = $"k8s/{name}", Members = { $"{a}@{name}", $"{b}@{name}" } };
            Twice(() => csi.Create(Claim($"{name}a")));
            Twice(() => csi.Create(Claim($"{name}b", a).With("iops", "77")));
            Refused(AlreadyExists, () => csi.Create(Claim($"{name}b", a).With("iops", "78")));
            Assert.Equal(0, rig.Cli("snap", "ls", a).GetArrayLength());
            Twice(() => csi.Attach(a, "n"));
            Twice(() => Assert.Equal(2 * Bytes, csi.Expand(a, 2 * Bytes)));
            Twice(() => csi.Snap(b, $"{name}s"));
            Twice(() => csi.Call("CreateVolumeGroupSnapshot", new GroupCall { Group = name, Members = { a, b } }));
            Twice(() => csi.Detach(a, "n"));
            csi.Delete(a);
            Twice(() => csi.Delete(b));
            Twice(() => csi.Call("DeleteVolumeGroupSnapshot", group));
            Twice(() => csi.Delete($"{b}@{name}s"));

            void Twice(Action call)
            {
                csi.Delete("k8s/none"); // waits for the first map
                relay.Arm(csi, answers);
                Exception? failure = Record.Exception(call);
                bool isKilled = relay.Disarm();
                Assert.True(failure is null || (isKilled && failure is HttpRequestException), $"{failure}");
                if (isKilled)
                {
                    kills++;
                    csi.Restart();
                }
                call();
            }
        }
        Assert.InRange(kills, 10, int.MaxValue);
        rig.UntilGone("kill-");
    }

    /// <summary>FASTBLOCK_CLAIMS sets the number of claims. Each has a clone and a snapshot, too.</summary>
    [Fact]
    public void Claims_come_and_go_without_a_leak()
    {
        const int Rounds = 5;
        int each = ClaimCount / Rounds;
        using CsiDriver csi = rig.StartController();
        List<(long KiB, long Threads, int Files)> seen = [];
        for (int round = 0; round < Rounds; round++)
        {
            Parallel.For(round * each, (round + 1) * each, new ParallelOptions { MaxDegreeOfParallelism = 4 }, i =>
            {
                string volume = csi.Create(Claim($"leak-{i}"));
                csi.Attach(volume, "n");
                string clone = csi.Create(Claim($"leak-{i}c", volume)), snapshot = csi.Snap(clone, $"leak-{i}");
                csi.Detach(volume, "n");
                csi.Delete(i % 2 == 0 ? [volume, clone, snapshot] : [snapshot, clone, volume]);
            });
            rig.UntilGone("leak-");
            // The descriptors of the driver are for root alone to list.
            int files = Environment.IsPrivilegedProcess ? Directory.GetFiles($"/proc/{csi.Pid}/fd").Length : 0;
            seen.Add((Status("RssAnon"), Status("Threads"), files));
        }
        if (IsLong) // the first snapshot of a schedule takes up to a minute
        {
            string planned = csi.Create(Claim("leak-planned"));
            rig.Cli("snap", "schedule", "add", planned, "--every", "1m", "--keep", "last=2");
            Shell.Until("a snapshot of the schedule", () =>
                csi.Call<SnapshotPage>("ListSnapshots", new ListSnapshotsCall { Volume = planned }).Entries.Count > 0);
            csi.Delete(planned);
            rig.UntilGone("leak-");
        }
        string all = $"KiB, threads and files after each round: {string.Join(' ', seen)}";
        Console.WriteLine(all);
        Assert.True(seen[^1].KiB < seen[1].KiB + 12_000 && seen[^1].Threads < seen[1].Threads + 16
            && seen[^1].Files < seen[1].Files + 8, all);

        long Status(string field) => long.Parse(
            Regex.Match(File.ReadAllText($"/proc/{csi.Pid}/status"), $@"{field}:\s+(\d+)").Groups[1].Value);
    }
}
