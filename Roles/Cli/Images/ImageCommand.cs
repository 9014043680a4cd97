using System;
using System.CommandLine;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Cli.Limits;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Images;

/// <summary><c>fastblock image ...</c>: the commands that change images; <see cref="ImageShowCommands"/> has those that
/// only show them.</summary>
internal static class ImageCommand
{
    internal static readonly Option<int?> Writers = new("--writers")
    {
        Description = $"Clients that may write at the same time, 1 to {ClusterLimits.MaxWriters}. More than one ruin "
            + "any file system that is not made for clusters.",
        HelpName = "N",
    };

    public static ManualCommand Create()
    {
        ManualCommand image = new("image", "Make, list, clone, copy, resize, rename, fence and remove images.");
        image.Subcommands.Add(CreateCreate());
        foreach (Command show in ImageShowCommands.Create()) { image.Subcommands.Add(show); }
        foreach (Command owner in ImageOwnerCommands.Create()) { image.Subcommands.Add(owner); }
        image.Subcommands.Add(AttachCommands.CreateAttach());
        image.Subcommands.Add(AttachCommands.CreateDetach());
        image.Subcommands.Add(ImageKeySubcommands.Create());
        image.Subcommands.Add(CloneCommand.Create());
        image.Subcommands.Add(ChildrenCommand.Create());
        image.Subcommands.Add(CreateSet());
        image.Subcommands.Add(CreateResize());
        image.Subcommands.Add(CreateRename());
        image.Subcommands.Add(LabelCommand.Create());
        image.Subcommands.Add(LimitCommand.OfImage());
        image.Subcommands.Add(CreateRemove());
        return image;
    }

    internal static Argument<string> SpecArgument() =>
        new("POOL/IMAGE") { Description = "The image, for example vol/demo." };

    /// <summary>Makes a command whose only argument is an image.</summary>
    internal static ManualCommand OnImage(ManualCommand command,
        Func<ClusterSession, ImageSpec, ReactorTask<ExitCode>> run)
    {
        Argument<string> spec = SpecArgument();
        command.Arguments.Add(spec);
        return command.Does(parsed =>
        {
            ImageSpec image = ImageSpec.Parse(parsed.GetRequiredValue(spec));
            return ClusterSession.Run(parsed, session => run(session, image));
        });
    }

    /// <returns>0 without --writers.</returns>
    internal static uint WritersOf(ParseResult parsed) => parsed.GetValue(Writers) is < 1 or > ClusterLimits.MaxWriters
        ? throw new OperatorException(ExitCode.Usage, $"--writers: must be 1 to {ClusterLimits.MaxWriters}")
        : (uint)(parsed.GetValue(Writers) ?? 0);

    private static Option<string> SizeOption() => new("--size", "-s")
    {
        Description = "Size with K, M, G or T; a multiple of 512 bytes.",
        HelpName = "SIZE",
        Required = true,
    };

    private static ManualCommand CreateCreate()
    {
        Argument<string> spec = SpecArgument();
        Option<string> size = SizeOption();
        Option<bool> encrypt = new("--encrypt")
        {
            Description = "Clients encrypt the image, with a key that --image-key opens.",
        };
        ManualCommand create = new("create", "Make an image. It is thin: space is taken when it is written.",
            "fastblock image create vol/demo --size 10G",
            "fastblock image create vol/secret --size 10G --encrypt --image-key secret.key")
        {
            spec, size, encrypt, CommonOptions.ImageKey, Writers, SpreadOption.Option, SectorOption.Option,
            LabelText.Option, RepeatOptions.IfMissing,
        };
        return create.Does(parsed =>
        {
            ImageSpec image = ImageSpec.Parse(parsed.GetRequiredValue(spec));
            ImageCreateRequest asked = new() { Pool = image.Pool, Name = image.Image, Writers = WritersOf(parsed) };
            asked.SizeBytes = ParseImageSize(parsed.GetRequiredValue(size));
            asked.IfMissing = parsed.GetValue(RepeatOptions.IfMissing);
            asked.Spread = SpreadOption.Of(parsed);
            int sectorBytes = SectorOption.Of(parsed) ?? Units.SectorBytes;
            asked.SectorBytes = SectorSize.ToField(sectorBytes);
            asked.Labels.Add(LabelText.Of(parsed));
            if (!parsed.GetValue(encrypt) && parsed.GetValue(CommonOptions.ImageKey) is not null)
            {
                throw new OperatorException(ExitCode.Usage, "--image-key is for images made with --encrypt");
            }
            return ClusterSession.RunWithoutPgs(parsed, async session =>
            {
                await SectorOption.CheckAsync(session, sectorBytes);
                return await (parsed.GetValue(encrypt) ? ImageKeySubcommands.CreateImageAsync(session, image, asked)
                    : CreateAsync(session, image, asked));
            });
        });
    }

