using System;
using System.Collections.Generic;
using System.CommandLine;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Mon.Commands;

/// <summary><c>fastblock mon mkfs</c>: prepares a file or block device for one monitor of a new cluster.</summary>
internal static class MonMkfsCommand
{
    /// <summary>Default size of a monitor's file. The store has only a few MiB, but is rewritten all the time: the rest
    /// gives the log's cleaner room to work.</summary>
    public const long DefaultFileBytes = 256 * Units.MiB;

    /// <summary>Default number of shards. On a single core, a write costs an OSD a fifth more CPU time with two shards
    /// than with one, and half more with four.</summary>
    internal const int DefaultShards = 2;

    private const string Who = "mon mkfs";

    public static Command Create()
    {
        Option<string> device = new("--device", "-d")
        {
            Description = "File or block device to prepare; a file is made if there is none.",
            HelpName = "PATH",
            Required = true,
        };
        Option<uint?> id = new("--id")
        {
            Description = "Which of --mons this one is, from 0; by default the only one that has an address of this "
                + "machine, else 0.",
            HelpName = "N",
        };
        Option<string?> mons = new("--mons")
        {
            Description = "Addresses of all 1, 3 or 5 monitors, the same for each.",
            HelpName = "HOST:PORT,...",
        };
        Option<string?> cluster = new("--cluster")
        {
            Description = "Uuid of the cluster, the same for each monitor; a new one when there is one monitor.",
            HelpName = "UUID",
        };
        Option<int> shards = new("--shards")
        {
            Description = "Shards of new OSDs: as many cores can serve one OSD.",
            HelpName = "N",
            DefaultValueFactory = _ => DefaultShards,
        };
        Option<string?> size = new("--size")
        {
            Description = "Size of a file that is made; 256M by default.",
            HelpName = "SIZE",
        };
        Option<bool> force = new("--force")
        {
            Description = "Overwrite a device that belongs to a cluster or holds anything else. A monitor that is "
                + "made again cannot come back under its old id.",
        };
        Option<string> auth = new("--auth")
        {
            Description = "With optional, anybody controls the cluster until 'fastblock auth require'. Several "
                + "monitors in --mons need that.",
            HelpName = "required|optional",
            DefaultValueFactory = _ => "required",
        };
        _ = auth.AcceptOnlyFromAmong("required", "optional");
        Option<string?> keyFile = new("--out", "-o")
        {
            Description = $"Where the administrator's key is written. Without it: {KeyPlaces.FileName} beside the "
                + "configuration file, or in the working directory. An existing file is never replaced.",
            HelpName = "FILE",
        };
        Option<string?> replaces = new("--replaces")
        {
            Description = "A key file of a cluster whose monitors are all lost, without a backup. The monitor admits "
                + "that cluster's OSDs, for 'fastblock mon recover'.",
            HelpName = "KEYFILE",
        };
        ManualCommand mkfs = new("mkfs",
            "Prepare a device for the first monitor of a new cluster, and make the administrator's key.",
            "fastblock mon mkfs --device /var/lib/fastblock/mon --mons 10.0.0.1:7300",
            "fastblock mon mkfs --device ./mon --mons 127.0.0.1:7300 --out admin.key");
        foreach (Option option in (Option[])[device, id, mons, cluster, shards, size, auth, keyFile, replaces, force])
        {
            mkfs.Options.Add(option);
        }
        return mkfs.Does(parsed =>
        {
            FastblockConfig config = CommonOptions.ConfigOf(parsed);
            if (parsed.GetValue(mons) is string list)
            {
                config = config with { Cluster = config.Cluster with { Mons = list.Split(',') } };
            }
            IReadOnlyList<NetAddress> addresses = CommonOptions.MonsOf(config);
            KeyFile? former = parsed.GetValue(replaces) is string old ? KeyReader.Read(old, out _) : null;
            if (former is not null && (parsed.GetValue(cluster) is not null || parsed.GetValue(auth) != "required"))
            {
                throw new OperatorException(ExitCode.Usage, $"{Who}: --replaces takes the cluster and its authority "
                    + "from the key file: leave out --cluster and --auth");
            }
            MonMkfs what = new()
            {
                Cluster = former?.Cluster ?? ClusterOf(parsed.GetValue(cluster), addresses.Count),
                Id = new MonId(parsed.GetValue(id) ?? IdOf(addresses, LocalRoute.IsOwn)),
                Mons = addresses,
                Shards = parsed.GetValue(shards),
                Store = Guid.NewGuid(),
                Force = true, // already checked
                CreatedWallMillis = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            };
            if (what.WhyNot() is { } wrong) { throw new OperatorException(ExitCode.Usage, $"mon mkfs: {wrong}"); }
            long bytes = parsed.GetValue(size) is string text ? DeviceFile.ParseSize(text) : DefaultFileBytes;
            bool json = parsed.GetValue(CommonOptions.Json);
            string path = parsed.GetRequiredValue(device);
            if (parsed.GetValue(auth) == "required")
            {
                string keyPath = parsed.GetValue(keyFile) ?? UsualKeyFile(config);
                PublicKey authority = former?.Authority ?? default;
                FirstAdministrator admin = FirstAdministrator.Make(what.Cluster, what.Mons, authority);
                RunWithKeys(path, bytes, what, parsed.GetValue(force), json, keyPath, admin);
            }
            else if (parsed.GetValue(keyFile) is null) { Run(path, bytes, what, parsed.GetValue(force), json, Who); }
            else { throw new OperatorException(ExitCode.Usage, $"{Who}: --auth optional makes no key for --out"); }
            if (!json) { Console.Out.WriteLine(ShardsText(what.Shards)); }
            return ExitCode.Ok;
        });
    }

