using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Mon.Commands;

/// <summary><c>fastblock mon backup</c> saves the store of the running monitors, and <c>fastblock mon restore</c> makes
/// a single monitor of it.</summary>
internal static class MonBackupCommands
{
    public static Command CreateBackup()
    {
        Argument<string> file = new("FILE") { Description = "File to write; an earlier backup there is replaced." };
        ManualCommand backup = new("backup",
            "Save the store of the monitors: map, keys, secrets and settings. Who has the file has the cluster.",
            "fastblock mon backup /srv/safe/monitors.backup");
        backup.Arguments.Add(file);
        return backup.Does(parsed =>
        {
            string path = parsed.GetRequiredValue(file);
            if (path.Length == 0) { throw new OperatorException(ExitCode.Usage, "the name of the file is empty"); }
            string target = new FileInfo(path) is { LinkTarget: not null } link
                ? link.ResolveLinkTarget(returnFinalTarget: true)!.FullName : Path.GetFullPath(path);
            if (!Directory.Exists(Path.GetDirectoryName(target) ?? target))
            {
                throw new OperatorException(ExitCode.NotFound, $"mon backup: the folder of {target} does not exist");
            }
            RefuseOtherFile(target);
            MonBackup whole = new();
            _ = ClusterSession.Run(parsed, async session =>
            {
                whole = await FetchAsync(request => session.AskAsync(request, "mon backup"));
                return ExitCode.Ok;
            });
            byte[] bytes = BackupFile.Encode(whole);
            string draft = $"{target}.{Environment.ProcessId}";
            try { DurableFile.Write(target, draft, bytes, UnixFileMode.UserRead | UnixFileMode.UserWrite); }
            finally { _ = Libc.unlink(draft); }
            CommandOutput.Print(parsed.GetValue(CommonOptions.Json), json =>
            {
                json.WriteStartObject();
                json.WriteString("file", path);
                json.WriteNumber("epoch", whole.Revision);
                json.WriteNumber("bytes", bytes.Length);
                json.WriteEndObject();
            }, output => output.WriteLine(
                $"{path} has the store of epoch {whole.Revision}. Keep it secret, and on another machine."));
            return ExitCode.Ok;
        });
    }

    /// <summary>Asks for all pages, and joins them.</summary>
    internal static async ReactorTask<MonBackup> FetchAsync(Func<ControlRequest, ReactorTask<ControlReply>> ask)
    {
        MonBackup whole = (await ask(new ControlRequest { MonBackup = new MonBackupRequest() })).MonBackup;
        while (whole.Next > 0)
        {
            MonBackupRequest next = new() { Revision = whole.Revision, From = whole.Next };
            MonBackup page = (await ask(new ControlRequest { MonBackup = next })).MonBackup;
            whole.Entries.AddRange(page.Entries);
            whole.Next = page.Next;
        }
        return whole;
    }

    public static Command CreateRestore()
    {
        Argument<string> file = new("FILE") { Description = "A file of 'fastblock mon backup'." };
        Option<string?> device = MonDevice.NewOption("File to make; it must not exist.");
        Option<string?> address = new("--address")
        {
            Description = "Where the monitor will listen; by default that of the former monitors which this machine "
                + "has.",
            HelpName = "ADDR:PORT",
        };
        ManualCommand restore = new("restore", "Make a single monitor from a backup, after all were lost for good.",
            "fastblock mon restore monitors.backup",
            "fastblock mon restore monitors.backup --device /srv/mon.img --address 10.0.0.4:7300");
        restore.Arguments.Add(file);
        restore.Options.Add(device);
        restore.Options.Add(address);
        Option<string?> size = MonMkfsCommand.NewSizeOption();
        restore.Options.Add(size);
        return restore.Does(parsed =>
        {
            string path = parsed.GetRequiredValue(file);
            if (!File.Exists(path))
            {
                throw new OperatorException(ExitCode.NotFound, $"mon restore: there is no file {path}");
            }
            if (!BackupFile.TryDecode(SmallFile.ReadBytes(path, BackupFile.MaxBytes), out MonBackup backup,
                out ClusterInfo? cluster, out string whyNot))
            {
                throw new OperatorException(ExitCode.Usage, $"mon restore: {path}: {whyNot}");
            }
            NetAddress own = parsed.GetValue(address) is { } text ? MonOrderCommands.AddressOf(text) : OwnOf(cluster);
            MonMkfs what = MonMkfs.Of(backup, cluster, own);
            bool asJson = parsed.GetValue(CommonOptions.Json);
            string store = MonDevice.PathOf(parsed, device);
            // The new store has the uuid of an earlier one, so it would take remains of that for its own.
            if (Path.Exists(store) || DeviceFolder.Holds(store))
            {
                throw new OperatorException(ExitCode.Exists, $"mon restore: {store} must be a new file. If it is a "
                    + "store that still works, 'fastblock mon alone' loses less; otherwise move it away");
            }
            RefuseLiving([.. MonsFile.MembersOf(cluster), .. CommonOptions.ConfigOf(parsed).Cluster.Mons]);
            long bytes = MonMkfsCommand.FileBytesFor(backup.CalculateSize(),
                parsed.GetValue(size) is { } wish ? DeviceFile.ParseSize(wish) : null);
            MonMkfsCommand.Run(store, bytes, what, force: false, asJson, "mon restore");
            if (asJson) { return ExitCode.Ok; }
            Console.Out.WriteLine($"It has the store of {WallTime.Format(backup.CreatedMs)}. Start it; 'fastblock mon "
                + "recover --force' then takes the newer map over from the OSDs.");
            return ExitCode.Ok;
        });
    }

    /// <summary>A restored monitor beside one that runs would give the cluster two maps.</summary>
    private static void RefuseLiving(List<string> mons)
    {
        foreach (string mon in new SortedSet<string>(mons, StringComparer.Ordinal))
        {
            if (NetAddress.TryParse(mon, MonNames.PortDefault, out NetAddress? at) && LocalRoute.IsListening(at))
            {
                throw new OperatorException(ExitCode.WrongState, $"mon restore: a monitor runs at {at}, and has more "
                    + "than the backup. Without a majority, 'fastblock mon alone' lets it go on. Otherwise stop it");
            }
        }
    }

    /// <summary>Finds an address at which the OSDs look for a monitor.</summary>
    private static NetAddress OwnOf(ClusterInfo cluster)
    {
        List<MonInfo> own = [.. cluster.Mons];
        return own.Find(mon => LocalRoute.IsOwn(mon.Address))?.Address ?? throw new OperatorException(ExitCode.Usage,
            $"mon restore: this machine has none of the former addresses ({string.Join(", ",
                MonsFile.MembersOf(cluster))}): give --address");
    }

    private static void RefuseOtherFile(string path)
    {
        if (!Path.Exists(path)) { return; }
        byte[] head = new byte[BackupFile.Magic.Length];
        if (Libc.stat(path, out FileStatus status) == 0 && status.IsRegularFile)
        {
            using FileStream file = File.OpenRead(path);
            if (file.ReadAtLeast(head, head.Length, false) == 0 || BackupFile.Magic.SequenceEqual(head)) { return; }
        }
        throw new OperatorException(ExitCode.Exists, $"mon backup: {path} is no earlier backup, and is not replaced");
    }
}
