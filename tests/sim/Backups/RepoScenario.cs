using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.Network;
using Fastblock.Tests.Sim.World;
using Google.Protobuf;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>Clusters around one repository with tiny zones and short times. The store, the workers and the servers
/// fail, while a <see cref="FolderChecker"/> watches each folder.</summary>
internal abstract class RepoScenario : Scenario
{
    /// <summary>Bound of each wait once nothing fails.</summary>
    private const long RestNanos = 30 * Units.NanosPerSecond;

    private readonly SortedDictionary<string, FolderChecker> _folders = new(StringComparer.Ordinal);
    private Nemesis? _nemesis;
    private long _faults;

    protected RepoScenario(SimWorld world) : base(world)
    {
        Store = new SimStore(world) { OnChanged = OnFileChanged };
        Options = new RepoOptions
        {
            ZoneBlocks = Any(4, 8, 16, 16),
            ZonesPerTable = Any(1, 2, 4),
            FrameBlocks = Any(1, 2, 4, 4),
            PackBytes = Any(1 << 10, 16 << 10, 512 << 10, 2 << 20),
            GraceMillis = Any(400, 800),
            UsesThreads = false,
            Secrets = new SimSecrets(world.Prng.Fork()),
        };
        byte[] secret = new byte[32];
        Options.Secrets.Fill(secret);
        Access = new RepoAccess { Uuid = ByteString.CopyFrom(secret, 0, 16), Folder = "/far" };
        Access.Key = ByteString.CopyFrom(secret, 0, Any(0, 0, secret.Length));
        Rules = new PlanRules { EveryMs = Any(300, 500, 800), Keep = new KeepRule { Last = Any(1u, 2u, 3u) } };
        world.AfterEvent = () => Sites.ForEach(static site => site.Watch.Look());
    }

    public SimStore Store { get; }

    public RepoOptions Options { get; }

    public RepoAccess Access { get; }

    public PlanRules Rules { get; }

    /// <summary>The time at which each verification began, by its date; looked up only.</summary>
    public Dictionary<long, long> VerificationStarts { get; } = [];

    /// <summary>Chance that a worker fails at a call of the store, or at a commit of the monitors.</summary>
    public int WorkerFaultsPerMillion { get; private set; }

    public override long Operations => Sites.SelectMany(site => site.Guests).Sum(guest => guest.Changes);

    public override long Faults => _faults + (_nemesis?.Count ?? 0);

    protected List<Site> Sites { get; } = [];

    protected long TroubleNanos => (World.TroubleSeconds > 0 ? World.TroubleSeconds : 6) * Units.NanosPerSecond;

