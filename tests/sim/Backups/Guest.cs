using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster.Scenarios;
using Fastblock.Tests.Sim.World;
using Fastblock.Tests.Unit.Kit;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>The only user of an image or group in one cluster. It makes one change after the other, and compares all
/// data with its ledger whenever it opens the images.</summary>
internal sealed class Guest(Site site, string name)
{
    public const string Group = "group", Clone = "clone", Plain = "plain";

    /// <summary>Largest size: two objects, and a part of a third.</summary>
    public const int MaxSectors = 280;

    private const string Pool = ClusterScenario.PoolName;

    private readonly Prng _prng = site.World.Prng.Fork();
    private bool _isWriting;

    public string Name => name;

    public SiteClient Client { get; private set; } = site.NewClient(name);

    public Ledger Ledger { get; } = new(site.World);

    /// <summary>True while it closes the images, and leaves them alone.</summary>
    public bool Rests { get; set; }

    /// <summary>True if it changes no record of the monitors.</summary>
    public bool OnlyWrites { get; set; }

    /// <summary>True if it also renames images, and takes them out of its group.</summary>
    public bool Rearranges { get; init; }

    public long Changes { get; private set; }

    public SeriesRecord? Series => site.Watch.Series.GetValueOrDefault(name);

    public List<ImageInfo> Images => [.. site.Watch.Store.Map.Images.Where(image => image.IsNamed && (name == Group
        ? site.Watch.Store.Map.Snapshots.Groups.Values.Any(group => group.Images.Contains(image.Id.Value))
        : Contents.FirstName(image.Name) == name))];

    private bool IsClone => name is Clone or Contents.Sealed;

    public async ReactorTask CreateAsync()
    {
        List<ulong> ids = [];
        string[] names = name == Group ? ["first", "second"] : [IsClone ? $"{name}-base" : name];
        foreach (string one in names)
        {
            int sectors = (int)_prng.Between(16, IsClone ? MaxSectors / 2 : MaxSectors);
            ids.Add(await Client.CreateAsync(one, sectors));
            await Client.WriteAsync(await Client.OpenAsync(one), _prng.Below(8), sectors - 8, site.World.Now);
        }
        if (name == Group) { await ChangeGroupAsync(GroupChange.Create, ids); }
        if (!IsClone) { return; }
        if (name == Clone || _prng.Below(2) == 0)
        {
            _ = await CloneAsync(ids[0], parentKey: null, name, MaxSectors);
            return;
        }
        ulong middle = await CloneAsync(ids[0], parentKey: null, Contents.Middle, MaxSectors / 2);
        CopyImage image = await Client.OpenAsync(Contents.Middle);
        for (int i = 0; i < 6; i++)
        {
            await Client.WriteAsync(image, _prng.Below(100), 1 + _prng.Below(24), i % 3 == 0 ? 0 : site.World.Now);
        }
        _ = await CloneAsync(middle, Contents.KeyOf(Contents.Middle), name, MaxSectors);
    }

    /// <summary>Begins to work, unless it is working or may not.</summary>
    public void Nudge()
    {
        if (!Rests && Series is { Role: SeriesRole.Primary }) { Client.Begin(WorkAsync); }
    }

    /// <summary>Ends its work, and checks the images.</summary>
    public void Settle()
    {
        Rests = true;
        Client.Do(async () => await OpenAsync(ImageOpenMode.TakeOver));
    }

    public void Restart()
    {
        SimHost host = Client.Seat.Process.Host;
        host.Kill();
        (Client, _isWriting) = (new SiteClient(site, host), false);
    }

    /// <summary>Kills it within its next write, if one comes soon.</summary>
    public void Crash()
    {
        if (!site.World.RunUntil(() => _isWriting, Units.NanosPerSecond / 4)) { return; }
        site.World.RunFor(_prng.Between(0, 200 * Units.NanosPerMicro));
        if (_isWriting) { Restart(); }
    }

    private async ReactorTask<ulong> CloneAsync(ulong parent, DataKey? parentKey, string child, int sectors)
    {
        ControlReply taken = await Client.AskAsync(
            new() { SnapshotCreate = new() { Snapshots = { new SnapshotName { Image = parent, Name = "gold" } } } });
        (DataKey key, long bytes) = (Contents.KeyOf(child), sectors * Units.SectorBytes);
        ImageCreateRequest clone = child == Clone ? new() { Pool = Pool, Name = child, SizeBytes = bytes }
            : new OneImageKey(key).CreateImage(Pool, child, bytes).ImageCreateEncrypted;
        clone.Parent = new() { Image = parent, Snapshot = taken.SnapshotListResult.Id };
        if (parentKey is not null) { clone.Parent.WrappedKey = ParentKey.Wrap(parentKey, key, new SimSecrets(_prng)); }
        return (await Client.AskAsync(new() { ImageCreateShared = clone })).ImageCreateResult.Id;
    }

    private async ReactorTask<List<CopyImage>> OpenAsync(ImageOpenMode mode)
    {
        (List<CopyImage> images, long begun) = ([], site.World.Now);
        foreach (ImageInfo image in Images) { images.Add(await Client.OpenAsync(image.Name, mode)); }
        Ledger.OnRead(await SiteClient.ReadAsync(images), begun, $"the live {name} of {site.Name}");
        return images;
    }

