using System;
using System.IO;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Storage.Device;
using Microsoft.Win32.SafeHandles;

namespace Fastblock.Storage.Label;

/// <summary>A block in the label area that names the machine on which an OSD has last started. The kernel's locks do
/// not reach a second machine that sees the disk. Its methods block. docs/internals/on-disk-format.md "Machine of an
/// OSD".</summary>
internal static class MachineMark
{
    /// <summary>The bytes "FSTBHOST".</summary>
    public const ulong Magic = 0x54534F48_42545346;

    public const ushort Version = 1;
    public const int OffsetBytes = (int)(24 * Units.KiB);

    private const int DeviceAt = 16;
    private const int NameAt = 32;
    private const int NameBytes = 256;

    /// <returns>Null if the OSD with this uuid has left no mark.</returns>
    public static string? Read(UringFile file, Guid device)
    {
        using SafeFileHandle handle = new(file.Fd, ownsHandle: false);
        using AlignedMemory memory = new(HeaderBlock.BlockBytes);
        Span<byte> block = memory.Span(0, HeaderBlock.BlockBytes);
        try
        {
            _ = RandomAccess.Read(handle, block, OffsetBytes);
        }
        catch (IOException)
        {
            return null; // the next write repairs a bad sector
        }
        bool isValid = HeaderBlock.Check(block, Magic, out ushort version) is BlockState.Valid && version == Version;
        return isValid && HeaderBlock.ReadGuid(block[DeviceAt..]) == device
            ? Encoding.UTF8.GetString(block.Slice(NameAt, NameBytes).TrimEnd((byte)0)) : null;
    }

    /// <summary>Writes the mark, durably.</summary>
    public static void Write(UringFile file, Guid device, string machine)
    {
        using SafeFileHandle handle = new(file.Fd, ownsHandle: false);
        using AlignedMemory memory = new(HeaderBlock.BlockBytes);
        Span<byte> block = memory.Span(0, HeaderBlock.BlockBytes);
        block.Clear();
        HeaderBlock.WriteGuid(block[DeviceAt..], device);
        _ = Encoding.UTF8.GetBytes(machine, block.Slice(NameAt, NameBytes));
        HeaderBlock.Seal(block, Magic, Version);
        RandomAccess.Write(handle, block, OffsetBytes);
        RandomAccess.FlushToDisk(handle);
    }
}
