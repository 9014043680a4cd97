using System.Text.RegularExpressions;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Mirrors;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>Gives the commands of a mirror at one site, with the classes that the command line uses.</summary>
internal sealed class SiteOperator(RepoScenario scenario, Site site, Site other)
{
    public Site Site => site;

    public Guest Guest => site.Guests[0];

    public SeriesRecord Series => Guest.Series!;

    /// <summary>Null = the operator has no image key.</summary>
    public IImageKeys? Keys { get; set; }

    private MirrorRecord Settings => new() { Site = site.Name, Name = $"{ClusterScenario.PoolName}/{Guest.Name}" };

    public async ReactorTask AddAsync() => await Command("add")
        .AddAsync(site.Repo, SeriesFolder.Parse(other.Guests[0].Series!.Folder)!.Value.ToStep(), Settings);

    public async ReactorTask DemoteAsync() => await Command("demote")
        .DemoteAsync(Series.Id, new MirrorRecord(Settings) { Heir = UuidBytes.ToBytes(other.ClusterUuid) });

    public async ReactorTask PromoteAsync(bool force) =>
        await Command(force ? "promote --force" : "promote").PromoteAsync(Series.Id, force);

    /// <summary>Follows the other primary, if the repository shows one.</summary>
    public async ReactorTask RejoinAsync()
    {
        if (SeriesFolder.Parse(Series.Folder) is not { } own) { return; }
        LineageView view = await LineageView.ReadAsync(scenario.RepoOf(site.Admin), own.Lineage);
        long began = view.Heads.Find(head => head.Folder == own)?.Catalog.BeganMs ?? 0;
        if (view.RivalOf(own, began) is not { } rival) { return; }
        await Command("rejoin").RejoinAsync(Series.Id, rival.Folder.ToStep(), Settings, $"kept-{site.World.Now}");
    }

    /// <summary>Renames an image that has the name of a new member, as the mirror's trouble asks. A forced promotion
    /// leaves such images outside the group.</summary>
    public void MakeWay()
    {
        if (Regex.Match(Series.Trouble, @"another image vol/(m\d+) already") is not { Success: true } taken
            || !site.Watch.Store.Map.TryGetImage(ClusterScenario.PoolName, taken.Groups[1].Value, out ImageInfo? image)
            || image.IsStandby)
        {
            return;
        }
        ImageRenameRequest rename = new() { Pool = ClusterScenario.PoolName, Name = image.Name };
        rename.NewName = $"old{site.World.Now}";
        site.Insist(new() { ImageRename = rename });
    }

    private MirrorAdmin Command(string name)
    {
        SiteClient client = site.Admin;
        client.Note($"mirror {name}");
        MonCalls calls = client.Calls.Within(3 * Units.NanosPerSecond);
        ImageClientOptions options = client.Links.Options with { Keys = Keys };
        return new MirrorAdmin(calls, new MirrorImages(calls, client.Links, options, name));
    }
}
