using System;
using System.CommandLine;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Cli.Copy.Work;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Files;

/// <summary><c>fastblock backup get</c>: docs/design/backups.md, "Single files".</summary>
internal static class GetCommand
{
    /// <summary>Serves an image over NBD at a unix socket, until the work has ended.</summary>
    public delegate ReactorTask Serve(BackupReading reading, BackupImage image, string socket, Func<ReactorTask> work);

    public static Command Create(Serve serve)
    {
        Argument<string> backup = new("POOL/IMAGE[@BACKUP]") { Description = "The backup; by default the latest." };
        Argument<string> source = new("PATH") { Description = "The file or folder in the guest, such as /etc/hosts." };
        Argument<string?> target = new("DEST")
        {
            Description = "A new name for the copy, or a folder that gets it (default: the current one).",
            Arity = ArgumentArity.ZeroOrOne,
        };
        Option<string?> fileSystem = new("--filesystem")
        {
            Description = "Look for PATH in this file system, such as /dev/sda2. If it is needed, a refusal lists all.",
            HelpName = "DEVICE",
        };
        Option<bool> tar = new("--tar")
        {
            Description = "Save a folder as a tar archive, which keeps owners, ACLs and extended attributes.",
        };
        return new ManualCommand("get", "Copy one file or folder out of a backup. Needs the program guestfish.",
            "fastblock backup get vol/vm1 /etc/hosts", "fastblock backup get vol/vm1 /var/www old --repo ./nas.repo",
            "fastblock backup get vol/data /mail mail.tar --tar --filesystem /dev/sda2")
            .With([backup, source, target], fileSystem, tar, RepoArguments.Repo, RepoArguments.Series,
                CommonOptions.ImageKey)
            .Does(parsed =>
            {
                ImageSpec spec = ImageSpec.ParseImageOrSnapshot(parsed.GetRequiredValue(backup));
                string path = RequireAbsolute(parsed.GetRequiredValue(source));
                bool asArchive = parsed.GetValue(tar);
                string destination = Destination.PathOf(path, parsed.GetValue(target), asArchive ? ".tar" : "");
                Destination.RequireFree(destination);
                long outageNanos = (long)CommonOptions.TimeoutOf(parsed).TotalNanoseconds;
                FrontEndBuffers.Fit("backup get", coreMask: 0);
                return BackupReading.Run(parsed, CommonOptions.ConfigOf(parsed), spec, FrontEndBuffers.Classes,
                    async reading =>
                    {
                        FileFetch fetch = new(path, destination)
                        {
                            Program = Guestfish.Require(),
                            FileSystem = parsed.GetValue(fileSystem),
                            AsArchive = asArchive,
                        };
                        BackupImage image = await reading.OpenAsync(outageNanos);
                        LocalCopy copy = await fetch.RunAsync(reading, image, serve);
                        Print(parsed, image.Name, path, destination, copy);
                        return ExitCode.Ok;
                    });
            });
    }

    private static string RequireAbsolute(string path) => path.StartsWith('/') ? path
        : throw new OperatorException(ExitCode.Usage, $"PATH must begin with a slash, which '{path}' does not");

    private static void Print(ParseResult parsed, string backup, string path, string destination, LocalCopy copy) =>
        CommandOutput.PrintObject(parsed.GetValue(CommonOptions.Json), json =>
        {
            json.WriteString("backup", backup);
            json.WriteString("path", path);
            json.WriteString("destination", destination);
            json.WriteNumber("size_bytes", copy.Bytes);
            json.WriteNumber("skipped", copy.Skipped);
        }, $"{path} of '{backup}' saved as {destination}: {SizeText.Format(copy.Bytes)}");
}
