using System;
using System.Buffers.Binary;
using System.Numerics;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Nvmf.Pages;

/// <summary>Pages of the Identify command, 4096 bytes each. Pure: facts in, bytes out.</summary>
internal static class IdentifyPages
{
    public const int SizeBytes = 4096;

    /// <summary>1.4. Later versions require more pages.</summary>
    public const uint Version = 0x0001_0400;

    /// <summary>Events that a host can ask for: changed namespaces, ANA states.</summary>
    public const uint Events = NamespaceEvents | AnaEvents;
    public const uint NamespaceEvents = 1 << 8;
    public const uint AnaEvents = 1 << 11;
    public const uint DiscoveryEvents = 1u << 31;

    /// <summary>Not a bit of the feature: such events are always sent.</summary>
    public const uint ReservationEvents = 1;

    // Optional commands of the NVM command set.
    private const ushort DatasetManagement = 1 << 2;
    private const ushort WriteZeroes = 1 << 3;
    private const ushort Reservations = 1 << 5;

    /// <summary>Writes the page of a controller.</summary>
    /// <param name="firmware">Version of this program.</param>
    /// <param name="isDiscovery">True for a discovery controller, which has no volumes.</param>
    /// <param name="offers">Optional abilities of the cluster behind it.</param>
    /// <param name="isRdma">True if the host has connected over RDMA.</param>
    public static void WriteController(Span<byte> page, SubsystemInfo subsystem, ushort controller, string firmware,
        bool isDiscovery, Offers offers, bool isRdma = false)
    {
        page[..SizeBytes].Clear();
        WriteText(page.Slice(4, 20), subsystem.Serial);
        WriteText(page.Slice(24, 40), subsystem.Model);
        WriteText(page.Slice(64, 8), firmware);
        page[77] = NvmfLimits.TransferShift;
        BinaryPrimitives.WriteUInt16LittleEndian(page[78..], controller);
        BinaryPrimitives.WriteUInt32LittleEndian(page[80..], Version);
        BinaryPrimitives.WriteUInt32LittleEndian(page[92..], isDiscovery ? DiscoveryEvents : Events);
        BinaryPrimitives.WriteUInt32LittleEndian(page[96..], 1); // host ids of 128 bits
        page[111] = isDiscovery ? (byte)2 : (byte)1;
        page[258] = 3; // aborts at a time, zero-based
        page[259] = NvmfLimits.AsyncEvents;
        page[260] = 1 | 1 << 1; // one firmware slot, which cannot be written
        page[261] = (byte)(isDiscovery ? 1 << 2 : 1 << 1 | 1 << 2); // log pages: effects, any offset
        page[262] = 0; // one entry in the error log
        BinaryPrimitives.WriteUInt16LittleEndian(page[320..], 1); // keep-alive in units of 100 ms
        BinaryPrimitives.WriteUInt16LittleEndian(page[514..],
            (ushort)(isRdma ? NvmfLimits.RdmaEntries : NvmfLimits.QueueEntries));
        // SGLs, in capsules too; otherwise with keys, or moved by the transport
        BinaryPrimitives.WriteUInt32LittleEndian(page[536..], 1 | 1 << 20 | (isRdma ? 1u << 2 : 1u << 21));
        _ = Encoding.ASCII.GetBytes(subsystem.Nqn, page[768..1024]);
        if (isDiscovery) { return; }
        page[76] = 1 << 0 | 1 << 1 | 1 << 3; // several ports and controllers; ANA
        BinaryPrimitives.WriteUInt16LittleEndian(page[266..], 353); // warning temperature, 80 °C in kelvin
        BinaryPrimitives.WriteUInt16LittleEndian(page[268..], 363);
        page[342] = 10; // seconds that a path may be in transition
        // optimized, non-optimized, inaccessible, change; groups never change
        page[343] = 1 << 0 | 1 << 1 | 1 << 2 | 1 << 4 | 1 << 6;
        BinaryPrimitives.WriteUInt32LittleEndian(page[344..], ClusterLimits.MaxNamespaces);
        BinaryPrimitives.WriteUInt32LittleEndian(page[348..], ClusterLimits.MaxNamespaces);
        page[512] = 0x66; // 64 bytes
        page[513] = 0x44; // 16 bytes
        BinaryPrimitives.WriteUInt32LittleEndian(page[516..], ClusterLimits.MaxNamespaces);
        int commands = DatasetManagement | WriteZeroes | (offers.Reservations ? Reservations : 0);
        BinaryPrimitives.WriteUInt16LittleEndian(page[520..], (ushort)commands);
        page[522] = offers.CompareAndWrite ? (byte)1 : (byte)0;
        page[525] = 3 << 1; // no write cache: what is answered is durable; a flush can name all volumes
        BinaryPrimitives.WriteUInt32LittleEndian(page[540..], ClusterLimits.MaxNamespaces);
        int capsuleBytes = isRdma ? NvmfLimits.RdmaCapsuleDataBytes : NvmfLimits.CapsuleDataBytes;
        BinaryPrimitives.WriteInt32LittleEndian(page[1792..], (64 + capsuleBytes) / 16);
        BinaryPrimitives.WriteUInt32LittleEndian(page[1796..], 1);
        page[1803] = 1; // one SGL descriptor
    }

