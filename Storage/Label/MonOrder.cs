using System;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Label;

/// <summary>A block beside the labels of a monitor's device, by which an operator on its machine tells the monitor
/// what no majority can decide. docs/internals/on-disk-format.md "Orders to a monitor".</summary>
/// <param name="Address">Address that the monitor has from its next start on; empty = the one that it was made
/// with.</param>
internal sealed record MonOrder(AloneState Alone, string Address)
{
    /// <summary>The bytes "FSTBORDR".</summary>
    public const ulong Magic = 0x5244524F_42545346;

    public const ushort Version = 1;
    public const int OffsetBytes = (int)(20 * Units.KiB);

    private const int DeviceAt = 16;
    private const int AloneAt = 32;
    private const int AddressBytesAt = 33;
    private const int AddressAt = 34;

    public static readonly MonOrder None = new(AloneState.None, "");

    /// <returns><see cref="None"/> if there is none for the present contents of the device; null if the block cannot
    /// be read now.</returns>
    public static async ReactorTask<MonOrder?> ReadAsync(IBlockDevice device, Guid uuid)
    {
        using AlignedMemory block = new(HeaderBlock.BlockBytes);
        Errno status = await block.Request(IoKind.Read, OffsetBytes, 0, HeaderBlock.BlockBytes).RunAsync(device);
        return status is Errno.None ? Read(block.Span(0, HeaderBlock.BlockBytes), uuid) : null;
    }

    /// <summary>Writes the block durably.</summary>
    public async ReactorTask<Errno> WriteAsync(IBlockDevice device, Guid uuid)
    {
        using AlignedMemory block = new(HeaderBlock.BlockBytes);
        Write(block.Span(0, HeaderBlock.BlockBytes), uuid);
        return await block.Request(IoKind.Write, OffsetBytes, 0, HeaderBlock.BlockBytes, durable: true)
            .RunAsync(device);
    }

    internal void Write(Span<byte> block, Guid device)
    {
        Invariant.Require(Address.Length <= byte.MaxValue);
        block[..HeaderBlock.BlockBytes].Clear();
        HeaderBlock.WriteGuid(block[DeviceAt..], device);
        block[AloneAt] = (byte)Alone;
        block[AddressBytesAt] = (byte)Encoding.ASCII.GetBytes(Address, block[AddressAt..]);
        HeaderBlock.Seal(block, Magic, Version);
    }

    internal static MonOrder Read(ReadOnlySpan<byte> block, Guid device) =>
        HeaderBlock.Check(block, Magic, out ushort version) is not BlockState.Valid || version != Version
        || HeaderBlock.ReadGuid(block[DeviceAt..]) != device ? None
        : new MonOrder((AloneState)block[AloneAt],
            Encoding.ASCII.GetString(block.Slice(AddressAt, block[AddressBytesAt])));
}
