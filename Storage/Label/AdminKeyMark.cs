using System;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Label;

/// <summary>A block beside the labels of a monitor's device that names a new administrator. 'fastblock auth recover'
/// writes it, and the monitor looks for it. Once the monitors have taken the key, it is wiped.
/// docs/internals/on-disk-format.md "Label".</summary>
/// <param name="Name">Name of the client.</param>
/// <param name="Key">Its public key.</param>
internal sealed record AdminKeyMark(string Name, PublicKey Key)
{
    /// <summary>The bytes "FSTBADMN".</summary>
    public const ulong Magic = 0x4E4D4441_42545346;

    public const ushort Version = 1;

    public const int OffsetBytes = (int)(12 * Units.KiB);
    public const int MaxNameBytes = 64;

    internal const int DeviceAt = 16;
    internal const int KeyAt = 32;
    internal const int NameBytesAt = 64;
    internal const int NameAt = 65;

    /// <returns>Null if there is none for the present contents of the device.</returns>
    public static async ReactorTask<AdminKeyMark?> ReadAsync(IBlockDevice device, Guid uuid)
    {
        using AlignedMemory block = new(HeaderBlock.BlockBytes);
        Errno status = await block.Request(IoKind.Read, OffsetBytes, 0, HeaderBlock.BlockBytes).RunAsync(device);
        return status is Errno.None ? TryRead(block.Span(0, HeaderBlock.BlockBytes), uuid) : null;
    }

    /// <summary>Writes the mark durably.</summary>
    /// <param name="mark">Null = wipes it.</param>
    public static async ReactorTask<Errno> WriteAsync(IBlockDevice device, Guid uuid, AdminKeyMark? mark)
    {
        using AlignedMemory block = new(HeaderBlock.BlockBytes);
        mark?.Write(block.Span(0, HeaderBlock.BlockBytes), uuid);
        return await block.Request(IoKind.Write, OffsetBytes, 0, HeaderBlock.BlockBytes, durable: true)
            .RunAsync(device);
    }

    internal void Write(Span<byte> block, Guid device)
    {
        Invariant.Require(Name.Length is > 0 and <= MaxNameBytes);
        block[..HeaderBlock.BlockBytes].Clear();
        HeaderBlock.WriteGuid(block[DeviceAt..], device);
        Key.Write(block[KeyAt..]);
        block[NameBytesAt] = (byte)Encoding.ASCII.GetBytes(Name, block[NameAt..]);
        HeaderBlock.Seal(block, Magic, Version);
    }

    internal static AdminKeyMark? TryRead(ReadOnlySpan<byte> block, Guid device)
    {
        if (HeaderBlock.Check(block, Magic, out ushort version) is not BlockState.Valid || version != Version
            || HeaderBlock.ReadGuid(block[DeviceAt..]) != device || block[NameBytesAt] is 0 or > MaxNameBytes
            || !PublicKey.TryRead(block.Slice(KeyAt, PublicKey.SizeBytes), out PublicKey key))
        {
            return null;
        }
        return new AdminKeyMark(Encoding.ASCII.GetString(block.Slice(NameAt, block[NameBytesAt])), key);
    }
}
