using System;
using System.Runtime.InteropServices;

namespace Fastblock.Roles.Nvmf.Wire;

/// <summary>One submission queue entry as it arrives: 64 bytes, little-endian.</summary>
[StructLayout(LayoutKind.Explicit, Size = SizeBytes)]
internal struct NvmeCommand
{
    public const int SizeBytes = 64;

    [FieldOffset(0)] public byte Opcode;

    /// <summary>Bits 0 and 1: 1 = first of a fused pair, 2 = second.</summary>
    [FieldOffset(1)] public byte Flags;
    [FieldOffset(2)] public ushort Cid;
    [FieldOffset(4)] public uint Nsid;

    /// <summary>Type of a fabrics command, in the place of the namespace.</summary>
    [FieldOffset(4)] public byte FabricsType;
    [FieldOffset(24)] public ulong SglAddress;
    [FieldOffset(32)] public uint SglBytes;

    /// <summary>Key of a keyed block, whose length has only the three bytes before it.</summary>
    [FieldOffset(35)] public uint SglKey;
    [FieldOffset(39)] public byte SglType;
    [FieldOffset(40)] public uint Cdw10;
    [FieldOffset(44)] public uint Cdw11;
    [FieldOffset(48)] public uint Cdw12;
    [FieldOffset(52)] public uint Cdw13;
    [FieldOffset(56)] public uint Cdw14;
    [FieldOffset(60)] public uint Cdw15;

    /// <summary>First block of an I/O command.</summary>
    [FieldOffset(40)] public ulong Lba;

    /// <summary>Value of a Property Set.</summary>
    [FieldOffset(48)] public ulong PropertyValue;

    /// <summary>Data block within the capsule, from its start.</summary>
    public const byte SglInCapsule = 0x01;

    /// <summary>Data that the transport moves on its own.</summary>
    public const byte SglTransport = 0x5A;

    /// <summary>Block of the host's memory that RDMA reaches by a key.</summary>
    public const byte SglKeyed = 0x40;

    /// <summary>The same, and the answer may invalidate the key.</summary>
    public const byte SglKeyedOnce = 0x4F;

    public const uint KeyedBytesMax = 0xFF_FFFF;

    /// <summary>True if data goes to the host, as one bit of every opcode says.</summary>
    public readonly bool Reads => ((Opcode == NvmeOpcode.Fabrics ? FabricsType : Opcode) & 2) != 0;

    public readonly int Fuse => Flags & 3;

    /// <summary>Number of blocks of an I/O command, at least 1.</summary>
    public readonly int Blocks => (int)(Cdw12 & 0xFFFF) + 1;

    public static NvmeCommand Read(ReadOnlySpan<byte> bytes) => MemoryMarshal.Read<NvmeCommand>(bytes);

    public readonly void Write(Span<byte> bytes) => MemoryMarshal.Write(bytes, in this);
}