    /// <summary>Returns a place in which later commands find the key by themselves.</summary>
    private static string UsualKeyFile(FastblockConfig config) =>
        Path.Combine(Path.GetDirectoryName(config.Cluster.KeyPlaces?.ConfigFile) ?? "", KeyPlaces.FileName);

    private static void RunWithKeys(string path, long newBytes, MonMkfs what, bool force, bool json, string keyPath,
        FirstAdministrator admin)
    {
        // The key comes first, so that no failure leaves a cluster whose key nobody has.
        KeyReader.Write(keyPath, admin.KeyFileText);
        try
        {
            Format(path, newBytes, what with { Founding = admin.Founding }, force, Who);
        }
        catch (OperatorException)
        {
            File.Delete(keyPath);
            throw;
        }
        Print(path, what with { Founding = admin.Founding }, json, keyPath);
    }

    /// <summary>Finds the id of this monitor in the list. Several monitors are made with the same list, each on its own
    /// machine. With the same id, they could never form a group. If the addresses do not decide, the first one is used,
    /// and stderr says so. Scripts for one machine, or behind translated addresses, expect that.</summary>
    internal static uint IdOf(IReadOnlyList<NetAddress> mons, Func<NetAddress, bool> isOwn)
    {
        if (mons.Count == 1) { return 0; }
        List<uint> own = [];
        for (int i = 0; i < mons.Count; i++)
        {
            if (isOwn(mons[i])) { own.Add((uint)i); }
        }
        if (own.Count == 1) { return own[0]; }
        Console.Error.WriteLine(
            $"fastblock: mon mkfs: {(own.Count == 0 ? "none" : "more than one")} of --mons is an address of this "
            + $"machine: taken as monitor 0, {mons[0]}; for another one give --id");
        return 0;
    }

    private static Guid ClusterOf(string? text, int mons)
    {
        if (text is null)
        {
            return mons == 1 ? Guid.NewGuid() : throw new OperatorException(ExitCode.Usage,
                "mon mkfs: several monitors need the same cluster uuid: give --cluster, for example from uuidgen");
        }
        return Guid.TryParse(text, out Guid uuid) ? uuid
            : throw new OperatorException(ExitCode.Usage, $"mon mkfs: --cluster '{text}' is not a uuid");
    }

