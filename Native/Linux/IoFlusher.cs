using System;
using System.IO;

namespace Fastblock.Native.Linux;

/// <summary>Marks a process on which the kernel depends to write memory back: PR_SET_IO_FLUSHER of prctl(2). The
/// kernel then never makes its allocations wait for such writes.</summary>
internal static class IoFlusher
{
    private const int PR_CAP_AMBIENT = 47, PR_SET_IO_FLUSHER = 57;
    private const uint PR_CAP_AMBIENT_IS_SET = 1, PR_CAP_AMBIENT_LOWER = 3, CAP_SYS_RESOURCE = 24;

    /// <summary>Marks the calling thread, and all threads and processes that it starts later.</summary>
    /// <returns>False without CAP_SYS_RESOURCE.</returns>
    public static bool TrySet() => Libc.prctl(PR_SET_IO_FLUSHER, 1, 0, 0, 0) == 0;

    /// <summary>Gives up CAP_SYS_RESOURCE if it is an ambient capability, as a unit lends it. The program then starts
    /// anew in this process, and keeps the mark. No call reaches the capabilities of the runtime's own
    /// threads.</summary>
    /// <exception cref="IOException">The program could not be started.</exception>
    public static void RestartWithoutCapability()
    {
        if (Libc.prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_IS_SET, CAP_SYS_RESOURCE, 0, 0) != 1
            || Libc.prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_LOWER, CAP_SYS_RESOURCE, 0, 0) != 0)
        {
            return;
        }
        OwnProgram.StartAnew(OwnProgram.ReadArguments());
        throw new IOException($"{Environment.ProcessPath} cannot be started again without CAP_SYS_RESOURCE");
    }
}
