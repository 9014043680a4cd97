using System.Collections.Generic;
using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Encryption;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Cli.Images;

/// <summary><c>fastblock image key ...</c>, and the making of encrypted images.</summary>
internal static class ImageKeySubcommands
{
    private static readonly Option<string> NewKey = new("--new-key")
    {
        Description = "What opens the image from now on: a file (made if there is none), - for a passphrase, or a "
            + "program.",
        HelpName = "FILE|-|PROGRAM",
        Required = true,
    };

    private static readonly Option<string?> Note = new("--note")
    {
        Description = "Whose key it is, for 'image key ls'; by default the name of the file.",
        HelpName = "TEXT",
    };

    public static Command Create()
    {
        ManualCommand key = new("key", "Manage the keys of encrypted images.");
        key.Subcommands.Add(ImageCommand.OnImage(new ManualCommand("ls", "List the keys of an image.",
            "fastblock image key ls vol/secret"), ListAsync));
        key.Subcommands.Add(CreateChange("add", "Add a key. An image has up to 8, and each opens it.",
            isRotation: false, "fastblock image key add vol/secret --image-key secret.key --new-key -"));
        key.Subcommands.Add(CreateChange("rotate", "Put a new key in the place of the one that is given.",
            isRotation: true, "fastblock image key rotate vol/secret --image-key secret.key --new-key secret2.key"));
        key.Subcommands.Add(CreateRemove());
        key.Subcommands.Add(CreateExport());
        return key;
    }

