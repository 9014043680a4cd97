using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using static Fastblock.Net.Proto.AuthLevel;

namespace Fastblock.Tests.Unit.Mon.Access;

/// <summary>A store with something of everything that rights depend on. Its records are written directly, so that no
/// change of a command changes it.</summary>
internal sealed class AccessWorld
{
    public const string Usual = "", NoTenants = "no-tenants", NoAuthority = "no-authority", ThreeMons = "three-mons";

    private const uint Vol = 1, Alice = 2, Bob = 3;
    private const ulong A = 1, B = 2, Gold = 3, X = 21, Y = 22, Z = 31;

    private static readonly AuthGrant ReadsGold = Grant(Read, Vol, Gold);

    private static readonly AuthRecord[] Keys =
    [
        Key("administers", AuthRight.Admin),
        Key("sees-status", AuthRight.SeeStatus),
        Key("adds-osds", AuthRight.AddOsds),
        Key("worker.h0", AuthRight.Work),
        Key("token.1", AuthRight.Join),
        Key("joins-and-sees", AuthRight.Join | AuthRight.SeeStatus),
        Key("no-rights", AuthRight.None),
        new(Key("host.h0", AuthRight.Host, Grant(Manage))) { MonAddress = "10.0.0.1:7300" },
        new(Key("host.h1", AuthRight.Host)) { MonAddress = "10.0.0.9:7300", NewMon = 2 },
        new(Key("host.spent", AuthRight.Host)) { MonAddress = "10.0.0.2:7300", NewMon = 1 },
        Key("host.by-name", AuthRight.None),
        Key("host-by-right", AuthRight.Host),
        .. KeysFor("all", 0, 0),
        .. KeysFor("vol", Vol, 0),
        .. KeysFor("a", Vol, A),
        Key("alice-manages", AuthRight.None, Grant(Manage, Alice), ReadsGold),
        Key("alice-manages-x", AuthRight.SeeStatus, Grant(Manage, Alice, X), ReadsGold),
        Key("alice-writes", AuthRight.None, Grant(Write, Alice), ReadsGold),
        Key("alice-reads", AuthRight.None, Grant(Read, Alice)),
    ];

    /// <param name="variant">One of the constants of this class.</param>
    public AccessWorld(string variant, AuthMode mode)
    {
        Mon.Facts.MeasureStore = () => (0, 16 * Units.MiB);
        MonChanges changes = new(Mon.Store);
        PutCluster(changes, variant, mode);
        PutPools(changes, variant is NoTenants ? 0u : 50u);
        PutImages(changes);
        PutSeries(changes);
        PutSubsystems(changes);
        foreach (AuthRecord key in Keys) { changes.Put(key); }
        Mon.Apply(changes);
    }

    /// <summary>Every kind of peer, by the name under which its answers are recorded.</summary>
    public static IReadOnlyList<(string Label, Caller Caller)> Callers { get; } =
    [
        .. Keys.Select(key => (key.Name, WithKey(PeerRole.Client, key.Name))),
        ("unproved-admin", WithKey(PeerRole.Client, "administers") with { IsProved = false }),
        ("removed-key", WithKey(PeerRole.Client, "removed-key")),
        ("renamed-key", WithKey(PeerRole.Client, "administers") with { Name = "renamed-key" }),
        ("osd.0", WithKey(PeerRole.Osd, "osd.0")),
        ("mon.0", WithKey(PeerRole.Mon, "mon.0")),
        ("keyless", WithoutKey(PeerRole.Client)),
        ("keyless-osd", WithoutKey(PeerRole.Osd)),
        ("keyless-mon", WithoutKey(PeerRole.Mon)),
    ];

    public MonFixture Mon { get; } = new();

    public static string NqnOf(string name) => Nqns.Resolve(MonFixture.Cluster, name)!;

    public static ImageRecord Image(ulong id, uint pool, string name) =>
        new() { Id = id, Pool = pool, Name = name, SizeBytes = Units.MiB };

    private static ByteString KeyBytesOf(string name) => ByteString.CopyFromUtf8(name.PadRight(PublicKey.SizeBytes));

    private static Caller WithKey(PeerRole role, string name) =>
        new(role, 0, name, new PublicKey(KeyBytesOf(name).Span), Guid.Empty, IsProved: true);

    private static Caller WithoutKey(PeerRole role) => new(role, 0, "", default, Guid.Empty, IsProved: false);

    private static AuthGrant Grant(AuthLevel level, uint pool = 0, ulong image = 0) =>
        new() { Level = level, AllPools = pool == 0, Pool = pool, Image = image };

    private static AuthRecord Key(string name, AuthRight may, params AuthGrant[] grants) => new()
    {
        Name = name,
        May = (ulong)may,
        Keys = { new AuthKey { PublicKey = KeyBytesOf(name) } },
        Grants = { grants },
    };

    private static AuthRecord[] KeysFor(string target, uint pool, ulong image) =>
    [
        Key($"reads-{target}", AuthRight.None, Grant(Read, pool, image)),
        Key($"backs-{target}", AuthRight.None, new AuthGrant(Grant(Read, pool, image)) { Backup = true }),
        Key($"writes-{target}", AuthRight.None, Grant(Write, pool, image)),
        Key($"manages-{target}", AuthRight.None, Grant(Manage, pool, image)),
    ];

