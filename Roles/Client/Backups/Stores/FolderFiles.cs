using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;

namespace Fastblock.Roles.Client.Backups.Stores;

/// <summary>One attempt at an operation of <see cref="FolderStore"/>. Blocks, and throws
/// <see cref="FolderException"/>.</summary>
internal sealed unsafe class FolderFiles(FolderWalk walk, FolderJob job)
{
    public const string DraftPrefix = "_draft-";

    /// <summary>Far longer than a write takes, and than the error of a server in the wrong time zone.</summary>
    private const long StaleDraftMillis = 24 * 3600 * 1000;

    /// <summary>EUCLEAN, with which ext4 and XFS report damaged metadata.</summary>
    private const Errno NeedsCleaning = (Errno)117;

    /// <returns>The file system's clock minus this host's, in milliseconds.</returns>
    public long Put(string path, IReadOnlyList<ReadOnlyMemory<byte>> parts)
    {
        Require(path == FolderWalk.Marker ? walk.HasTop : walk.HasMarker);
        string[] names = path.Split('/');
        Span<byte> random = stackalloc byte[12];
        KernelSecrets.Instance.Fill(random);
        string draft = DraftPrefix + Convert.ToHexStringLower(random);
        walk.Make(names[..^1]);
        try
        {
            long skewMillis = WriteDraft(draft, parts);
            job.Renew();
            _ = FolderException.Check(Libc.renameat(walk.Here, draft, walk.Here, names[^1]));
            walk.SyncAll();
            return skewMillis;
        }
        catch (FolderException)
        {
            _ = Libc.unlinkat(walk.Here, draft, 0);
            throw;
        }
    }

    /// <returns>False if the file is missing, or the file system makes no such link.</returns>
    public bool TryLink(string top, string from, string to)
    {
        Require(walk.HasMarker);
        (string[] old, string[] names) = (from.Split('/'), to.Split('/'));
        using FolderWalk source = new();
        source.Open(top, asOwner: false); // the thread acts as the owner already
        if (!source.HasTop || !source.TryEnter(old[..^1])) { return false; }
        if (source.StatusOf(old[^1]) is not { IsRegularFile: true }) { return false; }
        walk.Make(names[..^1]);
        // Names are random, so one that exists is from an earlier attempt.
        bool isLinked = Libc.linkat(source.Here, old[^1], walk.Here, names[^1], 0) == 0
            || Libc.LastErrno is Errno.Exists;
        if (isLinked) { walk.SyncAll(); }
        return isLinked;
    }

    public byte[]? Get(string path, long offset, int maxBytes)
    {
        Require(walk.IsRepository || path == FolderWalk.Marker);
        string[] names = path.Split('/');
        if (!walk.HasTop || !walk.TryEnter(names[..^1])) { return null; }
        try { return Read(names[^1], offset, maxBytes); }
        catch (FolderException failure) when (failure.Errno is Errno.Io or Errno.BadMessage or NeedsCleaning)
        {
            throw new FolderException(StoreFault.Unreadable, failure.Message, failure.Errno);
        }
    }

    public List<StoreEntry> List(string folder, string prefix)
    {
        const int BufferBytes = 32 * 1024, LengthAt = 16, NameAt = 19; // of struct linux_dirent64
        Require(walk.IsRepository || folder.Length == 0);
        List<StoreEntry> entries = [];
        if (!walk.HasTop || (folder.Length > 0 && !walk.TryEnter(folder.Split('/')))) { return entries; }
        byte* buffer = stackalloc byte[BufferBytes];
        for (int names = 0; names <= StoreCalls.MaxEntries;)
        {
            nint length = Libc.getdents64(walk.Here, buffer, BufferBytes);
            if (FolderWalk.IsMissing(length) || length == 0) { return entries; }
            for (byte* at = buffer; at < buffer + length; at += *(ushort*)(at + LengthAt), names++)
            {
                job.Renew();
                if (Examine(new string((sbyte*)at + NameAt), prefix) is { } entry) { entries.Add(entry); }
            }
        }
        throw new FolderException(StoreFault.Unavailable, $"it has more than {StoreCalls.MaxEntries} files");
    }

    public void Delete(string path)
    {
        Require(walk.HasMarker);
        string[] names = path.Split('/');
        if (!walk.TryEnter(names[..^1]) || walk.StatusOf(names[^1]) is { IsFolder: true }) { return; }
        if (!FolderWalk.IsMissing(Libc.unlinkat(walk.Here, names[^1], 0))) { walk.SyncHere(); }
        walk.RemoveEmpty(keep: 2);
    }

