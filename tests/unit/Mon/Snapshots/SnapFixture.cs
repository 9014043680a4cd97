using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Snapshots;

/// <summary>A monitor's decisions with images a, b and c in the pool vol. Tests play the gates.</summary>
public abstract class SnapFixture
{
    private protected const ulong A = 1, B = 2, C = 3;
    private protected const long Minute = 60_000, Hour = 60 * Minute, Day = 24 * Hour;

    private protected SnapFixture()
    {
        Mon.WallMillis = 20_000 * Day; // a Friday
        foreach (string name in (string[])["a", "b", "c"]) { Ok(Mon.CreateImage(name)); }
        for (uint osd = 0; osd < 3; osd++) { Report(osd); }
        _ = Mon.Tick();
    }

    private protected MonFixture Mon { get; } = new MonFixture().WithOsds(3).WithPool();

    private protected LeaderTime Now => new(Mon.Now, Mon.WallMillis);

    private protected static ByteString OwnerOf(ulong image) => UuidBytes.ToBytes(MonFixture.Device(100 + (uint)image));

    private protected static ControlReply Ok(ControlReply reply)
    {
        Assert.True(reply.Status is StatusOk, $"{reply.Status}: {reply.Text}");
        return reply;
    }

    private protected static void Refused(ControlReply reply, ControlStatus status, string text)
    {
        Assert.Contains(text, reply.Text, StringComparison.Ordinal);
        Assert.Equal(status, reply.Status);
    }

    /// <summary>Runs a test with a defect, which must make it fail.</summary>
    private protected static void Catches(SabotageKind defect, Action test)
    {
        Sabotage.Use(defect);
        try { _ = Assert.ThrowsAny<Xunit.Sdk.XunitException>(test); }
        finally { Sabotage.Use(SabotageKind.None); }
    }

    internal static ControlRequest Create(string name, params ulong[] images) => new()
    {
        SnapshotCreate = new() { Snapshots = { images.Select(id => new SnapshotName { Image = id, Name = name }) } },
    };

    private protected ImageInfo Image(ulong id) => Mon.Map.Images.Single(image => image.Id.Value == id);

    private protected ImageSnapshots Of(ulong id) => Image(id).Snapshots;

    private protected void Report(uint osd) => Ok(Mon.Do(new() { OsdHeartbeat = Mon.HeartbeatOf(osd) }));

    private protected void Pass(long millis) =>
        (Mon.Now, Mon.WallMillis) = (Mon.Now + (millis * Units.NanosPerMilli), Mon.WallMillis + millis);

    /// <summary>Moves the rounds on until they wait.</summary>
    private protected void Advance(long millis = 0)
    {
        Pass(millis);
        while (Mon.Upkeep.Rounds.AdvanceAsync(Now).TakeResult() is { } changes)
        {
            Mon.Events?.Note(changes, null, null, default, Mon.Now, Mon.WallMillis);
            Mon.Apply(changes);
        }
    }

    private protected ControlRequest Begin(ControlRequest request)
    {
        Assert.Equal(StatusAgain, Mon.Do(request).Status);
        Advance();
        return request;
    }

    /// <summary>Takes snapshots of images that have no gates.</summary>
    private protected ulong Take(ControlRequest request) => Ok(Mon.Repeat(Begin(request))).SnapshotListResult.Id;

    private protected ulong Take(string name, ulong image = A) => Take(Create(name, image));

    private protected ControlReply Own(ulong image, bool finishes = false) => Mon.Do(new()
    {
        ImageAcquire = new()
        {
            Image = image,
            Instance = OwnerOf(image),
            Finishes = finishes,
        },
    });

    /// <summary>Gives the image an owner that has not closed it, so that the leaders of its PGs are the gates.
    /// </summary>
    private protected void OwnAndDie(ulong image)
    {
        Ok(Own(image));
        Release(image, isClean: false);
    }

    private protected void Release(ulong image, bool isClean) => Ok(Mon.Do(new()
    {
        ImageRelease = new()
        {
            Image = image,
            Instance = OwnerOf(image),
            Generation = Image(image).OwnerGeneration,
            AllClosed = isClean,
        },
    }));

    private protected GateReport ReportOf(ulong image, GateStep step) => new()
    {
        Image = image,
        Id = Math.Max(Of(image).Hold, Of(image).Stamp),
        Step = step,
        Generation = Image(image).OwnerGeneration,
    };

    private protected void Owner(ulong image, GateStep step) => Owner(ReportOf(image, step));

