using System.Runtime.InteropServices;

namespace Fastblock.Native.Linux;

internal static unsafe partial class Libc
{
    /// <summary>Result of adjtimex for a clock that is not synchronised.</summary>
    public const int TIME_ERROR = 5;

    public const nuint NVME_IOCTL_ADMIN_CMD = 0xC0484E41;
    public const int SOCK_NONBLOCK = 0x800;
    public const int SO_ERROR = 4;
    public const int TCP_INFO = 11;
    public const short POLLOUT = 4;

    [LibraryImport("libc", SetLastError = true)]
    public static partial int adjtimex(void* timex);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int getifaddrs(out nint* first);

    [LibraryImport("libc")]
    public static partial void freeifaddrs(nint* first);
}