    /// <summary>Makes an encrypted image, whose data key nobody but this process sees.</summary>
    public static async ReactorTask<ExitCode> CreateImageAsync(ClusterSession session, ImageSpec image,
        ImageCreateRequest create)
    {
        long bytes = create.SizeBytes;
        SecretPlace place = new(session.Config.Client.ImageKeys);
        NewImageKey? first = await NeedsKeyAsync(session, create)
            ? (await AddFirstKeyAsync(session, image, create, place)).First : null;
        ControlReply reply = await session.Images.CreateAsync(create);
        NewImageKey.Require(reply, $"image '{image}' was not made",
            $"it is unknown whether image '{image}' was made: keep its key, and see 'fastblock image ls'",
            first?.LeftText ?? "");
        bool existed = reply.ImageCreateResult.Existed;
        if (existed) { await RequireOpensAsync(session, image, place); }
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteString("image", image.ToString());
            json.WriteNumber("id", reply.ImageCreateResult.Id);
            json.WriteNumber("size_bytes", bytes);
            json.WriteBoolean("encrypted", true);
            json.WriteString("key_file", first?.MadeFile);
            json.WriteString("kind", first is null ? null : NameOf(first.Kind));
            if (create.IfMissing) { json.WriteBoolean("existed", existed); }
            json.WriteEndObject();
        }, output => output.WriteLine(existed || first is null
            ? $"image '{image}' exists already, {SizeText.Format(bytes)}, encrypted"
            : $"image '{image}' made, {SizeText.Format(bytes)}, encrypted; its key is "
            + $"{first.Text}; without that nobody can read it{(first.MadeFile is null ? "" : ": keep a copy")}"));
        return ExitCode.Ok;
    }

    /// <summary>Marks a request as encrypted. One that finds its image must make no key: a program that stores keys by
    /// the image's name would replace the real one. Without a key the monitors only compare.</summary>
    internal static async ReactorTask<bool> NeedsKeyAsync(ClusterSession session, ImageCreateRequest create)
    {
        create.Cipher = ImageCipherInfo.AesXts;
        return !create.IfMissing
            || !(await session.MapOfAsync(new(create.Pool, create.Name))).TryGetImage(create.Pool, create.Name, out _);
    }

    /// <summary>Throws unless the secret opens an image that --if-missing has found.</summary>
    internal static async ReactorTask RequireOpensAsync(ClusterSession session, ImageSpec spec, SecretPlace place)
    {
        session.RenewTimeout();
        ImageInfo image = (await ImageShowCommands.FindAsync(session, spec)).Image;
        _ = await UnlockAsync(session, spec, image, place, "; the image exists already");
    }

    /// <summary>Makes the data key of a new image, and puts it into the request, wrapped with --image-key.</summary>
    /// <param name="place">That of --image-key, for a command that reads it more than once.</param>
    /// <param name="parentKey">The data key of a clone's encrypted parent.</param>
    /// <param name="sharesParentKey">True if the secret opens that parent, or the operator lets it.</param>
    internal static async ReactorTask<(DataKey Key, NewImageKey First)> AddFirstKeyAsync(ClusterSession session,
        ImageSpec image, ImageCreateRequest create, SecretPlace? place = null, DataKey? parentKey = null,
        bool sharesParentKey = false)
    {
        place ??= new(session.Config.Client.ImageKeys);
        if (place.IsNowhere)
        {
            throw new OperatorException(ExitCode.Usage, "--encrypt needs --image-key FILE (made if there is none), - "
                + "for a passphrase, or a program");
        }
        RequireOpenSsl();
        await RequireMakeableAsync(session, image, $"image '{image}' was not made");
        NewImageKey first = KeyAt(session, place, image, note: null);
        if (parentKey is not null && !sharesParentKey)
        {
            await ParentKeyRule.RequireAsync(session, image, first, new ImageId(create.Parent.Image),
                "make a copy with 'fastblock image cp --encrypt' and rotate its key");
        }
        DataKey key = await BlockingWork.RunAsync(session.Reactor,
            () => ImageAdmin.AddKey(create, parentKey, first.WrapFirst));
        return (key, first);
    }

    /// <summary>Returns the data key of an encrypted image.</summary>
    /// <param name="advice">Ends the message if the secret does not open it.</param>
    internal static async ReactorTask<DataKey> UnlockAsync(ClusterSession session, ImageSpec spec, ImageInfo image,
        SecretPlace place, string advice)
    {
        (_, ImageKeyRecord record) = await SlotsAsync(session, spec);
        ImageKeyring keys = new(place, isGiven: true, session.Reactor.Clock, session.ImageOptions.Log!);
        OpenedSlot opened = await BlockingWork.RunAsync(session.Reactor,
            () => keys.Unlock(spec.ToString(), image.Encryption!.Check, record, out _));
        return opened.Key
            ?? throw new OperatorException(ExitCode.Permission, $"image '{spec}': {opened.WhyNot}{advice}")
            { Reason = ErrorCode.NoImageKey };
    }

    /// <summary>Finds the usual refusals before a key is made. A program that stores keys by the image's name would
    /// replace that of an image that exists.</summary>
    private static async ReactorTask RequireMakeableAsync(ClusterSession session, ImageSpec image, string refused)
    {
        // A request without a slot makes nothing. It is called invalid only if this key may make the image.
        ControlReply trial = await session.Calls.TryAsync(new ControlRequest
        {
            ImageCreateEncrypted = new ImageCreateRequest { Pool = image.Pool, Name = image.Image },
        });
        if (trial.Status is not ControlStatus.StatusInvalid) { ClusterSession.Require(trial, refused); }
        ClusterMap map = await session.MapOfAsync(image);
        if (map.TryGetImage(ImageShowCommands.FindPool(session, map, image.Pool).Id, image.Image, out _))
        {
            throw new OperatorException(ExitCode.Exists, $"{refused}: there is an image {image} already");
        }
    }

    private static ManualCommand CreateChange(string name, string text, bool isRotation, string example)
    {
        Argument<string> spec = ImageCommand.SpecArgument();
        ManualCommand change = new(name, text, example);
        change.Arguments.Add(spec);
        foreach (Option option in (Option[])[CommonOptions.ImageKey, NewKey, Note, ParentKeyRule.Share])
        {
            change.Options.Add(option);
        }
        return change.Does(parsed =>
        {
            ImageSpec image = ImageSpec.Parse(parsed.GetRequiredValue(spec));
            SecretPlace next = new(parsed.GetRequiredValue(NewKey));
            if (next.IsNowhere) { throw new OperatorException(ExitCode.Usage, "--new-key is empty"); }
            return ClusterSession.Run(parsed, session => ChangeAsync(session, image, next, parsed, isRotation));
        });
    }

    private static ManualCommand CreateRemove()
    {
        Argument<string> spec = ImageCommand.SpecArgument();
        Argument<uint> number = new("KEY") { Description = "Its number, as 'image key ls' shows it." };
        ManualCommand remove = new("rm",
            "Remove a key. The last one stays. With --image-key, only if that key still opens the image afterwards.",
            "fastblock image key rm vol/secret 2", "fastblock image key rm vol/secret 2 --image-key secret.key");
        remove.Arguments.Add(spec);
        remove.Arguments.Add(number);
        remove.Options.Add(CommonOptions.ImageKey);
        return remove.Does(parsed =>
        {
            ImageSpec image = ImageSpec.Parse(parsed.GetRequiredValue(spec));
            return ClusterSession.Run(parsed, session => RemoveAsync(session, image, parsed.GetValue(number)));
        });
    }

    private static ManualCommand CreateExport()
    {
        Argument<string> spec = ImageCommand.SpecArgument();
        Argument<string> file = new("FILE") { Description = "New file, readable for its owner only." };
        ManualCommand export = new("export",
            "Write the data key itself to a file, for the safe. It opens the image for ever, whatever keys it has.",
            "fastblock image key export vol/secret /media/safe/secret.key --image-key secret.key");
        export.Arguments.Add(spec);
        export.Arguments.Add(file);
        export.Options.Add(CommonOptions.ImageKey);
        return export.Does(parsed =>
        {
            ImageSpec image = ImageSpec.Parse(parsed.GetRequiredValue(spec));
            return ClusterSession.Run(parsed,
                session => ExportAsync(session, image, parsed.GetRequiredValue(file)));
        });
    }

    private static async ReactorTask<ExitCode> ListAsync(ClusterSession session, ImageSpec spec)
    {
        (_, ImageKeyRecord record) = await SlotsAsync(session, spec);
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartArray();
            foreach (ImageKeySlot slot in record.Slots) { WriteJson(json, slot); }
            json.WriteEndArray();
        }, output =>
        {
            TextTable table = new(">KEY", "KIND", "MADE", "NOTE");
            foreach (ImageKeySlot slot in record.Slots)
            {
                table.Add(slot.Number.ToString(CultureInfo.InvariantCulture), NameOf(slot.Kind),
                    ImageShowCommands.Time(slot.CreatedMs), slot.Note);
            }
            table.WriteTo(output);
        });
        return ExitCode.Ok;
    }

    private static async ReactorTask<ExitCode> ChangeAsync(ClusterSession session, ImageSpec spec, SecretPlace next,
        ParseResult parsed, bool isRotation)
    {
        (ImageInfo image, ImageKeyRecord record) = await SlotsAsync(session, spec, "--manage");
        NewImageKey key = KeyAt(session, next, spec, parsed.GetValue(Note));
        // A flat clone keeps its parent's key as long as one of its snapshots inherits.
        if (image.Ancestors is [{ WrappedKey.IsEmpty: false } parent, ..] && !parsed.GetValue(ParentKeyRule.Share))
        {
            await ParentKeyRule.RequireAsync(session, spec, key, new ImageId(parent.Image),
                "make a copy with 'fastblock image cp --encrypt', or flatten the clone and remove its older snapshots");
        }
        (ImageKeyChangeRequest? request, uint number) = await BlockingWork.RunAsync(session.Reactor,
            () => key.Plan(session.ImageKeys, record, image.Encryption!.Check, isRotation));
        string done = isRotation ? $"the old key does not open image '{spec}', and the new one is key {number} already"
            : $"image '{spec}' has this key already, as key {number}";
        if (request is not null)
        {
            request.Image = image.Id.Value;
            ControlReply reply = await session.Calls.TryAsync(new ControlRequest { ImageKeyChange = request });
            key.RequireTaken(reply, $"the keys of image '{spec}' were not changed", "it is unknown whether the keys "
                + $"of image '{spec}' were changed: keep both keys, and give the command again");
            number = reply.ImageKeysResult.Added;
            done = isRotation ? $"image '{spec}': key {number} replaces key {string.Join(" and key ", request.Remove)}"
                : $"image '{spec}' has a new key {number}";
        }
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteString("image", spec.ToString());
            json.WriteNumber("added", number);
            if (isRotation) { json.WriteNumber("removed", request?.Remove[0] ?? 0); }
            json.WriteString("key_file", key.MadeFile);
            json.WriteString("kind", NameOf(key.Kind));
            json.WriteEndObject();
        }, output => output.WriteLine($"{done}: {key.Text}"));
        if (!isRotation) { return ExitCode.Ok; }
        await SavedKeys.TellOfOldKeyAsync(session, spec);
        await ParentKeyRule.TellOfClonesAsync(session, spec, image);
        key.RequireOldKeyEnded();
        return ExitCode.Ok;
    }

    private static async ReactorTask<ExitCode> RemoveAsync(ClusterSession session, ImageSpec spec, uint number)
    {
        (ImageInfo image, ImageKeyRecord record) = await SlotsAsync(session, spec, "--manage");
        bool isProved = session.Config.Client.IsImageKeyGiven;
        if (RestOf(record, number, spec, isProved) is { } rest && isProved)
        {
            _ = await OpenAsync(session, spec, image, rest, $" without key {number}");
        }
        ImageKeyChangeRequest request = new() { Image = image.Id.Value };
        request.Remove.Add(number);
        NewImageKey.Require(
            await session.Calls.TryAsync(new ControlRequest { ImageKeyChange = request }),
            $"key {number} of image '{spec}' was not removed",
            $"it is unknown whether key {number} was removed: see 'fastblock image key ls {spec}'");
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteString("image", spec.ToString());
            json.WriteNumber("removed", number);
            json.WriteEndObject();
        }, output => output.WriteLine($"key {number} of image '{spec}' removed: {EffectOfRemoval(record, number)}"));
        await SavedKeys.TellOfOldKeyAsync(session, spec);
        await ParentKeyRule.TellOfClonesAsync(session, spec, image);
        return ExitCode.Ok;
    }

    /// <summary>Says what a removed key still does. Version 0.2.0 gave a key that was added twice two slots.</summary>
    internal static string EffectOfRemoval(ImageKeyRecord record, uint number)
    {
        List<ImageKeySlot> slots = [.. record.Slots];
        ImageKeySlot? gone = slots.Find(slot => slot.Number == number);
        List<uint> alike = slots.FindAll(slot => slot != gone && slot.Kind == gone?.Kind)
            .ConvertAll(slot => slot.Number);
        return alike.Count > 0
            ? $"it still opens the image if key {string.Join(" or key ", alike)} is the same key; a server that has "
                + "the image open goes on"
            : "it opens the image no more, but a server that has the image open goes on";
    }

    /// <summary>Returns the slots that stay when one is removed. Throws if they are known to hold no key.</summary>
    /// <param name="isProved">True if the caller opens the image with them.</param>
    /// <returns>Null if the monitors refuse anyway: there is no such slot, or no other.</returns>
    internal static ImageKeyRecord? RestOf(ImageKeyRecord record, uint number, ImageSpec spec, bool isProved)
    {
        ImageKeyRecord rest = new();
        bool losesKey = false, keepsKey = false;
        foreach (ImageKeySlot slot in record.Slots)
        {
            if (slot.Number == number) { losesKey = !KeySlots.IsVoid(slot); }
            else
            {
                rest.Slots.Add(slot);
                keepsKey |= !KeySlots.IsVoid(slot);
            }
        }
        if (rest.Slots.Count == 0 || rest.Slots.Count == record.Slots.Count) { return null; }
        return isProved || keepsKey || !losesKey ? rest : throw new OperatorException(ExitCode.WrongState,
            $"key {number} is the last one that opens image '{spec}', since the program of the others printed 'null': "
                + "add another key first");
    }

    private static async ReactorTask<ExitCode> ExportAsync(ClusterSession session, ImageSpec spec, string file)
    {
        (ImageInfo image, ImageKeyRecord record) = await SlotsAsync(session, spec);
        OpenedSlot opened = await OpenAsync(session, spec, image, record);
        SecretPlace.WriteSecret(file, ImageSecret.TextOf(opened.Key!, spec.ToString()));
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteString("image", spec.ToString());
            json.WriteString("key_file", file);
            json.WriteEndObject();
        }, output => output.WriteLine($"{file} opens image '{spec}' for ever: put it into a safe"));
        return ExitCode.Ok;
    }

    private static async ReactorTask<(ImageInfo Image, ImageKeyRecord Slots)> SlotsAsync(ClusterSession session,
        ImageSpec spec, string right = "--read")
    {
        (_, ImageInfo image) = await ImageShowCommands.FindAsync(session, spec, right);
        if (image.Encryption is null)
        {
            throw new OperatorException(ExitCode.WrongState, $"image '{spec}' is not encrypted");
        }
        ControlReply reply = await session.AskAsync(
            new ControlRequest { ImageKeys = new ImageKeysRequest { Image = image.Id.Value } }, $"image '{spec}'");
        return (image, reply.ImageKeysResult.Keys);
    }

    private static async ReactorTask<OpenedSlot> OpenAsync(ClusterSession session, ImageSpec spec, ImageInfo image,
        ImageKeyRecord record, string when = "")
    {
        OpenedSlot opened = await BlockingWork.RunAsync(session.Reactor,
            () => session.ImageKeys.Unlock(spec.ToString(), image.Encryption!.Check, record, out _));
        return opened.Key is not null ? opened
            : throw new OperatorException(ExitCode.Permission, $"image '{spec}'{when}: {opened.WhyNot}")
            { Reason = ErrorCode.NoImageKey };
    }

    private static NewImageKey KeyAt(ClusterSession session, SecretPlace place, ImageSpec image, string? note) =>
        new(place, image.ToString(), note, () => KeySlots.RoundsOfOneSecond(session.Reactor.Clock));

    internal static void RequireOpenSsl()
    {
        if (OpenSslLibrary.WhyMissing is { } missing)
        {
            throw new OperatorException(ExitCode.Failed, $"encryption needs OpenSSL: {missing}");
        }
    }

    private static void WriteJson(Utf8JsonWriter json, ImageKeySlot slot)
    {
        json.WriteStartObject();
        json.WriteNumber("key", slot.Number);
        json.WriteString("kind", NameOf(slot.Kind));
        json.WriteNumber("created_ms", slot.CreatedMs);
        json.WriteString("note", slot.Note);
        json.WriteEndObject();
    }

    private static string NameOf(ImageKeyKind kind) => kind switch
    {
        ImageKeyKind.ImageKeyPassphrase => "passphrase",
        ImageKeyKind.ImageKeyFile => "file",
        ImageKeyKind.ImageKeyProgram => "program",
        _ => "unknown",
    };
}
