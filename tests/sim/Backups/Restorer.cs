using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Client.Restores;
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
            SavedImage saved = new(_repo, folder, scenario.Any([.. manifest.Images]));
            await (saved.Record.Ancestors.Count > 0 ? ReadAsync(saved, backup) : ApplyAsync(saved, backup, Excuse));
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

    /// <summary>Reads an encrypted clone as an export does. Mirrors apply those.</summary>
    private async ReactorTask ReadAsync(SavedImage saved, KnownBackup backup)
    {
        Log log = new("reader", _repo.Reactor.Clock, new TraceLog(client.Seat.Process.Host));
        DamageException? damage = null;
        BackupImage image = new(Target, saved, new OutageWait(_repo.Reactor, log, long.MaxValue))
        {
            Ciphers = Contents.CiphersOf(saved.Record),
            OnSkipped = (_, _, found) => damage = found,
        };
        byte[] plain = await SiteClient.ReadAsync(new ImagePort(image));
        image.EndWaits();
        image.Ciphers.ForEach(cipher => cipher.Dispose());
        if (damage is not null) { throw damage; }
        Contents read = new() { [Contents.Sealed] = Contents.Decode(Contents.Sealed, plain, isStored: false) };
        read.RequireEqual(backup.Contents, $"the export of {backup.Path}");
        Count++;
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
        byte[] stored = await SiteClient.ReadAsync(image.Port);
        Contents found = new() { [name] = Contents.Decode(name, stored, isStored: true) };
        found.RequireEqual(new() { [name] = expected }, $"the restore of {backup.Path}");
        Count++;
    }
}
