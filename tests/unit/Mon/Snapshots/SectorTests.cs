using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Snapshots;

/// <summary>Goal: an image keeps the size of its sectors, and nobody serves it with another.</summary>
public sealed class SectorTests : SnapFixture
{
    [Fact]
    public void An_image_has_whole_sectors_and_its_clones_have_the_same()
    {
        Refused(Make(sectorBytes: 1024), StatusInvalid, "512 or 4096");
        Refused(Make(sizeBytes: 4096 + 512), StatusInvalid, "multiple of its sectors");
        ulong large = Ok(Make()).ImageCreateResult.Id;
        Assert.True(Ok(Make()).ImageCreateResult.Existed);
        Assert.Equal(ErrorCode.Differs, Make(sectorBytes: 0).Code);
        Refused(Mon.Do(new() { ImageResize = new() { Pool = "vol", Name = "large", SizeBytes = (1 << 20) + 512 } }),
            StatusInvalid, "multiple of its sectors");
        AncestorRecord parent = new() { Image = large, Snapshot = Take("s", large) };
        ControlReply clone = Mon.Do(new() { ImageCreateShared = new() { Pool = "vol", Name = "x", Parent = parent } });
        Assert.Equal(4096, Image(Ok(clone).ImageCreateResult.Id).SectorBytes);
        Assert.Equal(512, Image(A).SectorBytes);
    }

    [Fact]
    public void Large_sectors_wait_until_all_servers_know_them()
    {
        MonChanges changes = new(Mon.Store);
        changes.Put(MapKeys.Cluster, (Mon.Map.Cluster! with { Level = Levels.Previous }).ToBytes());
        Mon.Apply(changes);
        Assert.Equal(ErrorCode.UpgradeNeeded, Make().Code);
        ulong small = Ok(Make(sectorBytes: 512)).ImageCreateResult.Id;
        Assert.Equal(0u, ImageRecord.Parser.ParseFrom(Image(small).ToBytes()).SectorBytes);
    }

    [Fact]
    public void A_client_of_the_previous_release_does_not_get_the_image()
    {
        string key = MapKeys.Image(Image(Ok(Make()).ImageCreateResult.Id).Id);
        MapEncoder maps = new(Mon.Store);
        Assert.Contains(key, KeysFor(Levels.Own));
        Assert.DoesNotContain(key, KeysFor(Levels.Previous));
        Assert.Contains(MapKeys.Image(Image(A).Id), KeysFor(Levels.Previous));

        string[] KeysFor(uint level)
        {
            WatchScope scope = new(new WatchRequest(), MapView.All, level);
            ControlPush push = ControlPush.Parser.ParseFrom(maps.ChangeSince(0, scope).PartAt(0, out _));
            return [.. push.MapChange.Entries.Select(entry => entry.Key)];
        }
    }

    [Fact]
    public void Only_an_unfinished_image_without_snapshots_gets_other_sectors()
    {
        _ = Take("s", B);
        foreach (ulong image in (ulong[])[A, B])
        {
            Ok(Own(image, finishes: true));
            Refused(Progress(image, sectorBytes: 4096), StatusWrongState, "keeps its sectors");
            Ok(Progress(image, sectorBytes: 0));
        }
        Refused(Progress(B, sectorBytes: 4096), StatusWrongState, "keeps its sectors");
        Ok(Progress(A, sectorBytes: 4096));
        Ok(Progress(A, sectorBytes: 0));
        Assert.Equal(4096, Image(A).SectorBytes);
    }

    [Fact]
    public void A_subsystem_offers_the_sectors_unasked()
    {
        Ok(Make());
        Ok(Mon.Do(new() { SubsystemCreate = new() { Subsystem = "db" } }));
        Ok(Mon.Do(new() { NamespaceAdd = new() { Subsystem = "db", Pool = "vol", Image = "large" } }));
        Assert.Equal(4096, Mon.Map.Fabrics.Subsystems.Single().Namespaces.Single().BlockBytes);
    }

    private ControlReply Make(uint sectorBytes = 4096, long sizeBytes = 1 << 20) => Mon.Do(new()
    {
        ImageCreateShared =
            new() { Pool = "vol", Name = "large", SizeBytes = sizeBytes, SectorBytes = sectorBytes, IfMissing = true },
    });

    private ControlReply Progress(ulong image, uint sectorBytes) => Mon.Do(new()
    {
        ImageProgress = new()
        {
            Image = image,
            Instance = OwnerOf(image),
            Generation = Image(image).OwnerGeneration,
            Unfinished = new() { Kind = UnfinishedKind.Diff },
            SectorBytes = sectorBytes,
        },
    });
}