    private void Require(bool isThere)
    {
        if (isThere) { return; }
        throw new FolderException(StoreFault.Unavailable,
            !walk.HasTop ? "the folder does not exist on this host. Mount its file system, or create the folder"
            : walk.IsRepository ? $"the folder has lost its file '{FolderWalk.Marker}', so it can only be read"
            : $"the folder has no file '{FolderWalk.Marker}'. Check that its file system is mounted on this host");
    }

    private long WriteDraft(string draft, IReadOnlyList<ReadOnlyMemory<byte>> parts)
    {
        int fd = FolderException.Check(Libc.openat(walk.Here, draft,
            Libc.O_WRONLY | Libc.O_CREAT | Libc.O_EXCL | Libc.O_CLOEXEC, FolderWalk.FileMode));
        long skewMillis, total = 0;
        try
        {
            _ = FolderException.Check(Libc.fstat(fd, out FileStatus status));
            skewMillis = MillisOf(status) - BootClock.Instance.WallMillis;
            walk.Share(fd, FolderWalk.FileMode);
            foreach (ReadOnlyMemory<byte> part in parts)
            {
                job.Renew(total += part.Length);
                Write(fd, part.Span);
            }
            _ = FolderException.Check(Libc.fsync(fd));
        }
        catch (FolderException)
        {
            _ = Libc.close(fd);
            throw;
        }
        _ = FolderException.Check(Libc.close(fd)); // some FUSE file systems report a failed write only here
        return skewMillis;
    }

    private static void Write(int fd, ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            fixed (byte* from = bytes)
            {
                int done = FolderException.Check(Libc.write(fd, from, (nuint)bytes.Length));
                bytes = done > 0 ? bytes[done..] : throw FolderException.Of(Errno.Io);
            }
        }
    }

    private byte[]? Read(string name, long offset, int maxBytes)
    {
        if (walk.StatusOf(name) is not { IsFolder: false } status) { return null; }
        RequireRegular(status);
        int fd = Libc.openat(walk.Here, name, Libc.O_NOFOLLOW | Libc.O_NONBLOCK | Libc.O_CLOEXEC, 0);
        if (FolderWalk.IsMissing(fd)) { return null; }
        try
        {
            _ = FolderException.Check(Libc.fstat(fd, out status));
            RequireRegular(status);
            return offset >= status.SizeBytes ? [] : Read(fd, offset, Math.Min(maxBytes, status.SizeBytes - offset));
        }
        finally { _ = Libc.close(fd); }
    }

    private byte[] Read(int fd, long offset, long length)
    {
        byte[] bytes = new byte[length];
        job.Renew(length);
        if (Libc.lseek(fd, offset, Libc.SEEK_SET) < 0) { throw FolderException.Of(Libc.LastErrno); }
        fixed (byte* to = bytes)
        {
            for (int done = 0, more; done < length; done += more)
            {
                more = FolderException.Check(Libc.read(fd, to + done, (nuint)(length - done)));
                if (more == 0) { return bytes[..done]; }
            }
        }
        return bytes;
    }

    private static void RequireRegular(FileStatus status)
    {
        if (status.IsRegularFile) { return; }
        throw new FolderException(StoreFault.Unreadable, "it is a link or a special file. Put the file itself there");
    }

    /// <summary>Returns the entry for a name, if a listing shows it. Deletes a stale draft.</summary>
    private StoreEntry? Examine(string name, string prefix)
    {
        bool isDraft = name.StartsWith(DraftPrefix, StringComparison.Ordinal);
        if (name is "." or ".." || !(isDraft || name.StartsWith(prefix, StringComparison.Ordinal))) { return null; }
        if (walk.StatusOf(name) is not { } status) { return null; }
        if (!isDraft)
        {
            return status.IsFolder ? new StoreEntry(name, true, 0, 0)
                : status.IsRegularFile ? new StoreEntry(name, false, status.SizeBytes, MillisOf(status)) : null;
        }
        if (walk.HasMarker && BootClock.Instance.WallMillis - MillisOf(status) > StaleDraftMillis)
        {
            _ = Libc.unlinkat(walk.Here, name, 0);
        }
        return null;
    }

    private static long MillisOf(FileStatus status) =>
        (Math.Clamp(status.ModifiedSeconds, 0, 1L << 37) * 1000) + (status.ModifiedNanos / Units.NanosPerMilli);
}