    /// <summary>For a monitor that takes existing records.</summary>
    public static Option<string?> NewSizeOption() => new("--size")
    {
        Description = "Size of a file that is made; 256M by default. It gets more if the cluster needs that.",
        HelpName = "SIZE",
    };

    /// <summary>Returns the size of a store that existing records fill to an eighth at most.</summary>
    /// <param name="wish">Holds if it is enough. The smallest store limits the whole cluster.</param>
    public static long FileBytesFor(long recordBytes, long? wish = null)
    {
        long needed = 8 * Math.Clamp(recordBytes, 1, 512 * Units.MiB);
        return wish >= needed ? wish.Value : Units.RoundUp(needed, DefaultFileBytes);
    }

    /// <summary>Prepares the device, and says so.</summary>
    public static void Run(string path, long newBytes, MonMkfs what, bool force, bool json, string who)
    {
        Format(path, newBytes, what, force, who);
        Print(path, what, json);
    }

    private static void Format(string path, long newBytes, MonMkfs what, bool force, string who)
    {
        bool made = MakeFile(path, newBytes);
        LabelResult result;
        using (UringFile opened = DeviceFile.Open(path, who))
        {
            using ClientReactor thread = ClientReactor.Create();
            result = thread.RunToEnd(
                () => MakeAsync(thread.Reactor, new UringDevice(thread.Reactor, opened), path, what, force, who));
        }
        if (result.Status is not LabelStatus.Ok)
        {
            if (made) { File.Delete(path); }
            throw new OperatorException(DeviceFile.CodeOf(result.Status), $"{who}: {path}: {result.Text}");
        }
    }

    internal static string ShardsText(int shards) =>
        $"a new OSD of this cluster will have {shards} shards, so that up to {shards} cores can serve it; "
        + "'fastblock osd default-shards N' changes that";

    private static async ReactorTask<LabelResult> MakeAsync(Reactor reactor, UringDevice device, string path,
        MonMkfs what, bool force, string who)
    {
        await RefuseUsedAsync(device, path, who, force);
        return await what.RunMarkedAsync(reactor, device);
    }

    /// <summary>Refuses a device that holds anything, unless forced. Leftovers of a monitor's interrupted mkfs do not
    /// count.</summary>
    internal static async ReactorTask RefuseUsedAsync(IBlockDevice device, string path, string who, bool force)
    {
        if (force) { return; }
        LabelResult present = await LabelledDevice.ReadLabelAsync(device);
        Guid? begun = await MkfsMark.ReadAsync(device, NodeKind.Mon);
        bool hasLabel = present.Status is not LabelStatus.NotFormatted;
        // A label with another uuid is an old one that a forced mkfs had not erased yet.
        if (begun is not null && (!hasLabel || present.Label?.Device == begun)) { return; }
        if (hasLabel) { throw DeviceFile.Labelled(present, path, who); }
        await DeviceFile.RefuseNotEmptyAsync(device, path, who);
    }

    public static bool MakeFile(string path, long bytes)
    {
        if (File.Exists(path) || DeviceFolder.Holds(path)) { return false; }
        DeviceFile.Create(path, bytes, "mon mkfs");
        return true;
    }

    /// <param name="keyPath">File of the administrator's key, if one was made.</param>
    public static void Print(string path, MonMkfs what, bool json, string? keyPath = null) =>
        CommandOutput.Print(json, writer =>
        {
            writer.WriteStartObject();
            writer.WriteNumber("id", what.Id.Value);
            writer.WriteString("cluster", what.Cluster);
            writer.WriteString("store", what.Store);
            writer.WriteNumber("shards", what.Shards);
            writer.WriteString("address", what.Address?.ToString());
            if (keyPath is not null) { writer.WriteString("key_file", keyPath); }
            writer.WriteEndObject();
        }, output =>
        {
            output.WriteLine($"mon.{what.Id.Value} of cluster {what.Cluster} on {path}, at {what.Address}");
            if (keyPath is null) { return; }
            output.WriteLine($"{keyPath} written (mode 0600): the key of {what.Founding!.AdminName}, who may do "
                + "everything. Keep a copy in a safe place.");
        });
}
