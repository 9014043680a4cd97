using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Images;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>Restores listed backups onto one image, which holds the last one and other dirt. It often takes longer
/// than the grace time, so that only its pin keeps the backup.</summary>
internal sealed class Restorer(RepoScenario scenario, SiteClient client)
{
    private const string Target = "restored";

    private readonly Repository _repo = scenario.RepoOf(client);

    public SiteClient Client => client;

    public int Count { get; private set; }

    public async ReactorTask CreateAsync() => await client.CreateAsync(Target, Guest.MaxSectors);

    public async ReactorTask RestoreAnyAsync()
    {
        if (await SeriesIndex.FoldersAsync(_repo) is not [_, ..] folders) { return; }
        SeriesHead head = await SeriesHead.ReadAsync(_repo, scenario.Any(folders.ToArray()));
        if (head.Listed.Count == 0) { return; }
        await RestoreAsync(head.Folder, scenario.Any(head.Listed.ToArray()), scenario.Any(1, 3000));
    }

    public async ReactorTask RestoreAsync(SeriesFolder folder, CatalogEntry entry, int pauseMillis)
    {
        FolderChecker checker = scenario.FolderOf($"{folder}");
        if (!checker.Backups.TryGetValue(entry.Manifest.Turn, out KnownBackup? backup)) { return; }
        long chosen = _repo.Reactor.Clock.WallMillis;
        BackupPin pin = new(_repo, folder, [entry], error => throw new SimFailure(error.Message));
        client.Note($"restores {backup.Path}");
        pin.Start();
        try
        {
            BackupManifest manifest = await _repo.ManifestAsync(folder, CatalogEntries.FileOf(entry));
            await client.PauseAsync(pauseMillis);
            await ApplyAsync(new SavedImage(_repo, folder, scenario.Any([.. manifest.Images])), backup, Excuse);
        }
        catch (DamageException damage) { Excuse(damage); }
        finally { await pin.EndAsync(); }

        // A catalog that is nearly a grace time late leaves no time for a pin. The next job may never see a late one.
        void Excuse(DamageException damage)
        {
            if (checker.IsDamaged(backup) || checker.HasLostHead || !backup.IsAccepted) { return; }
            if (backup.HiddenMillis < chosen - (_repo.Options.GraceMillis * 3 / 4)) { return; }
            throw new SimFailure($"a pinned backup cannot be read: {backup.Path}: {damage.Message}");
        }
    }

    private async ReactorTask ApplyAsync(SavedImage saved, KnownBackup backup, Action<DamageException> excuse)
    {
        string name = Contents.FirstName(saved.Record.Name);
        long[] expected = [.. backup.Contents[name]];
        await client.ResizeAsync(Target, saved.SizeBytes);
        CopyImage image = await client.OpenAsync(Target, ImageOpenMode.TakeOver);
        int first = scenario.World.Prng.Below(expected.Length);
        await client.WriteAsync(image, first, Math.Min(40, expected.Length - first), scenario.World.Now);
        await new BackupApplier(saved, image.Port, new WorkMeter(_repo.Reactor))
        {
            OnDamage = scenario.Any(true, false) ? null : (offset, bytes, damage) =>
            {
                excuse(damage);
                Array.Clear(expected, (int)(offset / Units.SectorBytes), (int)(bytes / Units.SectorBytes));
            },
        }.RunAsync();
        Contents found = new() { [name] = Contents.Decode(name, await SiteClient.ReadAsync(image), isStored: true) };
        found.RequireEqual(new() { [name] = expected }, $"the restore of {backup.Path}");
        Count++;
    }
}
