using System.Runtime.InteropServices;
using Fastblock.Native.Base;

namespace Fastblock.Native.Reactor;

/// <summary>Memory outside the pool, for data that cannot stay where it is. It is freed with its buffer, and is
/// registered nowhere. The caller limits the amount.</summary>
internal sealed unsafe class PrivateCopy : IBufferOwner
{
    private PrivateCopy() { }

    public static PooledBuffer Rent(int bytes)
    {
        int capacity = (int)Units.RoundUp(bytes, Units.BlockBytes);
        PooledBuffer buffer = new(new PrivateCopy(), (byte*)NativeMemory.AlignedAlloc((nuint)capacity,
            Units.BlockBytes), capacity, registeredIndex: -1, sizeClass: 0);
        buffer.OnRented(BufferUse.Any);
        return buffer;
    }

    void IBufferOwner.Return(PooledBuffer buffer) => NativeMemory.AlignedFree(buffer.Pointer);
}
