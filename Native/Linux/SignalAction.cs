using System.Runtime.InteropServices;

namespace Fastblock.Native.Linux;

/// <summary>The fields in use of glibc's struct sigaction, which is the same on x86-64 and arm64.</summary>
[StructLayout(LayoutKind.Explicit, Size = 152)]
internal unsafe struct SignalAction
{
    [FieldOffset(0)] public void* Handler;

    /// <summary>Signals that wait while the handler runs, bit 0 for signal 1.</summary>
    [FieldOffset(8)] public ulong Blocked;

    [FieldOffset(136)] public int Flags;
}
