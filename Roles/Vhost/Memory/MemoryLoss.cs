using System;
using System.Runtime.CompilerServices;
using System.Threading;

namespace Fastblock.Roles.Vhost.Memory;

/// <summary>Notes, for all cores and for good, that a part of a guest's memory is gone.</summary>
internal sealed unsafe class MemoryLoss
{
    public const string Text = "the guest's memory is gone: its file has shrunk, or the host had no page for it";

    private readonly int[] _flag = GC.AllocateArray<int>(1, pinned: true);

    /// <summary>Address for <see cref="FaultTrap"/>; valid as long as this object lives.</summary>
    public int* Flag => (int*)Unsafe.AsPointer(ref _flag[0]);

    public bool HasHappened => Volatile.Read(ref _flag[0]) != 0;

    public void Note() => Volatile.Write(ref _flag[0], 1);
}
