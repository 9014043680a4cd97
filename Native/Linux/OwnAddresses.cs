using System;
using System.Collections.Generic;
using System.Net;
using System.Numerics;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;

namespace Fastblock.Native.Linux;

/// <summary>The addresses of this machine's network interfaces.</summary>
internal static unsafe partial class OwnAddresses
{
    private const uint IsUp = 1;

    /// <summary>Lists the addresses of all interfaces that are up, each with the length of its network's prefix. An
    /// interface's first address comes before those that were added to it.</summary>
    public static Errno TryList(out List<(IPAddress Address, int Prefix)> found)
    {
        found = [];
        if (getifaddrs(out Entry* first) != 0) { return Libc.LastErrno; }
        for (Entry* at = first; at is not null; at = at->Next)
        {
            if (at->Address is null || at->Mask is null || (at->Flags & IsUp) == 0) { continue; }
            int family = *(ushort*)at->Address;
            if (family is not (Libc.AF_INET or Libc.AF_INET6)) { continue; }
            (int offset, int length) = family == Libc.AF_INET ? (4, 4) : (8, 16);
            int prefix = 0;
            for (int i = 0; i < length; i++) { prefix += BitOperations.PopCount(at->Mask[offset + i]); }
            found.Add((new IPAddress(new ReadOnlySpan<byte>(at->Address + offset, length)), prefix));
        }
        freeifaddrs(first);
        return Errno.None;
    }

    [LibraryImport("libc", SetLastError = true)]
    private static partial int getifaddrs(out Entry* first);

    [LibraryImport("libc")]
    private static partial void freeifaddrs(Entry* first);

    /// <summary>The fields in use of struct ifaddrs.</summary>
    [StructLayout(LayoutKind.Explicit)]
    private struct Entry
    {
        [FieldOffset(0)] public Entry* Next;
        [FieldOffset(16)] public uint Flags;
        [FieldOffset(24)] public byte* Address;
        [FieldOffset(32)] public byte* Mask;
    }
}
