using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Text.Json;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Management;

namespace Fastblock.Roles.Vhost.Management;

/// <summary><c>fastblock vhost disk ...</c>: manages the disks of a running `fastblock vhost`. A disk is a volume and
/// a socket of the same name.</summary>
internal static class VhostDiskCommands
{
    private const int GuestLooks = 20, GuestLookMillis = 50;

    public static Command Create()
    {
        ManualCommand disk = new("disk", "Make, list, resize and remove the disks of a running 'fastblock vhost'.");
        disk.Subcommands.Add(CreateCreate());
        disk.Subcommands.Add(CreateList());
        disk.Subcommands.Add(CreateResize());
        disk.Subcommands.Add(CreateRemove());
        return disk;
    }

    private static Argument<string> NameArgument() =>
        new("NAME") { Description = "Name of the disk, and of its socket in the folder." };

    private static ManualCommand CreateCreate()
    {
        Argument<string> name = NameArgument();
        Argument<string> image = new("POOL/IMAGE") { Description = "What is on it; a snapshot (@SNAP) is read-only." };
        Option<bool> readOnly = new("--read-only")
        {
            Description = "The guest cannot write to it; needs no ownership of the image.",
        };
        Option<bool> incoming = new("--incoming")
        {
            Description = "The guest is about to be moved here: the image stays with the host that has it until the "
                + "guest has stopped there.",
        };
        ManualCommand create = new("create",
            "Make a disk of an image. The virtual machine finds it at the socket that is printed.",
            "fastblock vhost disk create vm1 vol/vm1", "fastblock vhost disk create vm1 vol/vm1 --incoming");
        create.Arguments.Add(name);
        create.Arguments.Add(image);
        create.Options.Add(readOnly);
        create.Options.Add(incoming);
        return Does(create, (parsed, client) =>
        {
            string disk = parsed.GetRequiredValue(name);
            ImageSpec spec = ImageSpec.ParseImageOrSnapshot(parsed.GetRequiredValue(image));
            client.Call("bdev_fastblock_create", json =>
            {
                json.WriteString("name", disk);
                json.WriteString("pool_name", spec.Pool);
                json.WriteString("image_name", spec.NameInPool);
                json.WriteBoolean("readonly", parsed.GetValue(readOnly));
                json.WriteBoolean("incoming", parsed.GetValue(incoming));
            }).Dispose();
            try
            {
                client.Call("vhost_create_blk_controller", json =>
                {
                    json.WriteString("ctrlr", disk);
                    json.WriteString("dev_name", disk);
                }).Dispose();
            }
            catch (OperatorException)
            {
                // all or nothing
                client.Call("bdev_fastblock_delete", json => json.WriteString("name", disk)).Dispose();
                throw;
            }
            using JsonDocument made = client.Call("vhost_get_controllers", json => json.WriteString("name", disk));
            string socket = made.RootElement.GetProperty("result")[0].GetProperty("socket").GetString()!;
            Print(parsed, json =>
            {
                json.WriteString("disk", disk);
                json.WriteString("image", spec.ToString());
                json.WriteString("socket", socket);
            }, $"disk '{disk}' of image '{spec}' is at {socket}");
        });
    }

    private static ManualCommand CreateList() =>
        Does(new ManualCommand("ls", "List the disks.", "fastblock vhost disk ls"), (parsed, client) =>
    {
        using JsonDocument controllers = client.Call("vhost_get_controllers", _ => { });
        using JsonDocument volumes = client.Call("bdev_get_bdevs", _ => { });
        List<DiskRow> rows = [];
        foreach (JsonElement volume in volumes.RootElement.GetProperty("result").EnumerateArray())
        {
            rows.Add(DiskRow.Of(volume, controllers.RootElement.GetProperty("result")));
        }
        CommandOutput.Print(parsed.GetValue(CommonOptions.Json), json =>
        {
            json.WriteStartArray();
            foreach (DiskRow row in rows) { row.Write(json); }
            json.WriteEndArray();
        }, text =>
        {
            TextTable table = new("DISK", "IMAGE", "SIZE", "GUEST", "SOCKET", "PROBLEM");
            foreach (DiskRow row in rows)
            {
                table.Add(row.Disk, row.Image, SizeText.Format(row.SizeBytes),
                    row.IsIncoming ? "elsewhere" : row.IsConnected ? "connected" : "-", row.Socket, row.Problem);
            }
            table.WriteTo(text);
        });
    });