    /// <summary>Writes the page of a volume.</summary>
    public static void WriteNamespace(Span<byte> page, in VolumeFacts volume, Offers offers)
    {
        page[..SizeBytes].Clear();
        ulong blocks = (ulong)(volume.SizeBytes / volume.BlockBytes);
        for (int at = 0; at < 24; at += 8) { BinaryPrimitives.WriteUInt64LittleEndian(page[at..], blocks); }
        page[24] = 1 << 4; // preferred sizes are named
        if (volume.AtomicBytes > 0)
        {
            page[24] |= 1 << 1;
            ushort atomic = (ushort)(volume.AtomicBytes / volume.BlockBytes - 1);
            BinaryPrimitives.WriteUInt16LittleEndian(page[34..], atomic);
            BinaryPrimitives.WriteUInt16LittleEndian(page[36..], atomic);
            BinaryPrimitives.WriteUInt16LittleEndian(page[40..], atomic);
            BinaryPrimitives.WriteUInt16LittleEndian(page[44..], atomic);
        }
        page[30] = 1; // shared by controllers
        // Reservations persist; all six types; "ignore existing key" means what it does since NVMe 1.3.
        page[31] = offers.Reservations ? (byte)0xFF : (byte)0;
        page[33] = 1 | 1 << 3; // freed blocks read as zeros; Write Zeroes can free
        BinaryPrimitives.WriteUInt64LittleEndian(page[48..], blocks * (ulong)volume.BlockBytes);
        ushort preferred = (ushort)(Units.BlockBytes / volume.BlockBytes - 1);
        for (int at = 64; at <= 72; at += 2) { BinaryPrimitives.WriteUInt16LittleEndian(page[at..], preferred); }
        BinaryPrimitives.WriteUInt32LittleEndian(page[92..], volume.Nsid); // its ANA group
        page[99] = volume.IsReadOnly ? (byte)1 : (byte)0;
        _ = volume.Uuid.TryWriteBytes(page.Slice(104, 16), bigEndian: true, out _);
        page[130] = (byte)BitOperations.Log2((uint)volume.BlockBytes);
    }

    /// <summary>Writes the limits of commands without data.</summary>
    public static void WriteLimits(Span<byte> page)
    {
        page[..SizeBytes].Clear();
        page[1] = 13; // 2^13 pages of 4 KiB are filled with zeros at once: 65,536 blocks of 512 bytes
    }

    /// <summary>Writes the numbers of volumes, at most 1024.</summary>
    /// <param name="numbers">In ascending order.</param>
    public static void WriteList(Span<byte> page, ReadOnlySpan<uint> numbers)
    {
        page[..SizeBytes].Clear();
        for (int i = 0; i < Math.Min(numbers.Length, SizeBytes / 4); i++)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(page[(i * 4)..], numbers[i]);
        }
    }

    /// <summary>Writes the identifiers of a volume: NGUID and UUID.</summary>
    public static void WriteDescriptors(Span<byte> page, Guid uuid)
    {
        page[..SizeBytes].Clear();
        for (int i = 0; i < 2; i++)
        {
            Span<byte> one = page[(i * 20)..];
            one[0] = (byte)(2 + i);
            one[1] = 16;
            _ = uuid.TryWriteBytes(one[4..], bigEndian: true, out _);
        }
    }

    /// <summary>Writes text as the specification wants it: ASCII, filled up with spaces.</summary>
    private static void WriteText(Span<byte> field, string text)
    {
        field.Fill((byte)' ');
        _ = Encoding.ASCII.GetBytes(text.AsSpan(0, Math.Min(text.Length, field.Length)), field);
    }

    /// <summary>Optional abilities that hosts are told of. OSDs of older versions refuse a comparison.</summary>
    internal readonly record struct Offers(bool CompareAndWrite, bool Reservations);
}