    private static ManualCommand CreateSet()
    {
        Argument<string> spec = SpecArgument();
        return new ManualCommand("set", "Change the number of an image's writers. To or from 1, it must be closed.",
            "fastblock image set vol/shared --writers 4") { spec, Writers }.Does(parsed =>
        {
            (ImageSpec image, uint writers) = (ImageSpec.Parse(parsed.GetRequiredValue(spec)), WritersOf(parsed));
            return writers > 0 ? ClusterSession.Run(parsed, session => SetAsync(session, image, writers))
                : throw new OperatorException(ExitCode.Usage, "image set: give --writers N");
        });
    }

    private static async ReactorTask<ExitCode> SetAsync(ClusterSession session, ImageSpec spec, uint writers)
    {
        ImageId id = (await ImageShowCommands.FindAsync(session, spec, "--manage")).Image.Id;
        _ = await session.AskAsync(new() { ImageWriters = new() { Image = id.Value, Writers = writers } },
            $"image '{spec}' was not changed");
        CommandOutput.PrintObject(session.Json, json =>
        {
            json.WriteString("image", spec.ToString());
            json.WriteNumber("max_writers", writers);
        }, $"image '{spec}' allows {(writers == 1 ? "one writer" : $"{writers} writers")}");
        return ExitCode.Ok;
    }

    private static ManualCommand CreateResize()
    {
        Argument<string> spec = SpecArgument();
        Option<string> size = SizeOption();
        Option<bool> shrink = new("--allow-shrink")
        {
            Description = "The size may be smaller than it is; what lies beyond is lost.",
        };
        ManualCommand resize = new("resize",
            "Let an image grow, or shrink. NBD clients see the new size when they connect again.",
            "fastblock image resize vol/demo --size 20G", "fastblock image resize vol/demo --size 5G --allow-shrink");
        resize.Arguments.Add(spec);
        resize.Options.Add(size);
        resize.Options.Add(shrink);
        resize.Options.Add(RepeatOptions.Id);
        return resize.Does(parsed =>
        {
            ImageSpec image = ImageSpec.Parse(parsed.GetRequiredValue(spec));
            long bytes = ParseImageSize(parsed.GetRequiredValue(size));
            ImageResizeRequest request = new()
            {
                Pool = image.Pool,
                Name = image.Image,
                SizeBytes = bytes,
                AllowShrink = parsed.GetValue(shrink),
                Id = RepeatOptions.IdOf(parsed),
            };
            return ClusterSession.RunWithoutPgs(parsed, async session => PrintChange(session, image, "resized",
                await session.Images.ResizeAsync(request),
                json => json.WriteNumber("size_bytes", bytes), $"image '{image}' is now {SizeText.Format(bytes)}"));
        });
    }

    private static ManualCommand CreateRename()
    {
        Argument<string> spec = SpecArgument();
        Argument<string> target = new("NAME")
        {
            Description = "The new name, with or without the pool, which stays the same.",
        };
        ManualCommand rename = new("rename", "Rename an image inside its pool.",
            "fastblock image rename vol/demo vol/prod");
        rename.Aliases.Add("mv");
        rename.Arguments.Add(spec);
        rename.Arguments.Add(target);
        rename.Options.Add(RepeatOptions.Id);
        return rename.Does(parsed =>
        {
            ImageSpec image = ImageSpec.Parse(parsed.GetRequiredValue(spec));
            string text = parsed.GetRequiredValue(target);
            ImageSpec renamed = ImageSpec.Parse(text.Contains('/', StringComparison.Ordinal) ? text
                : $"{image.Pool}/{text}");
            if (renamed.Pool != image.Pool)
            {
                throw new OperatorException(ExitCode.Usage,
                    $"an image cannot change its pool: '{image}' stays in '{image.Pool}'");
            }
            ulong id = RepeatOptions.IdOf(parsed);
            return ClusterSession.RunWithoutPgs(parsed, session => RenameAsync(session, image, renamed, id));
        });
    }