    private static ManualCommand CreateResize()
    {
        Argument<string> name = NameArgument();
        Option<string> size = new("--size", "-s")
        {
            Description = "New size of the image with M, G or T; whole MiB.",
            HelpName = "SIZE",
            Required = true,
        };
        ManualCommand resize = new("resize", "Let a disk and its image grow. A running guest sees it at once.",
            "fastblock vhost disk resize vm1 --size 40G");
        resize.Arguments.Add(name);
        resize.Options.Add(size);
        return Does(resize, (parsed, client) =>
        {
            string disk = parsed.GetRequiredValue(name);
            long bytes = SizeText.ParseVolume(parsed.GetRequiredValue(size), "--size");
            if (bytes % Units.MiB != 0)
            {
                throw new OperatorException(ExitCode.Usage, $"--size {parsed.GetValue(size)}: must be whole MiB");
            }
            client.Call("bdev_fastblock_resize", json =>
            {
                json.WriteString("name", disk);
                json.WriteNumber("new_size", bytes / Units.MiB);
            }).Dispose();
            Print(parsed, json =>
            {
                json.WriteString("resized", disk);
                json.WriteNumber("size_bytes", bytes);
            }, $"disk '{disk}' has {SizeText.Format(bytes)} now");
        });
    }

    private static ManualCommand CreateRemove()
    {
        Argument<string> name = NameArgument();
        Option<bool> force = new("--force")
        {
            Description = "Take the disk even from a connected guest, and do not ask at a terminal.",
        };
        ManualCommand remove = new("rm", "Take a disk away from its guest. The image stays.",
            "fastblock vhost disk rm vm1", "fastblock vhost disk rm vm1 --force");
        remove.Arguments.Add(name);
        remove.Options.Add(force);
        return Does(remove, (parsed, client) =>
        {
            string disk = parsed.GetRequiredValue(name), volume = disk;
            try
            {
                using JsonDocument found = client.Call("vhost_get_controllers", json => json.WriteString("name", disk));
                JsonElement controller = found.RootElement.GetProperty("result")[0];
                // A volume that another program created may have another name than the disk.
                volume = controller.GetProperty("backend_specific").GetProperty("block").GetProperty("bdev")
                    .GetString()!;
                bool isForced = parsed.GetValue(force);
                if (!isForced && StayingGuest(client, disk) is { } guest)
                {
                    RequireConsent(disk, guest);
                    isForced = true;
                }
                // Without 'force', the server refuses if a guest has connected since.
                client.Call("vhost_delete_controller", json =>
                {
                    json.WriteString("ctrlr", disk);
                    json.WriteBoolean("force", isForced);
                }).Dispose();
            }
            catch (OperatorException none) when (none.Code == ExitCode.NotFound)
            {
                // An earlier attempt was cut off between the two steps.
            }
            client.Call("bdev_fastblock_delete", json => json.WriteString("name", volume)).Dispose();
            Print(parsed, json => json.WriteString("removed", disk),
                $"disk '{disk}' was removed; its image is still there");
        });
    }

    /// <summary>Returns the guest of a disk, or null. One that has just ended gets a moment to be noticed.</summary>
    private static string? StayingGuest(RpcClient client, string disk)
    {
        for (int look = 1; ; look++)
        {
            using JsonDocument found = client.Call("vhost_get_controllers", json => json.WriteString("name", disk));
            JsonElement guests = found.RootElement.GetProperty("result")[0].GetProperty("sessions");
            if (guests.GetArrayLength() == 0) { return null; }
            if (look == GuestLooks) { return guests[0].GetProperty("guest").GetString(); }
            Thread.Sleep(GuestLookMillis);
        }
    }

    /// <summary>Throws unless a user at a terminal agrees that the guest loses its disk.</summary>
    private static void RequireConsent(string disk, string guest)
    {
        if (Console.IsInputRedirected || Console.IsErrorRedirected)
        {
            throw new OperatorException(ExitCode.WrongState,
                $"disk '{disk}' is in use by {guest}: stop that guest, or give --force")
            { Reason = ErrorCode.InUse };
        }
        Console.Error.Write($"disk '{disk}' is in use by {guest}, which loses it. Remove it? [y/N] ");
        if (Console.ReadLine()?.Trim().ToUpperInvariant() is "Y" or "YES") { return; }
        throw new OperatorException(ExitCode.WrongState, $"disk '{disk}' was not removed");
    }

    private static ManualCommand Does(ManualCommand command, Action<ParseResult, RpcClient> run)
    {
        return command.Does(parsed =>
        {
            using RpcClient client = new(VhostCommand.RpcSocketOf(parsed), CommonOptions.TimeoutOf(parsed));
            run(parsed, client);
            return ExitCode.Ok;
        });
    }

    private static void Print(ParseResult parsed, Action<Utf8JsonWriter> json, string text) =>
        CommandOutput.Print(parsed.GetValue(CommonOptions.Json), writer =>
    {
        writer.WriteStartObject();
        json(writer);
        writer.WriteEndObject();
    }, output => output.WriteLine(text));
}
