using System;
using System.Collections.Generic;
using System.CommandLine;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Nvmf.Local.Kernel;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Management;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Nvmf.Local;

/// <summary><c>fastblock map</c>, <c>map ls</c> and <c>unmap</c>: calls of the map service.</summary>
internal static class MapCommand
{
    public static Command Create()
    {
        Option<string?> socket = SocketOption();
        Argument<string?> image = new("POOL/IMAGE")
        {
            Description = "The image. POOL/IMAGE@SNAP maps a snapshot, for reading only.",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Option<bool> readOnly = Flag("--read-only", "The device takes no writes.");
        Option<bool> incoming = Flag("--incoming", "Map an image that another host writes to. The first write here "
            + "takes the image, and ends the other host's device. Implies --guest.");
        Option<bool> shared = Flag("--shared", "Be one of several writing hosts. The image needs --writers.");
        Option<bool> atBoot = Flag("--at-boot", "Map the image at every boot, until 'fastblock unmap'.");
        Option<bool> guest = Flag("--guest", "Mark a virtual machine's disk, which LVM and RAID here leave alone.");
        ManualCommand map = new("map", "Give this machine a block device for an image, and print its path.",
            "fastblock map vol/demo", "fastblock map vol/demo --at-boot", "fastblock map vol/demo@monday")
        {
            image, readOnly, incoming, shared, atBoot, guest, CommonOptions.ImageKey, socket,
            List(socket), MapUnitCommands.Serve(socket), MapUnitCommands.Boot(socket), MapUnitCommands.Shutdown(socket),
        };
        return map.Does(parsed =>
        {
            DeviceMapRequest request = new(parsed.GetValue(image) ?? throw new OperatorException(ExitCode.Usage,
                "'fastblock map' needs POOL/IMAGE; 'fastblock map ls' lists the devices"))
            {
                ReadOnly = parsed.GetValue(readOnly),
                Incoming = parsed.GetValue(incoming),
                Shared = parsed.GetValue(shared),
                AtBoot = parsed.GetValue(atBoot),
                Guest = parsed.GetValue(guest),
            };
            DeviceMapRow row = ClientOf(parsed, socket).Add(Complete(parsed, request, Mapper.Check(request)));
            CommandOutput.Print(parsed.GetValue(CommonOptions.Json), row.WriteTo, output => output.WriteLine(row.Link));
            return ExitCode.Ok;
        });
    }

    public static Command CreateUnmap()
    {
        Option<string?> socket = SocketOption();
        Argument<string> image = new("POOL/IMAGE") { Description = "The image, or POOL/IMAGE@SNAP." };
        Option<bool> force = Flag("--force", "Also if the device is in use, or the cluster does not answer. Unwritten "
            + "data is lost.");
        ManualCommand unmap = new("unmap", "Remove the block device of an image from this machine.",
            "fastblock unmap vol/demo")
        {
            image, force, socket,
        };
        return unmap.Does(parsed =>
        {
            string name = ImageSpec.ParseImageOrSnapshot(parsed.GetRequiredValue(image)).ToString();
            ClientOf(parsed, socket).Remove(name, parsed.GetValue(force), ClusterOf(parsed));
            CommandOutput.PrintObject(parsed.GetValue(CommonOptions.Json), json => json.WriteString("image", name),
                $"{name} has no device on this host now");
            return ExitCode.Ok;
        });
    }

    /// <inheritdoc cref="KernelCall.TryServe"/>
    public static bool TryRunAsChild(string[] args) => KernelCall.TryServe(args);

    public static DeviceMapClient ClientOf(ParseResult parsed, Option<string?> socket) =>
        new(DeviceMapClient.SocketOf(parsed.GetValue(socket)), CommonOptions.TimeoutOf(parsed));

    public static ExitCode Print(ParseResult parsed, List<DeviceMapRow> rows)
    {
        CommandOutput.Print(parsed.GetValue(CommonOptions.Json), json =>
        {
            json.WriteStartObject();
            json.WriteStartArray("devices");
            rows.ForEach(row => row.WriteTo(json));
            json.WriteEndArray();
            json.WriteEndObject();
        }, output =>
        {
            TextTable table = new("IMAGE", "DEVICE", "SIZE", "OPTIONS", "STATE");
            foreach (DeviceMapRow row in rows)
            {
                table.Add(row.Image, row.Device.Length > 0 ? row.Device : "-", SizeText.Format(row.SizeBytes),
                    row.Mode + (row.Guest ? ",guest" : "") + (row.AtBoot ? ",at-boot" : ""),
                    row.Reason.Length > 0 ? $"{row.State}: {row.Reason}" : row.State);
            }
            table.WriteTo(output);
        });
        return ExitCode.Ok;
    }

    /// <summary>Throws if devices wait and none works, which points to the service rather than to an image.</summary>
    public static void RequireServed(List<DeviceMapRow> rows)
    {
        if (!rows.Exists(row => row.State == DeviceMapRow.Live)
            && rows.Find(row => row.State == DeviceMapRow.Connecting) is { } first)
        {
            throw new OperatorException(ExitCode.WrongState, $"no device is live; {first.Image}: {first.Reason}");
        }
    }

    private static ManualCommand List(Option<string?> socket)
    {
        Option<bool> check = Flag("--check", "Exit with 5 if devices are connecting, and none is live.");
        ManualCommand list = new("ls", "List the mapped images of this machine.", "fastblock map ls") { check, socket };
        return list.Does(parsed =>
        {
            List<DeviceMapRow> rows = ClientOf(parsed, socket).List();
            if (parsed.GetValue(check)) { RequireServed(rows); }
            return Print(parsed, rows);
        });
    }

    private static Option<bool> Flag(string name, string description) => new(name) { Description = description };

    private static Option<string?> SocketOption() => new("--socket")
    {
        Description = "Socket of the map service. Default: $FASTBLOCK_MAP_SOCKET, else /run/fastblock-map/map.sock.",
        HelpName = "PATH",
    };

    private static bool NamesCluster(ParseResult parsed) =>
        Array.Exists([CommonOptions.Config, CommonOptions.Mon, CommonOptions.Key],
            option => parsed.GetValue(option) is not null)
        || !string.IsNullOrWhiteSpace(Environment.GetEnvironmentVariable(KeyPlaces.Variable))
        || CommonOptions.FileOf(parsed) is not (null or "/etc/fastblock/fastblock.toml");

    /// <summary>Returns the cluster that an unmap names; null = none, or unknown. It need not answer.</summary>
    private static string? ClusterOf(ParseResult parsed)
    {
        if (!NamesCluster(parsed)) { return null; }
        FastblockConfig config = CommonOptions.ConfigOf(parsed);
        FoundKey? key = config.Cluster.KeyPlaces?.Keys is [{ } first, ..] ? first : null;
        Guid? cluster = key?.File.Cluster;
        if (key is not { IsNamed: true })
        {
            config = config with { Cluster = config.Cluster with { StartsWithoutDns = true } };
            _ = ClusterSession.Run(config, json: false, TimeSpan.FromSeconds(2), async session =>
            {
                _ = await session.Mon.CatchUpAsync(session.LeftNanos);
                cluster = session.Mon.Map.Cluster?.Uuid ?? cluster;
                return ExitCode.Ok;
            });
        }
        return cluster?.ToString();
    }

    /// <summary>Adds the cluster and the image's key, if the command line names either. Only then the command asks the
    /// monitors itself.</summary>
    private static DeviceMapRequest Complete(ParseResult parsed, DeviceMapRequest request, ImageSpec spec)
    {
        if (!NamesCluster(parsed) && parsed.GetValue(CommonOptions.ImageKey) is null) { return request; }
        _ = ClusterSession.Run(parsed, async session =>
        {
            ClusterMap map = await session.MapOfAsync(spec);
            request = request with { Cluster = map.Cluster?.Uuid.ToString() };
            if (session.Config.Client.IsImageKeyGiven && map.TryGetImage(spec.Pool, spec.Image, out ImageInfo? image))
            {
                request = request with { ImageKey = await UnlockAsync(session, image, spec.Live.ToString()) };
            }
            return ExitCode.Ok;
        });
        return request;
    }

    /// <summary>Returns the data key as text. The service could neither ask at this terminal, nor run this user's
    /// program.</summary>
    private static async ReactorTask<string?> UnlockAsync(ClusterSession session, ImageInfo image, string name)
    {
        string doing = $"cannot map {name}";
        if (image.Encryption is not { } how)
        {
            return session.ImageKeys.WhyNotPlain(name) is not { } wrong ? null
                : throw new OperatorException(ExitCode.Permission, $"{doing}: {wrong}");
        }
        ControlReply reply = await session.AskAsync(new() { ImageKeys = new() { Image = image.Id.Value } }, doing);
        OpenedSlot slot = session.ImageKeys.Unlock(name, how.Check, reply.ImageKeysResult?.Keys ?? new(), out _);
        return ImageSecret.TextOf(slot.Key ?? throw HostCalls.NoKey($"{doing}: {slot.WhyNot}"), name);
    }
}
