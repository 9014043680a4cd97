using Fastblock.Native.Base;

namespace Fastblock.Roles.Nvmf.Pages;

/// <summary>Limits that hosts are told, or that bound what they can use.</summary>
internal static class NvmfLimits
{
    /// <summary>Largest read or write: 2^8 pages of 4 KiB.</summary>
    public const int TransferBytes = (int)Units.MiB;

    /// <summary><see cref="TransferBytes"/> as a power of two of pages.</summary>
    public const byte TransferShift = 8;

    /// <summary>Data that a command may bring with itself.</summary>
    public const int CapsuleDataBytes = (int)(16 * Units.KiB);

    /// <summary>The same for admin commands.</summary>
    public const int AdminDataBytes = (int)(8 * Units.KiB);

    /// <summary>Largest piece of data that a host is asked for at a time, and longest data PDU.</summary>
    public const int PieceBytes = (int)(512 * Units.KiB);

    /// <summary>Entries of an I/O queue.</summary>
    public const int QueueEntries = 256;

    /// <summary>Entries of an admin queue.</summary>
    public const int AdminEntries = 32;

    /// <summary>I/O queues of one controller.</summary>
    public const int Queues = 32;

    /// <summary>Controllers of one gateway: their numbers must be unique in the cluster.</summary>
    public const int Controllers = 1023;

    /// <summary>Connections of one core. Further ones are closed at once.</summary>
    public const int Connections = 512;

    /// <summary>Those of them that are over RDMA. All their requests fit one completion queue, and their slots lock at
    /// most 82 MiB.</summary>
    public const int RdmaConnections = 160;

    /// <summary>Entries of a queue over RDMA.</summary>
    public const int RdmaEntries = 128;

    /// <summary>Data that a command may bring with itself over RDMA. Linux 5.4 to 5.12 damages more.</summary>
    public const int RdmaCapsuleDataBytes = (int)(4 * Units.KiB);

    /// <summary>Connections of one core that have ended, but not all of their I/O.</summary>
    public const int Lingering = 8 * Connections;

    /// <summary>Events that a host may ask for at a time, zero-based. One at a time: the next request then proves that
    /// the host has taken the last event.</summary>
    public const byte AsyncEvents = 0;
}
