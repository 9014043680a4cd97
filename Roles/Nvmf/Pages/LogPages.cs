using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Text;
using Fastblock.Roles.Nvmf.Wire;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Nvmf.Pages;

/// <summary>Log pages of a controller with volumes. Pure: facts in, bytes out.</summary>
internal static class LogPages
{
    public const byte Supported = 0x00;
    public const byte Errors = 0x01;
    public const byte Health = 0x02;
    public const byte Firmware = 0x03;
    public const byte ChangedNamespaces = 0x04;
    public const byte Effects = 0x05;
    public const byte Ana = 0x0C;
    public const byte Discovery = 0x70;
    public const byte Reservations = 0x80;

    public const int ErrorBytes = 64;
    public const int HealthBytes = 512;
    public const int FirmwareBytes = 512;
    public const int ChangedBytes = 4096;
    public const int EffectsBytes = 4096;
    public const int SupportedBytes = 1024;
    public const int NoticeBytes = 64;

    private const int AnaHeaderBytes = 16;
    private const int AnaGroupBytes = 32;

    private static readonly byte[] All =
        [Supported, Errors, Health, Firmware, ChangedNamespaces, Effects, Ana, Reservations];

    public static void WriteSupported(Span<byte> page)
    {
        page[..SupportedBytes].Clear();
        foreach (byte log in All) { page[log * 4] = 1; }
    }

    /// <summary>Writes the newest error; all zeros if there was none.</summary>
    public static void WriteError(Span<byte> page, in ErrorEntry error, bool isRdma)
    {
        page[..ErrorBytes].Clear();
        if (error.Count == 0) { return; }
        BinaryPrimitives.WriteUInt64LittleEndian(page, error.Count);
        BinaryPrimitives.WriteUInt16LittleEndian(page[8..], error.Queue);
        BinaryPrimitives.WriteUInt16LittleEndian(page[10..], error.Cid);
        BinaryPrimitives.WriteUInt16LittleEndian(page[12..], (ushort)(error.Status << 1));
        BinaryPrimitives.WriteUInt16LittleEndian(page[14..], 0xFFFF); // no field of the command is named
        BinaryPrimitives.WriteUInt64LittleEndian(page[16..], error.Lba);
        BinaryPrimitives.WriteUInt32LittleEndian(page[24..], error.Nsid);
        page[29] = isRdma ? DiscoveryLog.Rdma : DiscoveryLog.Tcp;
    }

    /// <summary>Writes the health log. A cluster has no temperature and no wear: those fields say "normal".</summary>
    public static void WriteHealth(Span<byte> page, in HealthFacts facts)
    {
        page[..HealthBytes].Clear();
        BinaryPrimitives.WriteUInt16LittleEndian(page[1..], 298); // 25 °C in kelvin
        page[3] = 100; // percent of spare space
        page[4] = 10;
        // thousands of 512-byte units, rounded up
        BinaryPrimitives.WriteUInt64LittleEndian(page[32..], (facts.ReadBytes + 511_999) / 512_000);
        BinaryPrimitives.WriteUInt64LittleEndian(page[48..], (facts.WrittenBytes + 511_999) / 512_000);
        BinaryPrimitives.WriteUInt64LittleEndian(page[64..], facts.Reads);
        BinaryPrimitives.WriteUInt64LittleEndian(page[80..], facts.Writes);
        BinaryPrimitives.WriteUInt64LittleEndian(page[128..], facts.UpHours);
        BinaryPrimitives.WriteUInt64LittleEndian(page[176..], facts.Errors);
    }

    public static void WriteFirmware(Span<byte> page, string firmware)
    {
        page[..FirmwareBytes].Clear();
        page[0] = 1;
        page.Slice(8, 8).Fill((byte)' ');
        _ = Encoding.ASCII.GetBytes(firmware.AsSpan(0, Math.Min(firmware.Length, 8)), page[8..]);
    }

