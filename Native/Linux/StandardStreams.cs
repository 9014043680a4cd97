using System;
using Fastblock.Native.Base;

namespace Fastblock.Native.Linux;

/// <summary>Descriptors 0, 1 and 2. A process can be started without them.</summary>
internal static unsafe class StandardStreams
{
    public const int Error = 2;

    private const short POLLOUT = 4;

    /// <summary>PIPE_BUF: a pipe that poll(2) calls writable takes this many bytes at once.</summary>
    private const int PieceBytes = 4096;

    /// <summary>Opens /dev/null for each of the three that is closed. Otherwise the next file gets its number, and log
    /// lines overwrite a device that became descriptor 2. Must be called before any other file is opened.</summary>
    public static void FillClosed()
    {
        int fd;
        do
        {
            fd = Libc.open("/dev/null", Libc.O_RDWR, 0);
            if (fd < 0) { fd = Libc.open("/", Libc.O_RDONLY, 0); } // a bare chroot; it takes no writes
        }
        while (fd is >= 0 and <= Error);
        if (fd > Error) { _ = Libc.close(fd); }
    }

    /// <summary>False once stdout is a pipe without a reader, or a terminal that is gone.</summary>
    public static bool IsOutputRead()
    {
        PollRequest request = new() { Fd = 1 }; // errors and hang-ups need not be asked for
        return Libc.poll(&request, 1, 0) <= 0;
    }

    /// <summary>Writes text for people. Text that the descriptor refuses (a full disk,
    /// a closed pipe) is lost.</summary>
    /// <param name="waits">True to wait for a slow reader. A server must not: it would stall along with the
    /// reader.</param>
    /// <returns>Bytes written.</returns>
    public static int Write(int fd, ReadOnlySpan<byte> text, bool waits)
    {
        int done = 0;
        fixed (byte* start = text)
        {
            while (done < text.Length)
            {
                PollRequest request = new() { Fd = fd, Events = POLLOUT };
                if (Libc.poll(&request, 1, waits ? -1 : 0) == 0) { break; }
                nint written = Libc.write(fd, start + done, (nuint)Math.Min(text.Length - done, PieceBytes));
                if (written < 0 && Libc.LastErrno is Errno.Interrupted) { continue; }
                if (written < 0 && waits && Libc.LastErrno is Errno.Again) { continue; }
                if (written <= 0) { break; }
                done += (int)written;
            }
        }
        return done;
    }
}
