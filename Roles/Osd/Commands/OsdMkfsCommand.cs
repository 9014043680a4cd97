using System;
using System.CommandLine;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;
using Fastblock.Storage.Spdk;

namespace Fastblock.Roles.Osd.Commands;

/// <summary><c>fastblock osd mkfs</c>: prepares a file or block device for one new OSD.</summary>
internal static class OsdMkfsCommand
{
    public static Command Create()
    {
        Option<string> device = new("--device", "-d")
        {
            Description = "File, block device or spdk:ADDRESS[/NSID][/blob=NAME] to prepare.",
            HelpName = "PATH",
            Required = true,
        };
        Option<string?> size = new("--size")
        {
            Description = "Make a new (sparse) file or a blob of this size first; one that a killed mkfs left is "
                + "taken over.",
            HelpName = "SIZE",
        };
        Option<string?> host = new("--host")
        {
            Description = "Failure domain: the machine's name by default.",
            HelpName = "NAME",
        };
        Option<string> rack = new("--rack")
        {
            Description = "Outer failure domain.",
            HelpName = "NAME",
            DefaultValueFactory = _ => "",
        };
        Option<ulong> weight = new("--weight")
        {
            Description = "Share of the data; the size in MiB by default.",
            HelpName = "N",
        };
        Option<int?> shards = new("--shards")
        {
            Description = "As many cores can serve this OSD. Default: see 'osd default-shards'.",
            HelpName = "N",
        };
        Option<bool> force = new("--force")
        {
            Description = "Overwrite a device that belongs to a cluster or holds anything else. Its data is lost.",
        };
        ManualCommand mkfs = new("mkfs", "Prepare a device for a new OSD and get an id for it.",
            "fastblock osd mkfs --device /dev/nvme1n1 --mon 10.0.0.1:7300",
            "fastblock osd mkfs --device ./osd0.img --size 20G --host a");
        foreach (Option option in (Option[])[device, size, host, rack, ClassOption.Option, weight, shards, force])
        {
            mkfs.Options.Add(option);
        }
        mkfs.Options.Add(DeviceFile.NoIommuOption);
        return mkfs.Does(parsed => ClusterSession.Run(parsed, session => RunAsync(session,
            parsed.GetRequiredValue(device),
            parsed.GetValue(size) is string text ? DeviceFile.ParseSize(text) : 0,
            new OsdMkfs.Place(parsed.GetValue(host) ?? HostName.Full, parsed.GetValue(rack) ?? "",
                parsed.GetValue(weight), ShardOptions.Check(parsed.GetValue(shards)) ?? 0)
            {
                DeviceClass = ClassOption.Of(parsed),
            },
            parsed.GetValue(force), parsed.GetValue(DeviceFile.NoIommuOption))));
    }

    private static async ReactorTask<ExitCode> RunAsync(
        ClusterSession session, string path, long newBytes, OsdMkfs.Place place, bool force, bool allowsNoIommu)
    {
        bool isSpdk = SpdkName.IsMeant(path);
        if (!isSpdk && newBytes == 0 && !Path.Exists(path))
        {
            throw new OperatorException(ExitCode.NotFound,
                $"osd mkfs: {path} does not exist; --size SIZE makes a new file");
        }
        await RefuseIgnoredClassAsync(session, place);
        // Unlike a file, a blob stays after a failure. So the likely failures come first.
        if (isSpdk && newBytes > 0)
        {
            _ = await RefuseTooSmallAsync(session, newBytes, place.Shards, path);
            await OsdMkfs.CheckAsync(session, Guid.NewGuid(), newBytes, place);
        }
        bool isMade = !isSpdk && newBytes > 0 && MakeFile(path, newBytes);
        bool isAsked = false;
        try
        {
            DeviceFile.RequireDurable(path, "osd mkfs");
            using IDeviceFile opened = DeviceFile.Open(path, "osd mkfs",
                new DeviceAccess { AllowsNoIommu = allowsNoIommu, NewBlobBytes = newBytes, MayOverwrite = force });
            IBlockDevice device = opened.On(session.Reactor);
            bool isNew = isMade || opened is SpdkFile { IsNew: true };
            // Checked before an id is taken, since an id is never reused: no later step should fail.
            bool isFormatted = await IsFormattedAsync(session.Reactor, device, path, force);
            Guid cluster = await RefuseTooSmallAsync(session, device.SizeBytes, place.Shards, path);
            Guid? begun = isFormatted ? null : await MkfsMark.ReadAsync(device, NodeKind.Osd, cluster);
            if (newBytes > 0 && !isNew && begun is null) { throw Exists(path); }
            if (!force && begun is null) { await DeviceFile.RefuseNotEmptyAsync(device, path, "osd mkfs"); }
            isAsked = true;
            OsdMkfs.Registered osd = await RegisterAsync(session, device, path, cluster, begun, place, force);
            // before the label, at which udev may start the OSD
            await SplitWait.RunAsync(session.Reactor, session.Mon.Map, osd.Format.Shards);
            await OsdMkfs.FormatAsync(session.Reactor, device, osd);
            Require(await MkfsMark.ClearAsync(device), path);
            if (opened is UringFile { IsDirect: false })
            {
                Console.Error.WriteLine($"fastblock: {path} {UringFile.CachedText}: {UringFile.CachedAdvice}");
            }
            Print(session.Json, path, osd.Format);
            return ExitCode.Ok;
        }
        catch (OperatorException failure) when (isMade)
        {
            // If the outcome is unknown, the cluster may have given an id to the uuid in this file: a retry needs it.
            bool isUnknown = isAsked && failure.Code is (ExitCode.Timeout or ExitCode.NoConnection);
            if (!isUnknown) { File.Delete(path); }
            throw;
        }
    }

