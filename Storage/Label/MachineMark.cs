using System;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Label;

/// <summary>A block in the label area that names the machine on which an OSD has last started. The kernel's locks do
/// not reach a second machine that sees the disk. docs/internals/on-disk-format.md "Machine of an OSD".</summary>
/// <param name="IsPending">True until the machine has waited for the former one to end.</param>
internal sealed record MachineMark(string Machine, bool IsPending = false)
{
    /// <summary>The bytes "FSTBHOST".</summary>
    public const ulong Magic = 0x54534F48_42545346;

    public const ushort Version = 1;
    public const int OffsetBytes = (int)(24 * Units.KiB);

    private const int DeviceAt = 16;
    private const int NameAt = 32;
    private const int NameBytes = 256;
    private const int PendingAt = NameAt + NameBytes;

    /// <returns>Null if the OSD with this uuid has left no mark, or it cannot be read.</returns>
    public static async ReactorTask<MachineMark?> ReadAsync(IBlockDevice device, Guid uuid)
    {
        using AlignedMemory block = new(HeaderBlock.BlockBytes);
        Errno status = await block.Request(IoKind.Read, OffsetBytes, 0, HeaderBlock.BlockBytes).RunAsync(device);
        return status is Errno.None ? MarkIn(block.Span(0, HeaderBlock.BlockBytes), uuid) : null;
    }

    /// <summary>Writes the mark, durably.</summary>
    public async ReactorTask<Errno> WriteAsync(IBlockDevice device, Guid uuid)
    {
        using AlignedMemory block = new(HeaderBlock.BlockBytes);
        Write(block.Span(0, HeaderBlock.BlockBytes), uuid);
        return await block.Request(IoKind.Write, OffsetBytes, 0, HeaderBlock.BlockBytes, durable: true)
            .RunAsync(device);
    }

    private static MachineMark? MarkIn(ReadOnlySpan<byte> block, Guid uuid)
    {
        bool isValid = HeaderBlock.Check(block, Magic, out ushort version) is BlockState.Valid && version == Version;
        if (!isValid || HeaderBlock.ReadGuid(block[DeviceAt..]) != uuid) { return null; }
        string machine = Encoding.UTF8.GetString(block.Slice(NameAt, NameBytes).TrimEnd((byte)0));
        return new MachineMark(machine, IsPending: block[PendingAt] != 0);
    }

    private void Write(Span<byte> block, Guid uuid)
    {
        block.Clear();
        HeaderBlock.WriteGuid(block[DeviceAt..], uuid);
        _ = Encoding.UTF8.GetBytes(Machine, block.Slice(NameAt, NameBytes));
        block[PendingAt] = IsPending ? (byte)1 : (byte)0;
        HeaderBlock.Seal(block, Magic, Version);
    }
}
