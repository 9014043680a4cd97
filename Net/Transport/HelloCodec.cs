using System;
using System.Buffers.Binary;

namespace Fastblock.Net.Transport;

/// <summary>The body of a hello frame, little-endian; docs/internals/wire-protocol.md §2. It may grow: a reader needs
/// the first 64 bytes. It reads known fields that are missing as zeros, and ignores bytes that it does not know.
/// <code>
///  0 version   2 role   3 reserved   4 node id   8 shard   10 the sender's shard + 1, if another   12 level
/// 16 features   24 reserved
/// 32 cluster uuid (RFC 4122 order)   48 instance uuid   64 RDMA   65 control   66 trunk   67 reserved
/// 88 machine: the boot id of its kernel   only with an offer of a trunk: 104 thread   120 ticket
/// </code></summary>
internal static class HelloCodec
{
    public const int SizeBytes = 104;

    /// <summary>Length of a body with a <see cref="TrunkOffer"/>.</summary>
    public const int OfferBytes = 136;

    /// <summary>Length of the shortest body that is read as a hello: that of the first version.</summary>
    public const int MinBytes = 64;

    /// <summary>Length of the longest body that is read as a hello, and of the longest refusal text.</summary>
    public const int MaxBytes = 1024;

    public static int BytesOf(in Hello hello) => hello.Trunk is null ? SizeBytes : OfferBytes;

    public static void Write(Span<byte> to, in Hello hello)
    {
        to = to[..BytesOf(in hello)];
        to.Clear();
        BinaryPrimitives.WriteUInt16LittleEndian(to, hello.Version);
        to[2] = (byte)hello.Role;
        BinaryPrimitives.WriteUInt32LittleEndian(to[4..], hello.NodeId);
        BinaryPrimitives.WriteUInt16LittleEndian(to[8..], hello.Shard);
        BinaryPrimitives.WriteUInt16LittleEndian(to[10..], (ushort)((hello.FromShard + 1) ?? 0));
        BinaryPrimitives.WriteUInt32LittleEndian(to[12..], hello.Level);
        BinaryPrimitives.WriteUInt64LittleEndian(to[16..], (ulong)hello.Features | FeaturesForPrevious(hello.Role));
        _ = hello.Cluster.TryWriteBytes(to[32..], bigEndian: true, out _);
        _ = hello.Instance.TryWriteBytes(to[48..], bigEndian: true, out _);
        (to[64], to[65]) = ((byte)hello.Rdma, hello.IsControl ? (byte)1 : (byte)0);
        _ = hello.Machine.TryWriteBytes(to[88..], bigEndian: true, out _);
        to[66] = (byte)((hello.TakesTrunk ? 1 : 0) | (hello.Trunk is null ? 0 : 2));
        _ = hello.Trunk?.Thread.TryWriteBytes(to[104..], bigEndian: true, out _);
        _ = hello.Trunk?.Ticket.TryWriteBytes(to[120..], bigEndian: true, out _);
    }

    /// <returns>False if the body is too short or too long. The gate judges the contents.</returns>
    public static bool TryRead(ReadOnlySpan<byte> body, out Hello hello)
    {
        hello = default;
        if (body.Length is < MinBytes or > MaxBytes) { return false; }
        int fromShard = BinaryPrimitives.ReadUInt16LittleEndian(body[10..]);
        hello = new Hello
        {
            Version = BinaryPrimitives.ReadUInt16LittleEndian(body),
            Role = (PeerRole)body[2],
            NodeId = BinaryPrimitives.ReadUInt32LittleEndian(body[4..]),
            Shard = BinaryPrimitives.ReadUInt16LittleEndian(body[8..]),
            FromShard = fromShard == 0 ? null : (ushort)(fromShard - 1),
            Level = BinaryPrimitives.ReadUInt32LittleEndian(body[12..]),
            Features = (HelloFeatures)BinaryPrimitives.ReadUInt64LittleEndian(body[16..]),
            Cluster = new Guid(body.Slice(32, 16), bigEndian: true),
            Instance = new Guid(body.Slice(48, 16), bigEndian: true),
            Rdma = body.Length < SizeBytes || body[64] > (byte)RdmaMode.Require ? RdmaMode.Off : (RdmaMode)body[64],
            IsControl = body.Length >= SizeBytes && body[65] == 1,
            TakesTrunk = body.Length >= SizeBytes && body[66] == 1,
            Trunk = body.Length < OfferBytes || body[66] != 2 ? null : new TrunkOffer(
                new Guid(body.Slice(104, 16), bigEndian: true), new Guid(body.Slice(120, 16), bigEndian: true)),
            Machine = body.Length < SizeBytes ? Guid.Empty : new Guid(body.Slice(88, 16), bigEndian: true),
        };
        return true;
    }

    private static ulong FeaturesForPrevious(PeerRole role) => role switch
    {
        PeerRole.Osd => Previous.OsdFeatures,
        PeerRole.Mon => Previous.MonFeatures,
        _ => Previous.ClientFeatures,
    };
}
