using System;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Label;

/// <summary>The two blocks that hold a <see cref="MachineMark"/>, by their offsets.</summary>
internal enum MarkPlace
{
    /// <summary>Names the machine that has the disk, or had it last.</summary>
    User = 24 * 1024,

    /// <summary>Names the machine that was the last to try for the disk.</summary>
    Contender = 28 * 1024,
}

internal enum MarkState : byte
{
    /// <summary>The OSD runs on that machine, or did not stop cleanly.</summary>
    InUse = 0,

    /// <summary>The machine still waits for the former one to end.</summary>
    Pending = 1,

    /// <summary>The OSD has stopped cleanly, and writes no more.</summary>
    Released = 2,
}

/// <summary>A block in the label area that names a machine. The kernel's locks do not reach a second machine that sees
/// the disk. docs/internals/on-disk-format.md "Machine of an OSD".</summary>
/// <param name="JoinedAs">The host as which the machine has joined the cluster; empty = unknown.</param>
internal sealed record MachineMark(string Machine, string JoinedAs = "", MarkState State = MarkState.InUse)
{
    /// <summary>The bytes "FSTBHOST".</summary>
    public const ulong Magic = 0x54534F48_42545346;

    public const ushort Version = 1;

    private const int DeviceAt = 16;
    private const int NameAt = 32;
    private const int NameBytes = 256;
    private const int StateAt = NameAt + NameBytes;
    private const int JoinedAsAt = StateAt + 1;

    /// <summary>True if both name one machine. Two with equal names differ by the hosts as which they have joined.
    /// </summary>
    public bool IsOfMachineOf(MachineMark other) =>
        Machine == other.Machine && (JoinedAs == other.JoinedAs || JoinedAs.Length == 0 || other.JoinedAs.Length == 0);

    /// <returns>Null if the OSD with this uuid has left no mark, or it cannot be read.</returns>
    public static async ReactorTask<MachineMark?> ReadAsync(IBlockDevice device, MarkPlace place, Guid uuid)
    {
        using AlignedMemory block = new(HeaderBlock.BlockBytes);
        Errno status = await block.Request(IoKind.Read, (long)place, 0, HeaderBlock.BlockBytes).RunAsync(device);
        return status is Errno.None ? MarkIn(block.Span(0, HeaderBlock.BlockBytes), uuid) : null;
    }

    /// <summary>Writes the mark, durably.</summary>
    public async ReactorTask<Errno> WriteAsync(IBlockDevice device, MarkPlace place, Guid uuid)
    {
        using AlignedMemory block = new(HeaderBlock.BlockBytes);
        Write(block.Span(0, HeaderBlock.BlockBytes), uuid);
        return await block.Request(IoKind.Write, (long)place, 0, HeaderBlock.BlockBytes, durable: true)
            .RunAsync(device);
    }

    private static MachineMark? MarkIn(ReadOnlySpan<byte> block, Guid uuid)
    {
        bool isValid = HeaderBlock.Check(block, Magic, out ushort version) is BlockState.Valid && version == Version;
        if (!isValid || HeaderBlock.ReadGuid(block[DeviceAt..]) != uuid) { return null; }
        return new MachineMark(NameIn(block[NameAt..]), NameIn(block[JoinedAsAt..]), (MarkState)block[StateAt]);
    }

    private static string NameIn(ReadOnlySpan<byte> field) =>
        Encoding.UTF8.GetString(field[..NameBytes].TrimEnd((byte)0));

    private void Write(Span<byte> block, Guid uuid)
    {
        block.Clear();
        HeaderBlock.WriteGuid(block[DeviceAt..], uuid);
        _ = Encoding.UTF8.GetBytes(Machine, block.Slice(NameAt, NameBytes));
        block[StateAt] = (byte)State;
        _ = Encoding.UTF8.GetBytes(JoinedAs, block.Slice(JoinedAsAt, NameBytes));
        HeaderBlock.Seal(block, Magic, Version);
    }
}
