using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>The header of a qcow2 file, as QEMU's specification of the format has it. Numbers are big-endian.</summary>
internal readonly record struct Qcow2Header(int ClusterBits, long SizeBytes, ulong L1Offset, ulong RefcountOffset,
    uint RefcountClusters)
{
    public const int MaxClusterBits = 21, SubclustersPerCluster = 32;

    /// <summary>Bit of a table's entry: the cluster has exactly one reference.</summary>
    public const ulong Copied = 1UL << 63;

    private const uint Magic = 0x514649FB;
    private const int MinClusterBits = 9, MinDividedBits = 14, Bytes = 104, RefcountOrder = 4, Zstd = 1;

    /// <summary>QEMU's own limit.</summary>
    private const long MaxL1Entries = 32 * Units.MiB / sizeof(ulong);

    private const int VersionAt = 4, BackingAt = 8, ClusterBitsAt = 20, SizeAt = 24, CipherAt = 32, L1EntriesAt = 36,
        L1At = 40, RefcountsAt = 48, RefcountClustersAt = 56, FeaturesAt = 72, RefcountOrderAt = 96, LengthAt = 100;

    /// <summary>Incompatible features. Dirty concerns only the counts of references, which no reader needs.</summary>
    private const ulong Dirty = 1, Corrupt = 2, ExternalData = 4, OtherCompression = 8, Subclusters = 16;

    public bool UsesZstd { get; init; }

    /// <summary>True for extended L2 entries: a second word has two bits for each subcluster.</summary>
    public bool HasSubclusters { get; init; }

    public int EntryWords => HasSubclusters ? 2 : 1;
    public int ClusterBytes => 1 << ClusterBits;

    /// <summary>Bytes of the disk that one L2 table maps.</summary>
    public long TableSpan => (long)ClusterBytes * (ClusterBytes / sizeof(ulong) / EntryWords);

    public long L1Entries => Units.RoundUp(SizeBytes, TableSpan) / TableSpan;

    /// <summary>Reads a header, and refuses a file that needs more than this program has.</summary>
    public static Qcow2Header Read(InputFile file)
    {
        byte[] head = file.Peek().ToArray();
        if (head.Length < sizeof(uint) || Get32(0) != Magic) { throw file.Refusal("is no qcow2 file"); }
        if (head.Length <= Bytes) { throw file.CutOff("the end of its header"); }
        uint version = Get32(VersionAt), bits = Get32(ClusterBitsAt);
        ulong features = version == 3 ? Get64(FeaturesAt) & ~Dirty : 0;
        bool usesZstd = (features & OtherCompression) != 0, hasSubclusters = (features & Subclusters) != 0;
        int compression = version == 3 && Get32(LengthAt) > Bytes ? head[Bytes] : 0;
        features &= ~(OtherCompression | Subclusters);
        string? unsupported = version is not (2 or 3) ? $"version {version} of the format"
            : Get64(BackingAt) != 0 ? "a backing file"
            : (features & ExternalData) != 0 ? "an external data file"
            : Get32(CipherAt) != 0 ? "encryption"
            : compression != (usesZstd ? Zstd : 0) ? "an unknown compression"
            : (features & ~Corrupt) != 0 ? $"unknown features (0x{features:x})" : null;
        if (unsupported is not null)
        {
            throw file.Refusal($"has {unsupported}, which fastblock does not read: if you trust the file, make a plain "
                + "one with 'qemu-img convert -O qcow2'");
        }
        if (features != 0) { throw file.Refusal("is marked as corrupt: see 'qemu-img check'"); }
        if (bits < (hasSubclusters ? MinDividedBits : MinClusterBits) || bits > MaxClusterBits)
        {
            throw Damage(file, $"its clusters have 2^{bits} bytes");
        }
        Qcow2Header header = new((int)bits, DiskSize.Require(file, Get64(SizeAt)), Get64(L1At), Get64(RefcountsAt),
            Get32(RefcountClustersAt))
        { UsesZstd = usesZstd, HasSubclusters = hasSubclusters };
        return header.L1Entries <= Math.Min(Get32(L1EntriesAt), MaxL1Entries) ? header
            : throw Damage(file, "its L1 table does not fit its size");

        uint Get32(int at) => BinaryPrimitives.ReadUInt32BigEndian(head.AsSpan(at));
        ulong Get64(int at) => BinaryPrimitives.ReadUInt64BigEndian(head.AsSpan(at));
    }

    public static OperatorException Damage(InputFile file, string what) =>
        file.Refusal($"is damaged: {what}; see 'qemu-img check'");

    /// <summary>Returns a header of version 3, for counts of 16 bits. Zeros must follow it.</summary>
    public byte[] ToBytes()
    {
        byte[] head = new byte[Bytes];
        Put32(0, Magic);
        Put32(VersionAt, 3);
        Put32(ClusterBitsAt, ClusterBits);
        Put64(SizeAt, (ulong)SizeBytes);
        Put32(L1EntriesAt, L1Entries);
        Put64(L1At, L1Offset);
        Put64(RefcountsAt, RefcountOffset);
        Put32(RefcountClustersAt, RefcountClusters);
        Put32(RefcountOrderAt, RefcountOrder);
        Put32(LengthAt, Bytes);
        return head;

        void Put32(int at, long value) => BinaryPrimitives.WriteUInt32BigEndian(head.AsSpan(at), (uint)value);
        void Put64(int at, ulong value) => BinaryPrimitives.WriteUInt64BigEndian(head.AsSpan(at), value);
    }
}
