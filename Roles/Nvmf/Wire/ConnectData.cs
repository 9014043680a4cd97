using System;
using System.Buffers.Binary;
using System.Text;

namespace Fastblock.Roles.Nvmf.Wire;

/// <summary>Data of a Connect command: who connects, and to what.</summary>
/// <param name="Controller">FFFFh = a new one (admin queue).</param>
internal sealed record ConnectData(Guid HostId, ushort Controller, string Subsystem, string Host)
{
    public const int SizeBytes = 1024;

    /// <summary>Longest NQN in bytes.</summary>
    public const int NqnBytesMax = 223;

    public const ushort AnyController = 0xFFFF;

    /// <summary>Bytes of the command itself in which fields begin, for an answer that names the wrong one.</summary>
    public const uint PlaceOfQueue = 42, PlaceOfEntries = 44;

    private const int ControllerAt = 16;
    private const int SubsystemAt = 256;
    private const int HostAt = 512;

    /// <summary>Reads the data. Text that is no NQN comes back empty.</summary>
    public static ConnectData Read(ReadOnlySpan<byte> data) => new(new Guid(data[..16], bigEndian: true),
        BinaryPrimitives.ReadUInt16LittleEndian(data[ControllerAt..]), TextOf(data[SubsystemAt..HostAt]),
        TextOf(data[HostAt..(HostAt + 256)]));

    public void Write(Span<byte> into)
    {
        into[..SizeBytes].Clear();
        _ = HostId.TryWriteBytes(into, bigEndian: true, out _);
        BinaryPrimitives.WriteUInt16LittleEndian(into[ControllerAt..], Controller);
        _ = Encoding.ASCII.GetBytes(Subsystem, into[SubsystemAt..]);
        _ = Encoding.ASCII.GetBytes(Host, into[HostAt..]);
    }

    /// <summary>Byte of the data in which a field begins, for an answer that names the wrong one.</summary>
    public static ushort PlaceOfController => ControllerAt;

    /// <inheritdoc cref="PlaceOfController"/>
    public static ushort PlaceOfSubsystem => SubsystemAt;

    /// <inheritdoc cref="PlaceOfController"/>
    public static ushort PlaceOfHost => HostAt;

    private static string TextOf(ReadOnlySpan<byte> field)
    {
        int end = field.IndexOf((byte)0);
        if (end is < 1 or > NqnBytesMax) { return ""; }
        foreach (byte one in field[..end])
        {
            if (one is < 0x21 or > 0x7E) { return ""; }
        }
        return Encoding.ASCII.GetString(field[..end]);
    }
}
