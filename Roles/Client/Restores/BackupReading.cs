using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Client.Restores;

/// <summary>One run of a command that reads an image of a backup, which is pinned meanwhile. The monitors are asked
/// only to resolve a repository's name at the start, and learn of damage at the end.</summary>
internal sealed class BackupReading(ChosenBackup backup, FastblockConfig config, Log log)
{
    /// <summary>Time that the store gets to delete the pin.</summary>
    private const long CloseNanos = 2 * Units.NanosPerSecond;

    private BackupImage? _image;

    public ChosenBackup Backup => backup;

    public SavedImage Saved { get; } = backup.Member is not null ? backup.Images[0]
        : throw new OperatorException(ExitCode.Usage, $"'{backup}' is the backup of a group. Name one of its images: "
            + string.Join(", ", backup.Manifest.Images.Select(image => $"{image.Pool}/{image.Name}")));

    public Reactor Reactor => backup.Repo.Reactor;

    public Log Log => log;

    /// <summary>Runs the command to its end on this thread.</summary>
    public static ExitCode Run(ParseResult parsed, FastblockConfig config, ImageSpec spec,
        (int Bytes, int Count)[] buffers, Func<BackupReading, ReactorTask<ExitCode>> body)
    {
        (ulong? series, RepoAccess? file) = (RepoArguments.SeriesOf(parsed), RepoArguments.FileOf(parsed));
        RepoAccess access = file ?? AccessOf(parsed);
        using ClientReactor thread = ClientReactor.Create(classes: buffers);
        Log log = new(parsed.CommandResult.Command.Name, thread.Reactor.Clock, new StderrLogOutput(), config.Log.Level);
        BackupReading? reading = null;
        try
        {
            return thread.RunToEnd(() => RepoSession.UseAsync(thread.Reactor, access, async repo =>
            {
                BackupChooser chooser = new(repo, spec, series, Warn) { PrefersImage = true };
                reading = new(await chooser.ChooseAsync(), config, log);
                BackupPin pin = reading.Backup.Pin(Warn);
                try { return await body(reading); }
                finally { await reading.CloseAsync(pin); }
            }));
        }
        finally
        {
            if (reading?._image is { HasMetDamage: true } && file is null) { reading.ReportDamage(parsed); }
        }

        void Warn(string text) => log.Warn($"check the backup: {text}");
    }

    /// <summary>Opens the image until the command ends; once.</summary>
    /// <param name="outageNanos">Time for which a read waits for a store that is away.</param>
    public async ReactorTask<BackupImage> OpenAsync(long outageNanos)
    {
        List<DataKey> keys = await UnlockAsync() is { } key ? WithKeysOfAncestors(key) : [];
        List<ImageCipher> ciphers = keys.ConvertAll(one => new ImageCipher(one));
        return _image = new BackupImage($"{backup}", Saved, new(Reactor, log, outageNanos)) { Ciphers = ciphers };
    }

    /// <summary>Ends the waits of the image, and closes the store if a last step takes too long.</summary>
    public async ReactorTask StopAsync(Func<ReactorTask> step)
    {
        _image?.EndWaits();
        CallbackTimer late = new(_ => backup.Repo.Store.Dispose());
        Reactor.Arm(late, Reactor.NowNanos + CloseNanos);
        await step();
        Reactor.Disarm(late);
    }

    private static RepoAccess AccessOf(ParseResult parsed)
    {
        RepoAccess? access = null;
        _ = ClusterSession.Run(parsed, async session =>
        {
            access = await RepoSession.AccessAsync(session, parsed.GetValue(RepoArguments.Repo));
            return ExitCode.Ok;
        });
        return access!;
    }

    private void ReportDamage(ParseResult parsed)
    {
        try
        {
            _ = ClusterSession.Run(parsed, async session =>
            {
                if (await DamageReport.SendAsync(session, backup.Head.Folder) is { } line) { Tell(line); }
                return ExitCode.Ok;
            });
        }
        catch (OperatorException error) { Tell($"no worker was told about the damage: {error.Message}"); }

        static void Tell(string line) => Console.Error.WriteLine($"fastblock: {line}");
    }

    /// <returns>Null if the image is not encrypted.</returns>
    private async ReactorTask<DataKey?> UnlockAsync()
    {
        ImageKeyring keys = new(new(config.Client.ImageKeys), config.Client.IsImageKeyGiven, Reactor.Clock, log);
        ManifestImage own = Saved.Record;
        if (own.Cipher == 0)
        {
            string? wrong = await BlockingWork.RunAsync(Reactor, () => keys.WhyNotPlain(ChosenBackup.NameOf(own)));
            return wrong is null ? null : throw new OperatorException(ExitCode.Permission, $"'{backup}': {wrong}");
        }
        if (own.Cipher != ImageCipherInfo.AesXts)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"'{backup}' is encrypted in a way ({own.Cipher}) that this version does not know: upgrade fastblock")
            { Reason = ErrorCode.UpgradeNeeded };
        }
        // One search for all, since a pipe gives its secret only once. Folders and programs go by the image's name.
        ManifestImage[] all = [.. await backup.WithLaterKeysAsync(own), own];
        ImageKeyRecord slots = new() { Slots = { all.SelectMany(one => one.Keys).Distinct() } };
        string? why = null;
        foreach (string name in all.Select(ChosenBackup.NameOf).Distinct())
        {
            OpenedSlot opened =
                await BlockingWork.RunAsync(Reactor, () => keys.Unlock(name, own.KeyCheck, slots, out _));
            if (opened.Key is not null) { return opened.Key; }
            why ??= opened.WhyNot;
        }
        throw new OperatorException(ExitCode.Permission, $"'{backup}': {why}. Give a key that the image had at "
            + "that time, or the file from 'fastblock image key export'")
        {
            Reason = ErrorCode.NoImageKey,
        };
    }

    private List<DataKey> WithKeysOfAncestors(DataKey own)
    {
        List<DataKey> keys = [own];
        foreach (ManifestAncestor ancestor in Saved.Record.Ancestors.Where(one => !one.WrappedKey.IsEmpty))
        {
            keys.Add(ParentKey.Unwrap(ancestor.WrappedKey.Span, keys[^1])
                ?? throw new OperatorException(ExitCode.Permission, $"'{backup}': its key does not open its parent"));
        }
        return keys;
    }

    private async ReactorTask CloseAsync(BackupPin pin)
    {
        await StopAsync(pin.EndAsync);
        backup.Repo.Store.Dispose();
        // Threads that still decompress will post to the reactor.
        while (_image is { Outstanding: > 0 } or { Outages.Running: > 0 }) { await Reactor.Delay(Units.NanosPerMilli); }
        _image?.Ciphers.ForEach(cipher => cipher.Dispose());
    }
}
