using System.Runtime.InteropServices;

namespace Fastblock.Native.Rdma;

/// <summary>struct ibv_comp_channel: announces completions on a descriptor.</summary>
[StructLayout(LayoutKind.Explicit, Size = 16)]
internal struct CompletionChannel
{
    [FieldOffset(8)] public int Fd;
}