    public override string Describe() => $"{string.Join(", ", Sites.Select(site =>
        $"{site.Mons.Count} monitors, {site.Osds.Count} OSDs"))}; zones of {Options.ZoneBlocks} blocks, {Operations} "
        + $"changes, {Faults} troubles, {_folders.Values.Sum(one => one.Backups.Count)} backups in {_folders.Count} "
        + $"folders, {Sites.Sum(site => site.Protection.Claims)} claims of protection";

    public T Any<T>(params T[] choices) => choices[World.Prng.Below(choices.Length)];

    public long Millis(int most) => World.Prng.Between(1, most * Units.NanosPerMilli);

    public void CountFault() => _faults++;

    public Repository RepoOf(SiteClient client) =>
        new(client.Seat.Reactor, new StoreLink(Store, client.Seat) { IsReliable = true }, Access, Options);

    public FolderChecker FolderOf(string name)
    {
        if (_folders.TryGetValue(name, out FolderChecker? known)) { return known; }
        SeriesFolder folder = SeriesFolder.Parse(name)!.Value;
        Site writer = Sites.Single(site => SeriesFolder.SiteOf(site.ClusterUuid) == folder.Site);
        return _folders[name] = new FolderChecker(this, writer, folder);
    }

    /// <summary>Runs the world until there is no obstacle, which must happen within a bound.</summary>
    public void Until(string what, Func<string?> obstacle)
    {
        for (long end = World.Now + RestNanos; obstacle() is { } why; World.RunFor(100 * Units.NanosPerMilli))
        {
            if (World.Now < end) { continue; }
            throw new SimFailure($"not in time: {what}: {why}{string.Concat(Sites)}");
        }
    }

    /// <returns>The backup that a series has written or applied last; null = none.</returns>
    public KnownBackup? NewestOf(SeriesRecord? series) => series?.State.Manifest.Split('/') switch
    {
        [string folder, string file] => FolderOf(folder).Find(file),
        [{ Length: > 0 } file] => FolderOf(series.Folder).Find(file),
        _ => null,
    };

    /// <returns>Null if the newest backup of a series equals the images of a guest.</returns>
    protected string? WhyBehind(SeriesRecord? series, Guest guest) =>
        NewestOf(series) is { } backup && series is { Base: not null, Trouble: "", State.NeedsRepair: false }
            ? backup.Contents.WhyNot(guest.Ledger.Last.After!, guest.Ledger.Last.After!) : "it has no sound backup";

    protected Site AddSite(string name, int mons, int osds)
    {
        Site site = new(this, name, mons, osds);
        Sites.Add(site);
        site.Watch.OnChanged = OnSeriesChanged;
        site.Watch.OnChanged += site.Protection.OnChanged;
        site.Open();
        site.Admin.Do(() => RepoIdentity.CreateAsync(RepoOf(site.Admin)));
        return site;
    }

    protected void Create(Site site, Guest guest)
    {
        site.Guests.Add(guest);
        guest.Client.Do(guest.CreateAsync);
        guest.Settle();
        guest.Rests = false;
        site.Plan(guest, new PlanRules(Rules) { VerifyMs = Any(0, 0, 2000), RefreshMs = Any(0, 0, 0, 2000) });
    }

    protected void BeginWork()
    {
        Sites.ForEach(site => site.Workers.ForEach(worker => worker.Start()));
        Nudge();

        void Nudge()
        {
            Sites.ForEach(site => site.Guests.ForEach(guest => guest.Nudge()));
            World.Schedule(Millis(300), Nudge);
        }
    }

    protected void BeginTrouble()
    {
        NemesisPlan plan = NemesisPlan.Draw(World.Prng, maxDown: 1);
        _nemesis = new Nemesis(World, [.. Sites.SelectMany(site => site.Servers.Concat(site.Workers))],
            plan with { IntervalNanos = Any(1, 3, 6) * Units.NanosPerSecond });
        _nemesis.Begin();
        World.Network.Faults = new NetFaults { LatePerMillion = Any(0, 1000), ResetPerMillion = Any(0, 1000) };
        (Store.FaultsPerMillion, WorkerFaultsPerMillion) = (Any(0, 3000, 10_000, 30_000), Any(1000, 5000, 15_000));
        Every(5000, () =>
        {
            Store.Outage = Any(StoreFault.Unavailable, StoreFault.Denied, StoreFault.Full);
            World.Schedule(Millis(1000), () => Store.Outage = null);
        });
    }

    protected void EndTrouble()
    {
        _nemesis!.HealAll();
        (Store.FaultsPerMillion, WorkerFaultsPerMillion, Store.Outage) = (0, 0, null);
    }

    /// <summary>Repeats an action until the trouble ends.</summary>
    protected void Every(int mostMillis, Action action) => World.Schedule(Millis(mostMillis), () =>
    {
        if (_nemesis!.IsOver) { return; }
        action();
        Every(mostMillis, action);
    });

    protected void CheckContents()
    {
        foreach (FolderChecker folder in _folders.Values) { folder.CheckContents(); }
        Sites.ForEach(site => site.Protection.CheckContents());
    }

    protected void AwaitOnlyBases(Site site) => Until("only the bases are held", () => site.Watch.Store.Map.Images
        .SelectMany(site.Watch.HeldOf).FirstOrDefault(held => !site.Watch.Series.Values.Any(series =>
            series.Base?.Id == held.Id && series.Base.Images.Contains(held.Image)))?.Name);

    /// <summary>Requires the stored description to name the site's present images and folders, also after its loss.
    /// </summary>
    protected void AwaitDescription(Site site)
    {
        string folder = $"sites/{SeriesFolder.SiteOf(site.ClusterUuid):x16}/";
        Until("the description is current", WhyStale);
        // A cluster without backups leaves no new description.
        if (site.Watch.Store.Backups.Series.Count == 0 || !Any(true, false)) { return; }
        Store.Lose(Store.Under(folder).Last());
        Until("the lost description is written again", WhyStale);

        string? WhyStale()
        {
            if (Store.Under(folder).LastOrDefault() is not { } path) { return "there is none"; }
            SiteDescription stored =
                SiteDescription.Parser.ParseFrom(Envelope.Open(Access, path, Store.Files[path].Bytes.ToArray()));
            bool hasImages = stored.Images.Select(image => (image.Id, image.Name)).SequenceEqual(site.Watch.Store.Map
                .Images.Where(image => image.IsNamed).Select(image => (image.Id.Value, image.Name)));
            bool hasFolders = stored.Series.Select(series => (series.Folder, series.Role))
                .SequenceEqual(site.Watch.Store.Backups.Series.Values.Select(series => (series.Folder, series.Role)));
            return hasImages && hasFolders ? null : $"{path} has {stored}";
        }
    }

    private void OnFileChanged(string path)
    {
        if (path.Split('/') is not [SeriesFolder.Parent, string folder, string file]) { return; }
        FolderOf(folder).OnChanged(path, RepoFileName.Parse(file)!.Value);
        Sites.ForEach(site => site.Protection.Look());
    }

    private void OnSeriesChanged(SeriesRecord old, SeriesRecord series)
    {
        if (old.Role is not (SeriesRole.Primary or SeriesRole.Demoting) || old.Folder.Length == 0) { return; }
        if (series.Folder != old.Folder)
        {
            Require(series.Role is SeriesRole.Standby || FolderOf(old.Folder).MayEnd,
                $"the folder {old.Folder} is given up without a reason");
        }
        else if (series.State.Catalog != old.State.Catalog) { FolderOf(old.Folder).OnAccepted(series.State); }
    }
}
