using System;
using System.IO;
using System.Runtime.InteropServices;
using System.Text;
using System.Threading;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Cli.Backups;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Client.Restores;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;

namespace Fastblock.Roles.Cli.Files;

/// <summary>One run of <c>backup get</c>. The reactor serves the backup, while another thread talks to guestfish and
/// writes the copy.</summary>
internal sealed class FileFetch(string path, string destinationPath)
{
    /// <summary>Longest time without a read of the backup, or a byte of the copy. An emulated boot takes minutes.
    /// </summary>
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(15);

    private readonly Lock _lock = new();

    /// <summary>The program while it runs.</summary>
    private Guestfish? _fish;

    /// <summary>The first reason to give up. It explains all failures that follow.</summary>
    private OperatorException? _abort;

    /// <summary>The path of guestfish.</summary>
    public required string Program { get; init; }

    public string? FileSystem { get; init; }

    public bool AsArchive { get; init; }

    public async ReactorTask<LocalCopy> RunAsync(BackupReading reading, BackupImage image, GetCommand.Serve serve)
    {
        using EndSignals signals = new(OnSignal, hasTerminal: true);
        // A kernel may survive a failed read by skipping its journal, and then shows old data. So none is tolerated.
        image.OnFailure = (io, error) => Abort(new OperatorException(error.Code,
            $"'{image.Name}' cannot be read at byte {io.OffsetBytes}, so nothing is saved: {error.Message}"));
        using Destination destination = new(destinationPath);
        LocalCopy copy = new(destination.Draft, Notice.Tell);
        (long, long) progress = (-1, -1);
        using Timer watch = new(_ =>
        {
            (long, long) before = progress;
            progress = (image.Reads, copy.Bytes);
            if (progress != before) { return; }
            Abort(new OperatorException(ExitCode.Timeout, "guestfish hangs, perhaps on a corrupt file system"));
        }, null, Patience, Patience);
        DirectoryInfo scratch = MakeScratch();
        try
        {
            await serve(reading, image, SocketIn(scratch), async () =>
                _ = await BlockingWork.RunAsync(reading.Reactor, () => TryCopy(image, scratch, copy)));
        }
        finally { scratch.Delete(recursive: true); }
        lock (_lock)
        {
            if (_abort is not null) { throw _abort; }
        }
        destination.Complete();
        return copy;
    }

    /// <summary>Makes the private folder for the socket and the overlay.</summary>
    private static DirectoryInfo MakeScratch()
    {
        try { return Directory.CreateTempSubdirectory("fastblock-get-"); }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw new OperatorException(ExitCode.Failed,
                $"cannot make a folder in {Path.GetTempPath()}: set TMPDIR to one that you may write");
        }
    }

    private static string SocketIn(DirectoryInfo scratch)
    {
        string socket = Path.Join(scratch.FullName, GuestDisk.Socket);
        return Encoding.UTF8.GetByteCount(socket) <= StreamAddress.UnixPathBytesMax ? socket
            : throw new OperatorException(ExitCode.Usage, "TMPDIR is too long for the path of a socket");
    }

    /// <returns>False after a failure, which <see cref="_abort"/> then has.</returns>
    private bool TryCopy(BackupImage image, DirectoryInfo scratch, LocalCopy copy)
    {
        using Guestfish fish = new(Program, scratch.FullName);
        lock (_lock)
        {
            if (_abort is not null) { return false; }
            _fish = fish;
        }
        OperatorException? failure = null;
        try { Copy(fish, image, copy); }
        catch (OperatorException error) { failure = error; }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException
            or ArgumentOutOfRangeException) // .NET's exception for a file that is too large for its file system
        {
            failure = new OperatorException(ExitCode.Failed,
                $"{destinationPath} cannot be written: {InputFile.Printable(error.Message)}");
        }
        lock (_lock)
        {
            _fish = null;
            _abort ??= failure;
            return _abort is null;
        }
    }

    private void Copy(Guestfish fish, BackupImage image, LocalCopy copy)
    {
        GuestDisk disk = new(fish, image.Name, Notice.Tell);
        disk.Open(image.SectorBytes);
        disk.Mount(FileSystem is null ? null : Guestfish.RawOf(FileSystem));
        GuestFile file = disk.Find(Guestfish.RawOf(path));
        if (AsArchive && !file.IsFolder)
        {
            throw new OperatorException(ExitCode.Usage, $"--tar needs a folder, but {path} is a file");
        }
        if (AsArchive)
        {
            fish.Finish("tar-out", [file.Path, "-", "numericowner:true", "xattrs:true", "selinux:true", "acls:true"],
                copy.WriteArchive);
        }
        else if (file.IsFolder) { fish.Finish("tar-out", [file.Path, "-", "numericowner:true"], copy.WriteFolder); }
        else { fish.Finish("download", [file.Path, "-"], data => copy.WriteFile(data, file)); }
    }

    /// <summary>Ends the work with an error; from any thread.</summary>
    private void Abort(OperatorException why)
    {
        lock (_lock)
        {
            if (_abort is not null) { return; }
            _abort = why;
            _fish?.Kill();
        }
    }

    private void OnSignal(PosixSignalContext context)
    {
        lock (_lock) { context.Cancel = _abort is null; } // a second signal ends the process at once
        Abort(new OperatorException(ExitCode.Failed, "interrupted: nothing is saved"));
    }
}
