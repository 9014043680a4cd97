using System.Runtime.InteropServices;
using Fastblock.Native.Base;

namespace Fastblock.Native.Linux;

/// <summary>The calls of the C library in use, named as in their man pages, on x86-64 and arm64. After a negative
/// result <see cref="LastErrno"/> gives the reason. Grouped by concern in Libc.*.cs. <c>CHeaderTests</c> compares the
/// constants with the headers of both processors, and <c>LinuxLayoutTests</c> pins the structs. A constant that differs
/// is there twice, ending in _X64 and _ARM64.</summary>
internal static unsafe partial class Libc
{
    public const int CLOCK_BOOTTIME = 7;
    public const int RLIMIT_NOFILE = 7;
    public const int RLIMIT_MEMLOCK = 8;
    public const int PROT_NONE = 0;
    public const int PROT_READ_WRITE = 3;
    public const int MAP_SHARED = 1;
    public const int MAP_PRIVATE = 2;
    public const int MAP_FIXED = 0x10;
    public const int MAP_ANONYMOUS = 0x20;
    public const int MAP_NORESERVE = 0x4000;
    public const int MAP_POPULATE = 0x8000;
    public const int MCL_CURRENT = 1;
    public const int MCL_FUTURE = 2;
    public const int MCL_ONFAULT = 4;
    public const int MADV_FREE = 8;
    public const int MADV_HUGEPAGE = 14;
    public const int MADV_POPULATE_WRITE = 23;

    /// <summary>True on arm64, false on x86-64. The compiler of the executable knows the answer.</summary>
    public static bool IsArm64 => RuntimeInformation.ProcessArchitecture == Architecture.Arm64;

    /// <summary>Result of mmap if it fails.</summary>
    public static void* MAP_FAILED => unchecked((void*)-1);

    /// <summary>errno of the last failed call of this thread. Read it at once.</summary>
    public static Errno LastErrno => (Errno)Marshal.GetLastPInvokeError();

    // SuppressGCTransition: served by the vDSO without entering the kernel, 20 ns, never blocks.
    [LibraryImport("libc"), SuppressGCTransition]
    public static partial int clock_gettime(int clock, out Timespec time);

    [LibraryImport("libc")]
    public static partial int sched_yield();

    /// <param name="pid">0 = the calling thread.</param>
    [LibraryImport("libc", SetLastError = true)]
    public static partial int sched_setaffinity(int pid, nuint setBytes, void* set);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int sched_getaffinity(int pid, nuint setBytes, void* set);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int getpriority(int which, int who);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int setpriority(int which, int who, int nice);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int sched_getscheduler(int thread);

    [LibraryImport("libc")]
    public static partial int getsid(int pid);

    /// <param name="priority">A struct sched_param, which has only this field.</param>
    [LibraryImport("libc", SetLastError = true)]
    public static partial int sched_setscheduler(int thread, int policy, in int priority);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int getrlimit(int resource, out ResourceLimit limit);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int setrlimit(int resource, in ResourceLimit limit);

    [LibraryImport("libc", SetLastError = true)]
    public static partial void* mmap(void* address, nuint length, int protection, int flags, int fd, long offset);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int munmap(void* address, nuint length);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int mlockall(int flags);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int madvise(void* address, nuint length, int advice);

    [LibraryImport("libc", SetLastError = true)]
    public static partial int prctl(int option, nuint a, nuint b, nuint c, nuint d);

    // syscall(2) is variadic in C. All arguments here are integers or pointers, which the x86-64 and arm64 Linux
    // conventions pass the same way in both cases.
    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    public static partial nint syscall2(nint number, nint a, nint b);

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    public static partial nint syscall4(nint number, nint a, nint b, nint c, nint d);

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    public static partial nint syscall6(nint number, nint a, nint b, nint c, nint d, nint e, nint f);
}
