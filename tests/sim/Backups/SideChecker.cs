using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>Checks one side of a mirror at each change of its series. A base equals the backup that it stands for, and
/// so do promoted images. Without force there is one primary at most, and it has all acknowledged writes.</summary>
internal sealed class SideChecker(SitesScenario scenario, Site site, Site other)
{
    private readonly SiteClient _reader = site.NewClient("reader");

    private Guest Guest => site.Guests[0];

    /// <summary>The recovery points that this site has had as a standby; looked up only.</summary>
    public HashSet<long> Points { get; } = [];

    public int Promotions { get; private set; }

    public int Bases { get; private set; }

    /// <summary>True from a demotion or a primary's rejoin until the next base: a promotion then keeps this site's own
    /// writes.</summary>
    private bool HasOwnData { get; set; }

    public void OnChanged(SeriesRecord old, SeriesRecord series)
    {
        if (series.Role is not SeriesRole.Promoting and not SeriesRole.Primary)
        {
            HasOwnData = series.Role is SeriesRole.Demoting || old.Role is SeriesRole.Primary
                || (HasOwnData && series.Base?.Id == old.Base?.Id);
        }
        if (series is { Role: SeriesRole.Standby, Base: not null } && series.Base.Id != old.Base?.Id)
        {
            _reader.Begin(ReadBaseAsync);
        }
        if (old.Role is not SeriesRole.Primary && series.Role is SeriesRole.Primary) { OnPromoted(old); }
        if (series is { Role: SeriesRole.Standby, Base: not null }) { _ = Points.Add(series.State.ProtectedMs); }
        if (series.Role is SeriesRole.Primary) { CheckStandbys(series); }
    }

    /// <returns>Null if the base was read. The next cycle may remove it meanwhile.</returns>
    public string? CheckBase()
    {
        _reader.Finish();
        _reader.Begin(ReadBaseAsync);
        _reader.Finish();
        return _reader.Failure;
    }

    private void CheckStandbys(SeriesRecord primary)
    {
        foreach (SiteName standby in primary.State.Standbys.Where(one => one.AppliedMs != 0))
        {
            if (scenario.CheckerOf(other).Points.Contains(standby.AppliedMs)) { continue; }
            throw new SimFailure($"{site.Name} shows a recovery point that {other.Name} has never had");
        }
    }

    /// <summary>The guest and each later backup compare the images with the ledger.</summary>
    private void OnPromoted(SeriesRecord old)
    {
        Promotions++;
        if (!HasOwnData) { Guest.Ledger.Set(scenario.NewestOf(old)!.Contents); }
        if (scenario.WasForced) { return; }
        if (other.Guests[0].Series!.Role is SeriesRole.Primary) { throw new SimFailure("two primaries without force"); }
        long now = site.World.Now;
        other.Guests[0].Ledger.RequireMoment(Guest.Ledger.Last.After!, now, now, "a primary without force");
    }

    private async ReactorTask ReadBaseAsync()
    {
        if (Guest.Series is not { Role: SeriesRole.Standby, Base: { } held } series) { return; }
        ClusterMap map = site.Watch.Store.Map;
        List<string> names = [.. held.Images.Select(id => map.Snapshots.Find(new ImageId(id), held.Id) is { } snapshot
            ? map.FullName(snapshot).Split('/')[1] : throw new SimFailure($"the base of {site.Name} is gone"))];
        List<CopyImage> images = [];
        foreach (string name in names) { images.Add(await _reader.OpenAsync(name, ImageOpenMode.ReadOnly)); }
        Contents found = await SiteClient.ReadAsync(images);
        found.RequireEqual(scenario.NewestOf(series)!.Contents, $"the base {held.Id} of {site.Name}");
        Bases++;
    }
}
