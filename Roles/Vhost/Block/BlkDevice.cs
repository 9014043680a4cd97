using System;
using System.Buffers.Binary;
using System.Numerics;
using System.Text;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Roles.Vhost.Virtio;

namespace Fastblock.Roles.Vhost.Block;

/// <summary>The disk as a guest sees it: features, configuration space (virtio 1.2 §5.2.4) and serial number. Lives on
/// the disk's own core; <see cref="BlkChannel"/>s lead to the data.</summary>
internal sealed class BlkDevice(string name, long sizeBytes, bool isReadOnly = false)
{
    /// <summary>Maximum queues: as many as a message can name. QEMU creates one for each processor.</summary>
    public const int MaxQueues = 256;

    public const int SerialBytes = 20;
    public const int ConfigBytes = 60;

    /// <summary>Maximum ranges of one discard or write of zeros.</summary>
    public const int MaxRanges = 16;

    /// <summary>Maximum size of a range: 2 GiB.</summary>
    public const uint MaxRangeSectors = 1 << 22;

    /// <summary>Maximum segments of a request. Rings usually have 128 places, and two of them
    /// are for header and status.</summary>
    private const int MaxSegments = 126;

    private const int WritebackAt = 32;
    private const byte Heads = 255;
    private const byte TrackSectors = 63;

    private int _orphans;

    public string Name => name;
    public long SizeBytes { get; set; } = sizeBytes;

    /// <summary>Smallest I/O that the device reports to the guest.</summary>
    public int BlockBytes { get; set; } = Units.SectorBytes;

    /// <summary>Number of front ends that have connected so far.</summary>
    public long Sessions { get; private set; }

    /// <summary>Requests of disconnected front ends, on all cores. A new front end must wait until they have ended: one
    /// of them could overwrite newer data.</summary>
    public int Orphans => Volatile.Read(ref _orphans);

    /// <summary>True if the driver has chosen a write cache. Every write is durable before it is acknowledged in
    /// any case, so a guest that still assumes a cache only sends needless flushes.</summary>
    public bool IsWriteback { get; private set; }

    public VirtioFeatures Features => VirtioFeatures.BlkSegMax | VirtioFeatures.BlkGeometry
        | VirtioFeatures.BlkBlockSize | VirtioFeatures.BlkFlush | VirtioFeatures.BlkTopology
        | VirtioFeatures.BlkConfigWce
        | VirtioFeatures.BlkMultiQueue | VirtioFeatures.BlkDiscard | VirtioFeatures.BlkWriteZeroes
        | VirtioFeatures.IndirectDescriptors | VirtioFeatures.EventIndex
        | VirtioFeatures.AnyLayout | VirtioFeatures.Version1 | VirtioFeatures.PackedRing
        | VirtioFeatures.ProtocolFeatures | VirtioFeatures.LogAll
        | (isReadOnly ? VirtioFeatures.BlkReadOnly : VirtioFeatures.None);

    /// <summary>Forgets the last guest's choice of a cache. A front end that reconnects has its own copy.</summary>
    /// <returns>Number of the new session.</returns>
    public long BeginSession()
    {
        IsWriteback = false;
        return Sessions++;
    }

    /// <summary>Adds requests whose front end is gone; from any core.</summary>
    public void AddOrphans(int requests) => _ = Interlocked.Add(ref _orphans, requests);

    /// <summary>Writes the current configuration space.</summary>
    public void WriteConfig(Span<byte> config)
    {
        Span<byte> all = stackalloc byte[ConfigBytes];
        all.Clear();
        BinaryPrimitives.WriteInt64LittleEndian(all, SizeBytes / Units.SectorBytes);
        BinaryPrimitives.WriteInt32LittleEndian(all[12..], MaxSegments);
        // Geometry that a BIOS derives from a disk of this size: cylinders, heads, sectors of a track.
        BinaryPrimitives.WriteUInt16LittleEndian(all[16..],
            (ushort)Math.Min(ushort.MaxValue, SizeBytes / Units.SectorBytes / (Heads * TrackSectors)));
        (all[18], all[19]) = (Heads, TrackSectors);
        BinaryPrimitives.WriteInt32LittleEndian(all[20..], BlockBytes);
        all[24] = (byte)BitOperations.Log2((uint)(Units.BlockBytes / BlockBytes)); // blocks in a physical block
        BinaryPrimitives.WriteInt16LittleEndian(all[26..], (short)(Units.BlockBytes / BlockBytes));
        all[WritebackAt] = IsWriteback ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteInt16LittleEndian(all[34..], MaxQueues);
        BinaryPrimitives.WriteUInt32LittleEndian(all[36..], MaxRangeSectors);
        BinaryPrimitives.WriteInt32LittleEndian(all[40..], MaxRanges);
        BinaryPrimitives.WriteInt32LittleEndian(all[44..], 8);
        BinaryPrimitives.WriteUInt32LittleEndian(all[48..], MaxRangeSectors);
        BinaryPrimitives.WriteInt32LittleEndian(all[52..], MaxRanges);
        all[56] = 1; // a write of zeros may free the space
        config.Clear();
        all[..Math.Min(config.Length, ConfigBytes)].CopyTo(config);
    }

    /// <summary>Handles a write of the driver to the configuration space, which may change only one byte.</summary>
    /// <returns>False for any other byte.</returns>
    public bool TryChangeConfig(int offset, ReadOnlySpan<byte> bytes)
    {
        if (offset != WritebackAt || bytes.Length != 1 || bytes[0] > 1) { return false; }
        IsWriteback = bytes[0] == 1;
        return true;
    }

    /// <summary>Returns the bytes of the serial number. A longer name is cut.</summary>
    public byte[] Serial()
    {
        byte[] serial = new byte[SerialBytes];
        byte[] text = Encoding.UTF8.GetBytes(name);
        text.AsSpan(0, Math.Min(text.Length, SerialBytes)).CopyTo(serial);
        return serial;
    }
}
