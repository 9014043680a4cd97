using System;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>The bytes behind the end mark of our diffs, which rbd does not read: docs/design/snapshots.md,
/// "Sealed diffs". The CRC-32C of the whole file follows them.</summary>
/// <param name="KeyCheck">The check of the data key if the diff is ciphertext, else 0.</param>
internal sealed record DiffSeal(SnapshotOrigin From, SnapshotOrigin To, ulong KeyCheck = 0)
{
    public const int Bytes = KeyAt + sizeof(ulong);

    private const int FromAt = 16, ToAt = FromAt + SnapshotOrigin.Bytes, KeyAt = ToAt + SnapshotOrigin.Bytes;

    /// <summary>Size of the image's sectors.</summary>
    public int SectorBytes { get; init; } = Units.SectorBytes;

    private static ReadOnlySpan<byte> Banner => "fastblock seal1\n"u8;

    /// <summary>For sectors of 4 KiB. A reader that would ignore them refuses this banner.</summary>
    private static ReadOnlySpan<byte> LargeBanner => "fastblock seal4\n"u8;

    public static bool Begins(ReadOnlySpan<byte> bytes) => bytes.StartsWith(Banner) || bytes.StartsWith(LargeBanner);

    public static DiffSeal Read(ReadOnlySpan<byte> bytes) => new(SnapshotOrigin.Read(bytes[FromAt..]),
        SnapshotOrigin.Read(bytes[ToAt..]), BitConverter.ToUInt64(bytes[KeyAt..]))
    {
        SectorBytes = bytes.StartsWith(LargeBanner) ? Units.BlockBytes : Units.SectorBytes,
    };

    /// <summary>Returns the seal for the effect of two diffs; null if neither has one.</summary>
    public static DiffSeal? Join(DiffSeal? first, DiffSeal? second) => (second ?? first) is { } any
        ? any with { From = first?.From ?? default, To = second?.To ?? default } : null;

    /// <summary>True if the ids show that the second begins where the first ends, whatever the names say.</summary>
    public static bool Meet(DiffSeal? first, DiffSeal? second) =>
        first is { To.IsKnown: true } && first.To == second?.From;

    /// <summary>Judges two diffs whose names of snapshots fit.</summary>
    /// <returns>Null unless their seals show that the second does not follow the first.</returns>
    public static string? WhyApart(DiffSeal? first, DiffSeal? second) => first is null || second is null ? null
        : first.To.Contradicts(second.From)
            ? first.To.HasImageOf(second.From) ? "they mean two snapshots of the same name" : "they are of two images"
        : first.KeyCheck != second.KeyCheck ? "they are not encrypted with the same key" : null;

    /// <summary>Refuses two diffs whose names of snapshots fit, unless their ids do, too.</summary>
    public static void RequireMeeting(DiffSeal? first, DiffSeal? second, string firstName, string secondName)
    {
        if (Meet(first, second)) { return; }
        throw Unproven($"only a snapshot's name shows that {secondName} follows {firstName}, since one has no ids");
    }

    /// <summary>Returns the refusal of a base that may be another snapshot of the same name.</summary>
    public static OperatorException Unproven(string why) => new(ExitCode.WrongState,
        $"{why}: if you are sure that the name has meant no other snapshot, give --trust-base");

    public byte[] ToBytes()
    {
        ReadOnlySpan<byte> banner = SectorBytes == Units.BlockBytes ? LargeBanner : Banner;
        return [.. banner, .. From.ToBytes(), .. To.ToBytes(), .. BitConverter.GetBytes(KeyCheck)];
    }
}