    /// <summary>Writes the volumes that have changed since the log was last read. More than 1024 are reported
    /// as "many".</summary>
    public static void WriteChanged(Span<byte> page, IReadOnlyCollection<uint> changed)
    {
        page[..ChangedBytes].Clear();
        if (changed.Count > ChangedBytes / 4)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(page, uint.MaxValue);
            return;
        }
        int at = 0;
        foreach (uint nsid in changed)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(page[at..], nsid);
            at += 4;
        }
    }

    /// <summary>Writes which commands exist, and which of them change data. Compare exists only as half of a fused
    /// pair, which the controller's page announces.</summary>
    public static void WriteEffects(Span<byte> page, IdentifyPages.Offers offers)
    {
        const uint Exists = 1, ChangesData = 1 << 1;
        page[..EffectsBytes].Clear();
        ReadOnlySpan<byte> admin = [NvmeOpcode.GetLogPage, NvmeOpcode.Identify, NvmeOpcode.Abort,
            NvmeOpcode.SetFeatures, NvmeOpcode.GetFeatures, NvmeOpcode.AsyncEvent, NvmeOpcode.KeepAlive];
        foreach (byte opcode in admin) { Set(page, opcode, Exists); }
        Span<byte> io = page[1024..];
        Set(io, NvmeOpcode.Flush, Exists);
        Set(io, NvmeOpcode.Read, Exists);
        Set(io, NvmeOpcode.Write, Exists | ChangesData);
        Set(io, NvmeOpcode.WriteZeroes, Exists | ChangesData);
        Set(io, NvmeOpcode.DatasetManagement, Exists | ChangesData);
        if (!offers.Reservations) { return; }
        ReadOnlySpan<byte> reservations = [NvmeOpcode.ReservationRegister, NvmeOpcode.ReservationReport,
            NvmeOpcode.ReservationAcquire, NvmeOpcode.ReservationRelease];
        foreach (byte opcode in reservations) { Set(io, opcode, Exists); }

        static void Set(Span<byte> table, byte opcode, uint effects) =>
            BinaryPrimitives.WriteUInt32LittleEndian(table[(opcode * 4)..], effects);
    }

    /// <summary>Length of the ANA log.</summary>
    public static int AnaBytes(int groups, bool hasMembers) =>
        AnaHeaderBytes + groups * (AnaGroupBytes + (hasMembers ? 4 : 0));

    /// <param name="hasMembers">False if the host wants only the groups, without their volumes.</param>
    public static void WriteAna(Span<byte> page, ulong changes, IReadOnlyList<AnaGroup> groups, bool hasMembers)
    {
        page[..AnaBytes(groups.Count, hasMembers)].Clear();
        BinaryPrimitives.WriteUInt64LittleEndian(page, changes);
        BinaryPrimitives.WriteUInt16LittleEndian(page[8..], (ushort)groups.Count);
        int at = AnaHeaderBytes;
        foreach (AnaGroup group in groups)
        {
            Span<byte> one = page[at..];
            BinaryPrimitives.WriteUInt32LittleEndian(one, group.Nsid);
            BinaryPrimitives.WriteUInt32LittleEndian(one[4..], hasMembers ? 1u : 0);
            BinaryPrimitives.WriteUInt64LittleEndian(one[8..], group.Changes);
            one[16] = (byte)group.State;
            at += AnaGroupBytes;
            if (!hasMembers) { continue; }
            BinaryPrimitives.WriteUInt32LittleEndian(page[at..], group.Nsid);
            at += 4;
        }
    }

    /// <summary>Length of the reservation report.</summary>
    public static int ReservationBytes(ReservationInfo now) => 64 * (now.Registrants.Count + 1);

    /// <summary>Writes the reservation report, in its form for host identifiers of 128 bits.</summary>
    /// <param name="host">Host that asks. Its controller is <paramref name="controller"/>; those of others are not
    /// named.</param>
    public static void WriteReservation(Span<byte> page, ReservationInfo now, Guid host, ushort controller)
    {
        page[..ReservationBytes(now)].Clear();
        BinaryPrimitives.WriteUInt32LittleEndian(page, now.Generation);
        page[4] = (byte)now.Kind;
        BinaryPrimitives.WriteUInt16LittleEndian(page[5..], (ushort)now.Registrants.Count);
        page[9] = 1; // reservations outlive every gateway
        int at = 64;
        foreach (RegistrantInfo one in now.Registrants)
        {
            Span<byte> entry = page[at..];
            BinaryPrimitives.WriteUInt16LittleEndian(entry, one.Host == host ? controller : ushort.MaxValue);
            entry[2] = now.IsHolder(one.Host) ? (byte)1 : (byte)0;
            BinaryPrimitives.WriteUInt64LittleEndian(entry[8..], one.Key);
            _ = one.Host.TryWriteBytes(entry[16..], bigEndian: true, out _);
            at += 64;
        }
    }

    /// <summary>Writes one piece of news about a reservation.</summary>
    /// <param name="count">Number of this one, from 1; 0 = there is none.</param>
    /// <param name="left">Number of unread ones, this one included.</param>
    public static void WriteNotice(Span<byte> page, ulong count, ReservationNotice notice, int left, uint nsid)
    {
        page[..NoticeBytes].Clear();
        if (count == 0) { return; }
        BinaryPrimitives.WriteUInt64LittleEndian(page, count);
        page[8] = (byte)notice;
        page[9] = (byte)Math.Clamp(left - 1, 0, 255);
        BinaryPrimitives.WriteUInt32LittleEndian(page[12..], nsid);
    }

    /// <summary>A command that failed.</summary>
    /// <param name="Count">Number of errors so far; 0 = none.</param>
    internal readonly record struct ErrorEntry(ulong Count, ushort Queue, ushort Cid, ushort Status, ulong Lba,
        uint Nsid);

    internal readonly record struct HealthFacts(ulong Reads, ulong ReadBytes, ulong Writes, ulong WrittenBytes,
        ulong UpHours, ulong Errors);
}