    private protected void Owner(GateReport report)
    {
        Ok(Mon.Do(new() { Gates = new() { Instance = OwnerOf(report.Image), Reports = { report } } }));
        Advance();
    }

    private protected void Leaders(ulong image, GateStep step, Range pgs, ulong term = 1, PeerRole by = PeerRole.Osd)
    {
        Caller client = Mon.Caller;
        foreach (PgInfo pg in Mon.Map.Pgs.Take(pgs))
        {
            Mon.Caller = client with { Role = by, NodeId = pg.PreferredLeader.Value };
            GateReport report = new(ReportOf(image, step)) { Pg = pg.Id.Value, Term = term, Generation = 0 };
            Ok(Mon.Do(new() { Gates = new() { Osd = pg.PreferredLeader.Value, Reports = { report } } }));
        }
        Mon.Caller = client;
        Advance();
    }

    private protected SnapshotListResult List(ulong image = A, ulong group = 0, ulong after = 0) =>
        Ok(Mon.Do(new() { SnapshotList = new() { Image = image, Group = group, After = after } })).SnapshotListResult;

    /// <summary>Returns the names of an image's snapshots. The image's record must list the same ones.</summary>
    private protected string NamesOf(ulong image = A)
    {
        Assert.Equal(Of(image).WithoutRound().Live, List(image).Snapshots.Select(one => one.Record.Id));
        return string.Join(' ', List(image).Snapshots.Select(one => one.Record.Name));
    }

    private protected ControlReply Remove(string name, ulong image = A, ulong group = 0, bool force = false) =>
        Mon.Do(new()
        {
            SnapshotRemove = new() { Image = image, Group = group, Name = name, All = name == "", Force = force },
        });

    private protected ControlReply Rename(string name, string to) =>
        Mon.Do(new() { SnapshotRename = new() { Image = A, Name = name, NewName = to } });

    private protected ControlReply Read(ulong snapshot, bool closed = false) => Mon.Do(new()
    {
        ImageRenew =
            new() { Image = A, Instance = OwnerOf(9), Description = "nbd", Snapshot = snapshot, Closed = closed },
    });

    private protected ControlReply Resize(long bytes) =>
        Mon.Do(new() { ImageResize = new() { Pool = "vol", Name = "a", SizeBytes = bytes, AllowShrink = true } });

    private protected ControlReply RemoveImage(string name = "a") =>
        Mon.Do(new() { ImageRemove = new() { Pool = "vol", Name = name } });

    private protected ControlReply Trash(TrashChange change, long grace = 0, string name = "", bool force = false) =>
        Mon.Do(new() { Trash = new() { Image = A, Change = change, GraceMs = grace, Name = name, Force = force } });

    private protected void Expire()
    {
        while (Mon.Commands.Removal.ExpireAsync(Now).TakeResult() is { } changes) { Mon.Apply(changes); }
    }

    private protected ControlReply ChangeGroup(GroupChange change, params ulong[] images) =>
        Mon.Do(new() { GroupChange = new() { Pool = "vol", Name = "db", Change = change, Images = { images } } });

    private protected ulong NewGroup(params ulong[] images)
    {
        Ok(ChangeGroup(GroupChange.Create, images));
        return Mon.Map.Snapshots.Groups.Keys.Single();
    }

    private protected static ControlRequest OfGroup(ulong group, string name) =>
        new() { SnapshotCreate = new() { Group = group, Name = name } };

    private protected void AllowLocks(long millis) =>
        Ok(Mon.Do(new() { PoolKeep = new() { Name = "vol", MaxLockMs = millis } }));

    private protected ControlReply Lock(string name, long millis, ulong image = A) =>
        Mon.Do(new() { SnapshotLock = new() { Image = image, Name = name, UntilMs = Mon.WallMillis + millis } });

    /// <summary>Asks with a key from now on, which has one right.</summary>
    /// <param name="image">0 = the whole pool.</param>
    private protected void As(string name, AuthLevel level, ulong image = 0, bool backup = false)
    {
        ByteString key = ByteString.CopyFromUtf8(name.PadRight(32));
        MonChanges changes = new(Mon.Store);
        changes.Put(MapKeys.Cluster, (Mon.Map.Cluster! with { Auth = AuthMode.AuthOptional }).ToBytes());
        changes.Put(new AuthRecord
        {
            Name = name,
            Keys = { new AuthKey { PublicKey = key } },
            Grants = { new AuthGrant { Level = level, Pool = 1, Image = image, Backup = backup } },
        });
        Mon.Apply(changes);
        Mon.Caller = Mon.Caller with { Name = name, Key = new PublicKey(key.Span), IsProved = true };
    }
}
