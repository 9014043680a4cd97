using System.Numerics;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;

namespace Fastblock.Native.Spdk;

/// <summary>Starts DPDK beneath SPDK: its memory and its access to one PCI device. That is possible once in a process.
/// It needs no hugetlbfs, and its only threads sleep.</summary>
internal static unsafe class SpdkEnvironment
{
    private const int LogOff = -1, LogErrors = 0;
    private const int CoreWords = 16;

    public static bool IsStarted { get; private set; }

    /// <summary>Call it after <see cref="SpdkLibraries.OpenNvme"/>.</summary>
    /// <param name="needsHugePages">True if the disk uses physical addresses: only huge pages keep theirs.</param>
    /// <exception cref="SpdkException">DPDK has refused.</exception>
    public static void Start(string address, int memoryMib, bool needsHugePages)
    {
        Invariant.Require(!IsStarted);
        SharedLibrary library = SpdkLibraries.Environment!;
        ((delegate* unmanaged<int, void>)SpdkLibraries.Find(library, "spdk_log_set_level"))(LogOff); // of syslog
        ((delegate* unmanaged<int, void>)SpdkLibraries.Find(library, "spdk_log_set_print_level"))(LogErrors);
        ((delegate* unmanaged<void*, void>)SpdkLibraries.Find(library, "spdk_log_open"))(SpdkLog.Callback);
        EnvironmentOptions options = new() { Bytes = (nuint)sizeof(EnvironmentOptions) };
        ((delegate* unmanaged<void*, void>)SpdkLibraries.Find(library, "spdk_env_opts_init"))(&options);
        void* start = SpdkLibraries.Find(library, "spdk_env_init");

        // DPDK binds the calling thread to a core, which must be one that the thread may use.
        ulong* cores = stackalloc ulong[CoreWords];
        bool hasCores = Libc.sched_getaffinity(0, CoreWords * sizeof(ulong), cores) == 0;
        int word = 0;
        while (hasCores && cores[word] == 0) { word++; }
        int core = hasCores ? (word * 64) + BitOperations.TrailingZeroCount(cores[word]) : 0;

        string more = $"--allow={address} --log-level=lib.eal:error{(needsHugePages ? " --in-memory" : "")}\0";
        int result;
        fixed (byte* name = "fastblock\0"u8, physical = "pa\0"u8, arguments = Encoding.UTF8.GetBytes(more),
            map = Encoding.UTF8.GetBytes($"0@{core}\0"))
        {
            options.Name = name;
            options.CoreMask = null;
            options.CoreMap = map;
            options.MemoryMib = memoryMib;
            options.Arguments = arguments;
            options.AddressMode = needsHugePages ? physical : null;
            options.HasSingleSegments = (byte)(needsHugePages ? 1 : 0); // otherwise SPDK contradicts --in-memory
            options.IsWithoutHugePages = (byte)(needsHugePages ? 0 : 1);
            result = ((delegate* unmanaged<void*, int>)start)(&options);
        }
        if (hasCores) { _ = Libc.sched_setaffinity(0, CoreWords * sizeof(ulong), cores); }
        if (result != 0) { throw new SpdkException(Errno.Io, "DPDK does not start: its own lines above say why"); }
        IsStarted = true;
    }
}
