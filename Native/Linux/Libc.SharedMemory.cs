using System.Runtime.InteropServices;

namespace Fastblock.Native.Linux;

internal static unsafe partial class Libc
{
    public const uint MFD_CLOEXEC = 1;
    public const uint MFD_ALLOW_SEALING = 2;
    public const int F_ADD_SEALS = 1033;
    public const int F_GET_SEALS = 1034;
    public const int F_SEAL_SEAL = 1;
    public const int F_SEAL_SHRINK = 2;
    public const int F_SEAL_GROW = 4;
    public const int F_DUPFD_CLOEXEC = 1030;
    public const long TMPFS_MAGIC = 0x01021994;
    public const int SIGBUS = 7;
    public const int SA_SIGINFO = 4;

    /// <summary>Size of struct statfs. Its first two words are the type and the size of a block.</summary>
    public const int StatfsBytes = 120;

    [LibraryImport("libc", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    public static partial int memfd_create(string name, uint flags);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int fstatfs(int fd, void* status);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int sigaction(int signal, SignalAction* action, SignalAction* before);
}
