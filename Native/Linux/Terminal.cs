namespace Fastblock.Native.Linux;

/// <summary>The window of a terminal.</summary>
internal static unsafe class Terminal
{
    private const nuint TIOCGWINSZ = 0x5413;

    /// <returns>False if the descriptor is no terminal, or one without a size.</returns>
    public static bool TryGetSize(int fd, out int lines, out int columns)
    {
        ushort* size = stackalloc ushort[4]; // struct winsize
        (lines, columns) = Libc.ioctl(fd, TIOCGWINSZ, size) == 0 ? (size[0], size[1]) : (0, 0);
        return lines > 1 && columns > 1;
    }
}
