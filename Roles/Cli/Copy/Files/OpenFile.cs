using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Files;

/// <summary>The descriptor of a file, a device or a pipe. Its calls block. Errors name the file.</summary>
internal sealed unsafe class OpenFile : IDisposable
{
    private const short CanRead = 1, CanWrite = 4;
    private const uint OwnerOnly = 0x180;
    private const nuint BLKSSZGET = 0x1268;

    public OpenFile(int fd, string name)
    {
        (Fd, Name) = (fd, name);
        Require(fd);
        _ = Libc.fcntl(fd, Libc.F_SETPIPE_SZ, (void*)Units.MiB); // only a request, and only for pipes
    }

    public int Fd { get; private set; }
    public string Name { get; }

    public FileStatus Status
    {
        get
        {
            Require(Libc.fstat(Fd, out FileStatus status));
            return status;
        }
    }

    /// <summary>Opens a path. Only its owner may read a new file.</summary>
    public static OpenFile At(string path, int flags) => new(Libc.open(path, flags | Libc.O_CLOEXEC, OwnerOnly), path);

    public static (OpenFile Reader, OpenFile Writer) Pipe(string name)
    {
        int* ends = stackalloc int[2];
        return Libc.pipe2(ends, Libc.O_CLOEXEC) == 0 ? (new OpenFile(ends[0], name), new OpenFile(ends[1], name))
            : throw OperatorException.FromErrno(Libc.LastErrno, name);
    }

    /// <returns>False if neither bytes nor the end have come in that time.</returns>
    public bool WaitForInput(TimeSpan limit)
    {
        PollRequest request = new() { Fd = Fd, Events = CanRead };
        int ready;
        do { ready = Libc.poll(&request, 1, (int)limit.TotalMilliseconds); }
        while (ready < 0 && Libc.LastErrno == Errno.Interrupted);
        return Require(ready) > 0;
    }

    /// <summary>Throws if the result of a system call is an error.</summary>
    public long Require(long result)
    {
        if (result >= 0) { return result; }
        Errno error = Libc.LastErrno;
        throw error == Errno.BrokenPipe ? new OperatorException(ExitCode.Failed, $"{Name}: its reader has ended")
            : OperatorException.FromErrno(error, Name);
    }

    public long Seek(long offset, int whence = Libc.SEEK_SET) => Require(Libc.lseek(Fd, offset, whence));

    /// <returns>Bytes read; 0 = the end.</returns>
    public int ReadSome(Span<byte> into)
    {
        fixed (byte* start = into)
        {
            nint count;
            do { count = Libc.read(Fd, start, (nuint)into.Length); }
            while (count < 0 && MayRepeat(CanRead));
            return (int)Require(count);
        }
    }

    public void Write(ReadOnlySpan<byte> bytes)
    {
        fixed (byte* start = bytes)
        {
            for (long done = 0; done < bytes.Length;)
            {
                nint count = Libc.write(Fd, start + done, (nuint)(bytes.Length - done));
                if (count >= 0 || !MayRepeat(CanWrite)) { done += Require(count); }
            }
        }
    }

    /// <summary>Returns the size of a block device's logical sectors.</summary>
    public int SectorBytes()
    {
        int bytes = 0;
        Require(Libc.ioctl(Fd, BLKSSZGET, &bytes));
        return bytes;
    }

    /// <summary>Locks the file until it is closed. A file system without locks counts as a success.</summary>
    public bool TryLock()
    {
        FileLock whole = new() { Type = Libc.F_WRLCK };
        return Libc.fcntl(Fd, Libc.F_OFD_SETLK, &whole) == 0
            || Libc.LastErrno is not (Errno.Again or Errno.AccessDenied);
    }

    public void Dispose()
    {
        if (Fd > StandardStreams.Error) { _ = Libc.close(Fd); }
        Fd = -1;
    }

    /// <summary>Judges a failed call. Waits for a pipe that another program has made non-blocking.</summary>
    private bool MayRepeat(short events)
    {
        if (Libc.LastErrno is not (Errno.Again or Errno.Interrupted)) { return false; }
        PollRequest request = new() { Fd = Fd, Events = events };
        _ = Libc.poll(&request, 1, -1);
        return true;
    }
}