    private static async ReactorTask<ExitCode> RenameAsync(ClusterSession session, ImageSpec image, ImageSpec renamed,
        ulong id)
    {
        ClusterMap map = await session.MapOfAsync(image);
        bool isEncrypted = map.TryGetImage(image.Pool, image.Image, out ImageInfo? info) && info.Encryption is not null;
        ImageRenameRequest request = new() { Pool = image.Pool, Name = image.Image, NewName = renamed.Image, Id = id };
        ExitCode code = PrintChange(session, image, "renamed", await session.Images.RenameAsync(request),
            json => json.WriteString("image", renamed.ToString()), $"image '{image}' is now '{renamed}'");
        if (isEncrypted)
        {
            Console.Error.WriteLine($"fastblock: the image is encrypted: in folders of keys, rename {image} to "
                + $"{renamed}; a key program is now asked for {renamed}");
        }
        return code;
    }

    private static ManualCommand CreateRemove()
    {
        Argument<string> spec = SpecArgument();
        return new ManualCommand("rm",
            "Remove an image and everything in it. The name is free at once; the space is given back soon after, "
                + "or after the grace time of the pool.",
            "fastblock image rm vol/demo") { spec, RepeatOptions.Id }.Does(parsed =>
        {
            (ImageSpec image, ulong id) = (ImageSpec.Parse(parsed.GetRequiredValue(spec)), RepeatOptions.IdOf(parsed));
            return ClusterSession.RunWithoutPgs(parsed, session => RemoveAsync(session, image, id));
        });
    }

    /// <summary>Parses the size of an image. Each mistake has its own message.</summary>
    internal static long ParseImageSize(string text)
    {
        long bytes = SizeText.ParseVolume(text, "--size");
        string? whyNot = bytes == 0 ? "must be more than 0"
            : bytes % Units.SectorBytes != 0 ? "must be a multiple of 512 bytes"
            : bytes > ClusterLimits.MaxImageBytes ? $"must be at most {SizeText.Format(ClusterLimits.MaxImageBytes)}"
                : null;
        return whyNot is null ? bytes : throw new OperatorException(ExitCode.Usage, $"--size {text}: {whyNot}");
    }

    private static async ReactorTask<ExitCode> CreateAsync(ClusterSession session, ImageSpec image,
        ImageCreateRequest create)
    {
        long bytes = create.SizeBytes;
        ControlReply reply = await session.Images.CreateAsync(create);
        ClusterSession.Require(reply, reply.Status is ControlStatus.StatusTimeout
            ? $"it is unknown whether image '{image}' was made" : $"image '{image}' was not made");
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteString("image", image.ToString());
            json.WriteNumber("id", reply.ImageCreateResult.Id);
            json.WriteNumber("size_bytes", bytes);
            if (create.IfMissing) { json.WriteBoolean("existed", reply.ImageCreateResult.Existed); }
            json.WriteEndObject();
        }, output => output.WriteLine(
            $"image '{image}' {(reply.ImageCreateResult.Existed ? "exists already" : "made")}, {SizeText.Format(bytes)}"));
        return ExitCode.Ok;
    }

    private static ExitCode PrintChange(ClusterSession session, ImageSpec image, string verb, ControlReply reply,
        Action<Utf8JsonWriter> now, string done)
    {
        ClusterSession.Require(reply, $"image '{image}' was not {verb}");
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteString(verb, image.ToString());
            now(json);
            if (reply.Text.Length > 0) { json.WriteString("pending", reply.Text); }
            json.WriteEndObject();
        }, output => output.WriteLine(reply.Text.Length > 0 ? $"{done}: {reply.Text}" : done));
        return ExitCode.Ok;
    }

    private static async ReactorTask<ExitCode> RemoveAsync(ClusterSession session, ImageSpec image, ulong id)
    {
        string repos = await SavedKeys.ReposAsync(session, image);
        ControlReply reply = await session.Images.RemoveAsync(new() { Pool = image.Pool, Name = image.Image, Id = id });
        ClusterSession.Require(reply, $"image '{image}' was not removed");
        SavedKeys.TellOfRemoval(repos);
        bool isPending = reply.Text.Length > 0;
        CommandOutput.Print(session.Json, json =>
        {
            json.WriteStartObject();
            json.WriteString("removed", image.ToString());
            json.WriteString("pending", reply.Text);
            json.WriteEndObject();
        }, output => output.WriteLine($"image '{image}' removed{(isPending ? ": " + reply.Text : "")}"));
        return ExitCode.Ok;
    }
}