    private async ReactorTask WorkAsync()
    {
        List<CopyImage> images = await OpenAsync(ImageOpenMode.Write);
        for (Ledger.Step last = Ledger.Last; !Rests && last == Ledger.Last; Changes++)
        {
            CopyImage image = images[_prng.Below(images.Count)];
            await (_prng.Below(OnlyWrites ? 34 : 40) switch
            {
                >= 30 and < 34 when IsSealed(image) => FillAsync(image),
                38 when IsSealed(image) => FlattenAsync(image),
                >= 34 and < 38 => ResizeAsync(image),
                38 when name == Group => RegroupAsync(images, image),
                39 when Rearranges => RenameAsync(image),
                _ => WriteAsync(image),
            });
            last = Ledger.Last;
            // Writes crowd around snapshots, where their order matters.
            long until = site.World.Now + (_prng.Between(0, _prng.Below(30) == 0 ? 1500 : 200) * Units.NanosPerMilli);
            do { await Client.PauseAsync(site.Watch.IsFresh ? 1 : 20); }
            while (site.World.Now < until && !Rests && !(site.Watch.IsFresh && name == Group));
        }
    }

    private async ReactorTask ChangeAsync(CopyImage image, long[]? after, Func<ReactorTask> change)
    {
        Ledger.Step step = Ledger.Begin(Ledger.Last.After!.With(Contents.FirstName(image.Spec.Image), after));
        await change();
        step.Answered = site.World.Now;
    }

    private long[] SectorsOf(CopyImage image) => [.. Ledger.Last.After![Contents.FirstName(image.Spec.Image)]];

    private async ReactorTask WriteAsync(CopyImage image)
    {
        long[] sectors = SectorsOf(image);
        int unit = _prng.Below(3) == 0 ? 1 : 8, first = _prng.Below(sectors.Length) / unit * unit;
        int count = Math.Min(sectors.Length - first, unit * (1 + _prng.Below(_prng.Below(6) == 0 ? 16 : 2)));
        long value = _prng.Below(4) == 0 ? 0 : site.World.Now;
        Array.Fill(sectors, value, first, count);
        _isWriting = true;
        try { await ChangeAsync(image, sectors, () => Client.WriteAsync(image, first, count, value)); }
        finally { _isWriting = false; }
    }

    private bool IsSealed(CopyImage image) => name == Contents.Sealed && image.Client.Parent is { IsClosed: false };

    private async ReactorTask FlattenAsync(CopyImage image) =>
        _ = await new ImageAdmin(Client.Calls).FlattenAsync(image, Client.Mon.Map.Epoch, room: null);

    /// <summary>Copies an inherited block into the clone, as a flatten does. It changes only its key.</summary>
    private async ReactorTask FillAsync(CopyImage image)
    {
        long offset = _prng.Below((int)(image.SizeBytes / Units.BlockBytes)) * Units.BlockBytes;
        Errno status = await image.Client.Parent!.FillAsync(offset, Units.BlockBytes);
        if (image.Port.FailureOf(status, offset) is { } failure) { throw failure; }
    }

    private ReactorTask ResizeAsync(CopyImage image)
    {
        long[] sectors = SectorsOf(image);
        int size = _prng.Below(2) == 0 ? sectors.Length + _prng.Below(48) - 24 : _prng.Below(3 * MaxSectors / 2);
        Array.Resize(ref sectors, Math.Clamp(size, IsClone ? MaxSectors / 2 : 1, MaxSectors));
        return ChangeAsync(image, sectors,
            () => Client.ResizeAsync(image.Client.Info.Name, sectors.Length * Units.SectorBytes));
    }

    private async ReactorTask RenameAsync(CopyImage image)
    {
        string old = image.Client.Info.Name, next = $"{Contents.FirstName(old)}.{site.World.Now}";
        await Client.AskAsync(new() { ImageRename = new() { Pool = Pool, Name = old, NewName = next } });
    }

    private async ReactorTask RegroupAsync(List<CopyImage> images, CopyImage image)
    {
        if (images.Count < 3)
        {
            (string added, int sectors) = ($"m{site.World.Now}", 1 + _prng.Below(MaxSectors));
            ulong id = await Client.CreateAsync(added, sectors);
            images.Add(await Client.OpenAsync(added));
            await ChangeAsync(images[^1], new long[sectors], () => ChangeGroupAsync(GroupChange.Add, [id]));
        }
        else if (Rearranges && images.Remove(image))
        {
            await ChangeAsync(image, null, () => ChangeGroupAsync(GroupChange.Remove, [image.Client.ImageId.Value]));
            await image.CloseAsync();
            if (_prng.Below(2) == 0) { return; }
            await Client.AskAsync(new() { ImageRemove = new() { Pool = Pool, Name = image.Client.Info.Name } });
        }
    }

    private async ReactorTask ChangeGroupAsync(GroupChange change, List<ulong> ids) => await Client.AskAsync(
        new() { GroupChange = new() { Pool = Pool, Name = name, Change = change, Images = { ids } } });
}
