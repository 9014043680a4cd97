using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Nvmf.Pages;

/// <summary>Log of a discovery controller: each subsystem at each address of each gateway, and the discovery
/// subsystem itself.</summary>
internal static class DiscoveryLog
{
    public const int EntryBytes = 1024;

    /// <summary>Types of transports.</summary>
    public const byte Rdma = 1, Tcp = 3;

    private const int SecureChannelAt = 3;
    private const int SubtypeAt = 768;
    private const byte Required = 1;
    private const byte Tls13 = 2;
    private const byte Subsystem = 2;
    private const byte ThisDiscovery = 3;

    // Every gateway gives the same information, and keeps the connection open for events.
    private const ushort SameEverywhere = 1 << 0;
    private const ushort IsPersistent = 1 << 1;

    /// <param name="generation">Grows at each change.</param>
    /// <param name="subsystems">Those that the host may connect to.</param>
    /// <param name="here">Address at which the host reads the log; null = unknown.</param>
    /// <param name="host">NQN of the host that reads the log.</param>
    public static byte[] Write(ulong generation, IReadOnlyCollection<SubsystemInfo> subsystems,
        IReadOnlyList<PortRecord> ports, PortRecord? here, string host = "")
    {
        int most = subsystems.Count * ports.Count + (here is null ? 0 : 1);
        byte[] page = new byte[EntryBytes * (most + 1)];
        BinaryPrimitives.WriteUInt64LittleEndian(page, generation);
        int at = EntryBytes;
        if (here is not null)
        {
            WriteEntry(page.AsSpan(at), ThisDiscovery, Nqns.Discovery, here,
                SameEverywhere | IsPersistent);
            at += EntryBytes;
        }
        foreach (SubsystemInfo subsystem in subsystems)
        {
            bool needsTls = subsystem.TryGetSecured(host, out SecuredHost secured) && secured.HasTls;
            foreach (PortRecord port in ports)
            {
                if (needsTls && port.IsRdma) { continue; } // RDMA has no TLS
                WriteEntry(page.AsSpan(at), Subsystem, subsystem.Nqn, port, flags: 0);
                // Otherwise both stay 0: some hosts take "not required" for "required".
                if (needsTls) { (page[at + SecureChannelAt], page[at + SubtypeAt]) = (Required, Tls13); }
                at += EntryBytes;
            }
        }
        BinaryPrimitives.WriteUInt64LittleEndian(page.AsSpan(8), (ulong)(at / EntryBytes - 1));
        return at == page.Length ? page : page.AsSpan(0, at).ToArray();
    }

    private static void WriteEntry(Span<byte> entry, byte kind, string nqn, PortRecord port, ushort flags)
    {
        entry[0] = port.IsRdma ? Rdma : Tcp;
        entry[1] = port.Address.Address.AddressFamily == AddressFamily.InterNetworkV6 ? (byte)2 : (byte)1;
        entry[2] = kind;
        BinaryPrimitives.WriteUInt16LittleEndian(entry[4..], port.Number);
        BinaryPrimitives.WriteUInt16LittleEndian(entry[6..], 0xFFFF); // any free controller
        BinaryPrimitives.WriteUInt16LittleEndian(entry[8..], NvmfLimits.AdminEntries);
        BinaryPrimitives.WriteUInt16LittleEndian(entry[10..], flags);
        WriteText(entry.Slice(32, 32), port.Address.Port.ToString(CultureInfo.InvariantCulture));
        _ = Encoding.ASCII.GetBytes(nqn, entry[256..512]);
        WriteText(entry.Slice(512, 256), port.Address.Address.ToString());
        // Reliable connections; any kind of fabric; addresses of rdma_cm.
        if (port.IsRdma) { entry.Slice(SubtypeAt, 3).Fill(1); }
    }

    private static void WriteText(Span<byte> field, string text)
    {
        field.Fill((byte)' ');
        _ = Encoding.ASCII.GetBytes(text, field);
    }
}