    private void PutCluster(MonChanges changes, string variant, AuthMode mode)
    {
        ClusterRecord cluster = ClusterRecord.Parser.ParseFrom(Mon.Map.Cluster!.ToBytes());
        cluster.Auth = mode;
        cluster.Authority = variant is NoAuthority ? ByteString.Empty : KeyBytesOf("authority");
        for (uint id = 0; id < (variant is ThreeMons ? 3 : 2); id++)
        {
            string address = $"10.0.0.{id + 1}:7300";
            cluster.Mons.Add(new MonRecord { Id = id, Address = address, State = MonRecordState.MonMember });
        }
        changes.Put(MapKeys.Cluster, cluster.ToByteArray());
        OsdRecord[] osds =
        [
            new() { Id = 0, Host = "h0" },
            new() { Id = 1, Host = "h1" },
            new() { Id = 2, Host = "h1", PlacedOn = "h0" },
        ];
        foreach (OsdRecord osd in osds)
        {
            osd.DeviceUuid = UuidBytes.ToBytes(MonFixture.Device(osd.Id));
            changes.Put(MapKeys.Osd(new OsdId(osd.Id)), osd.ToByteArray());
        }
    }

    private static void PutPools(MonChanges changes, uint perMille)
    {
        PoolRecord plain = new() { Replicas = 3, PgCount = 1, ObjectBytes = 4 << 20 };
        PoolRecord[] pools =
        [
            new(plain) { Id = Vol, Name = "vol" },
            new(plain) { Id = Alice, Name = "alice", TenantPerMille = perMille, GraceMs = 60_000 },
            new(plain) { Id = Bob, Name = "bob", TenantPerMille = perMille },
        ];
        foreach (PoolRecord pool in pools) { changes.Put(MapKeys.Pool(new PoolId(pool.Id)), pool.ToByteArray()); }
    }

    private static void PutImages(MonChanges changes)
    {
        LimitRecord weight = new() { Kind = LimitKind.Weight, Value = 2 };
        AttachmentRecord[] attachments =
        [
            new() { Number = 1, Host = "mapped", Machine = "m", ByMap = true, Mode = AttachMode.Write },
            new() { Number = 2, Host = "reader", Machine = "n", ByMap = true, Mode = AttachMode.ReadOnly },
            new() { Number = 3, Host = "by-hand", Mode = AttachMode.ReadOnly },
        ];
        ImageRecord[] images =
        [
            new(Image(A, Vol, "a")) { Attachments = { attachments }, NewestAttachment = 3 },
            new(Image(B, Vol, "b")) { Limits = { weight } },
            Image(Gold, Vol, "gold"),
            new(Image(4, Vol, "standby")) { StandbyOf = 3 },
            new(Image(5, Vol, "purging")) { State = ImageRecordState.ImagePurging },
            new(Image(6, Vol, "trashed")) { TrashedMs = 1, TrashEndsMs = 2 },
            new(Image(7, Vol, "unfinished")) { Unfinished = new() { Kind = UnfinishedKind.Import } },
            new(Image(X, Alice, "x")) { Limits = { new LimitRecord { Kind = LimitKind.Iops, Value = 100 } } },
            Image(Y, Alice, "y"),
            Image(Z, Bob, "z"),
        ];
        foreach (ImageRecord image in images) { changes.Put(MapKeys.Image(new(image.Id)), image.ToByteArray()); }
        ImageGroupRecord[] groups =
        [
            new() { Id = 1, Pool = Vol, Name = "one", Images = { A } },
            new() { Id = 2, Pool = Vol, Name = "two", Images = { A, B } },
            new() { Id = 3, Pool = Vol, Name = "empty" },
            new() { Id = 4, Pool = Vol, Name = "had-z", Images = { A } },
        ];
        foreach (ImageGroupRecord group in groups) { changes.Put(MapKeys.Group(group.Id), group.ToByteArray()); }
        changes.Put(new SnapshotRecord { Image = Z, Id = 1, Name = "s", SizeBytes = 512, Group = 4, Members = 1 });
    }

    private static void PutSeries(MonChanges changes)
    {
        FollowedPool followed = new() { Name = "theirs", Mirror = new() { Site = "lyon" } };
        RepoRecord repo = new() { Id = 1, Name = "vault", Followed = { followed } };
        changes.Put(BackupKeys.Repo(repo.Id), repo.ToByteArray());
        changes.Put(new SeriesRecord { Id = 1, Repo = repo.Id, Image = A });
        changes.Put(new SeriesRecord { Id = 2, Repo = repo.Id, Group = 2 });
    }

    private static void PutSubsystems(MonChanges changes)
    {
        (string Name, uint Pool, ulong[] Volumes)[] subsystems =
            [("one", Vol, [A]), ("two", Vol, [A, B]), ("empty", Vol, []), ("free", 0, []), ("alice.db", Alice, [X])];
        foreach ((string name, uint pool, ulong[] volumes) in subsystems)
        {
            SubsystemRecord subsystem = new() { Nqn = NqnOf(name), Serial = name, Pool = pool };
            subsystem.Namespaces.Add(
                volumes.Select((id, i) => new NamespaceRecord { Nsid = (uint)i + 1, Image = id }));
            changes.Put(MapKeys.Subsystem(subsystem.Nqn), subsystem.ToByteArray());
        }
    }
}