    /// <summary>Gets an id for the uuid under which an earlier mkfs of this device began. If there is none, gets an id
    /// for a new uuid, which is recorded on the device first.</summary>
    private static async ReactorTask<OsdMkfs.Registered> RegisterAsync(
        ClusterSession session, IBlockDevice device, string path, Guid cluster, Guid? begun,
        OsdMkfs.Place place, bool force)
    {
        if (begun is { } known)
        {
            try
            {
                return await OsdMkfs.RegisterAsync(session, known, device.SizeBytes, place, force);
            }
            catch (OperatorException refusal) when (refusal.Code is ExitCode.WrongState)
            {
                // An OSD has run with that uuid, so the mark is a leftover: this device becomes a new one.
            }
        }
        Guid uuid = Guid.NewGuid();
        await OsdMkfs.CheckAsync(session, uuid, device.SizeBytes, place); // a refusal leaves the device as it was
        Require(await MkfsMark.WriteAsync(device, NodeKind.Osd, cluster, uuid), path);
        return await OsdMkfs.RegisterAsync(session, uuid, device.SizeBytes, place, force);
    }

    /// <summary>An older monitor would drop the class, and the OSD would get data of the wrong pools.</summary>
    private static async ReactorTask RefuseIgnoredClassAsync(ClusterSession session, OsdMkfs.Place place)
    {
        if (place.DeviceClass.Length == 0) { return; }
        ClusterMap map = await session.LayoutAsync();
        if (map.Cluster!.HasOwnLevel) { return; }
        throw new OperatorException(ExitCode.WrongState, "--class needs a cluster whose upgrade is complete: finish "
            + "it, or omit the option and run 'fastblock osd move ID --class NAME' afterwards")
        { Reason = ErrorCode.UpgradeNeeded };
    }

    private static void Require(Errno written, string path)
    {
        if (written is not Errno.None)
        {
            throw OperatorException.FromErrno(written, $"osd mkfs: {path} cannot be written");
        }
    }

    /// <returns>False if a file of this size exists: an interrupted mkfs may have made it.</returns>
    private static bool MakeFile(string path, long bytes)
    {
        if (File.Exists(path) && new FileInfo(path).Length == bytes / Units.BlockBytes * Units.BlockBytes)
        {
            return false;
        }
        if (Path.Exists(path)) { throw Exists(path); }
        if (DeviceFolder.Holds(path))
        {
            throw new OperatorException(ExitCode.NotFound,
                $"osd mkfs: there is no device {path}; a file there would be in memory, and gone with the next start");
        }
        DeviceFile.Create(path, bytes, "osd mkfs");
        return true;
    }

    private static OperatorException Exists(string path) =>
        new(ExitCode.Exists, $"osd mkfs: {path} exists; leave out --size to use it as it is");

    /// <returns>The cluster's uuid.</returns>
    private static async ReactorTask<Guid> RefuseTooSmallAsync(ClusterSession session, long sizeBytes, int shards,
        string path)
    {
        ClusterMap map = await session.LayoutAsync();
        FormatOptions planned = new()
        {
            Cluster = map.Cluster!.Uuid,
            Kind = NodeKind.Osd,
            NodeId = 0,
            Device = Guid.NewGuid(),
            Shards = shards > 0 ? shards : map.Cluster.Shards,
        };
        LabelStatus status = DeviceGeometry.TryPlan(sizeBytes, planned, out _, out string text);
        if (status != LabelStatus.Ok)
        {
            throw new OperatorException(DeviceFile.CodeOf(status), $"osd mkfs: {path}: {text}");
        }
        return planned.Cluster;
    }

    /// <returns>True if the device holds something that may be overwritten.</returns>
    private static async ReactorTask<bool> IsFormattedAsync(Reactor reactor, IBlockDevice device,
        string path, bool force)
    {
        LabelResult present = await LabelledDevice.OpenAsync(reactor, device, new DeviceExpectation());
        if (present.Status == LabelStatus.NotFormatted) { return false; }
        return force ? true : throw DeviceFile.Labelled(present, path, "osd mkfs");
    }

    private static void Print(bool json, string path, FormatOptions options) =>
        CommandOutput.Print(json, writer =>
    {
        writer.WriteStartObject();
        writer.WriteNumber("id", options.NodeId);
        writer.WriteString("device", options.Device);
        writer.WriteString("cluster", options.Cluster);
        writer.WriteNumber("shards", options.Shards);
        writer.WriteEndObject();
    }, output =>
        output.WriteLine($"osd.{options.NodeId} of cluster {options.Cluster} on {path}, {options.Shards} shards"));
}
