using System;
using System.Buffers.Binary;
using System.Linq;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Walks through the records of a diff. A walk that has read every byte ends with a test of the checksum.
/// Blocks.</summary>
internal sealed class DiffRecords
{
    private const int MaxNameBytes = 1024;
    private const string LastRecord = "its last record";

    private readonly InputFile _file;
    private readonly byte[]? _skipped;
    private uint _sum = Crc32C.Compute(DiffHeader.Banner);
    private bool _hasGaps;

    /// <summary>Reads the header, and the head of the first record.</summary>
    /// <param name="readsAll">True to read skipped data, too.</param>
    public DiffRecords(InputFile file, bool readsAll = false)
    {
        (_file, _skipped) = (file, readsAll ? new byte[256 * Units.KiB] : null);
        Span<byte> banner = stackalloc byte[DiffHeader.Banner.Length];
        file.Position = 0;
        int count = file.Read(banner);
        if (!banner[..count].SequenceEqual(DiffHeader.Banner))
        {
            throw file.Refusal(count == 0 ? "is empty"
                : "is not in the format 'rbd diff v1', which export-diff of fastblock and of rbd write");
        }
        string? from = null, to = null;
        long size = 0;
        byte tag;
        while (true)
        {
            tag = (byte)ReadNumber(1);
            if (tag == DiffHeader.FromTag && from is null) { from = ReadName(); }
            else if (tag == DiffHeader.ToTag && to is null) { to = ReadName(); }
            else if (tag == DiffHeader.SizeTag && size == 0) { size = DiskSize.Require(file, ReadNumber(8)); }
            else { break; }
        }
        Header = size > 0 ? new DiffHeader(from ?? "", to ?? "", size) : throw Damage("it gives no size");
        ReadRecord(tag);
    }

    public DiffHeader Header { get; }

    /// <summary>Null before the end of the diff, and if it has none.</summary>
    public DiffSeal? Seal { get; private set; }

    /// <summary>Start of the rest of the present record; the largest number at the end of the diff.</summary>
    public long Offset { get; private set; }

    public long End { get; private set; }
    public bool IsZero { get; private set; }
    public bool IsOver => Offset == long.MaxValue;

    /// <summary>True as long as no record has begun before the end of the previous one.</summary>
    public bool IsInOrder { get; private set; } = true;

    /// <summary>Reads data of the present record. After its last byte, the next record is the present one.</summary>
    public void Read(Span<byte> into)
    {
        Take(into);
        Advance(into.Length);
    }

    /// <summary>Passes over bytes of the present record, like <see cref="Read"/>.</summary>
    public void Skip(long bytes)
    {
        if (!IsZero) { SkipData(bytes); }
        Advance(bytes);
    }

    /// <summary>Passes over everything below an offset.</summary>
    public void SkipTo(long offset)
    {
        while (Offset < offset) { Skip(Math.Min(End, offset) - Offset); }
    }

    /// <summary>Refuses a present record that no image can take.</summary>
    public void RequireSectors()
    {
        if ((Offset | (End == Header.SizeBytes ? 0 : End)) % Units.SectorBytes == 0) { return; }
        throw _file.Refusal($"changes a part of a sector near byte {Offset} of the disk: it is damaged, or must be "
            + "made again with 'rbd export-diff --whole-object'");
    }

    private void SkipData(long bytes)
    {
        if (_skipped is null)
        {
            (_file.Position, _hasGaps) = (_file.Position + bytes, true);
            return;
        }
        for (; bytes > 0; bytes -= _skipped.Length) { Take(_skipped.AsSpan(0, (int)Math.Min(bytes, _skipped.Length))); }
    }

    private void Take(Span<byte> into)
    {
        _file.ReadAll(into, LastRecord);
        _sum = Crc32C.Append(_sum, into);
    }

    private void Advance(long bytes)
    {
        Offset += bytes;
        if (Offset == End) { ReadRecord((byte)ReadNumber(1)); }
    }

    private void ReadRecord(byte tag)
    {
        for (; tag != DiffHeader.EndTag; tag = (byte)ReadNumber(1))
        {
            if (tag is not (DiffHeader.DataTag or DiffHeader.ZerosTag)) { throw Damage($"a record of kind {tag}"); }
            ulong offset = ReadNumber(8), length = ReadNumber(8), size = (ulong)Header.SizeBytes;
            if (offset > size || length > size - offset) { throw Damage("a record lies beyond the end of the disk"); }
            if (length == 0) { continue; }
            IsInOrder &= (long)offset >= End;
            (Offset, End, IsZero) = ((long)offset, (long)(offset + length), tag == DiffHeader.ZerosTag);
            return;
        }
        ReadSeal();
        Offset = End = long.MaxValue;
    }

    private void ReadSeal()
    {
        const int Whole = DiffSeal.Bytes + sizeof(uint);
        Span<byte> rest = stackalloc byte[Whole + 1];
        rest = rest[.._file.Read(rest)];
        bool isSealed = DiffSeal.Begins(rest);
        if (!_file.IsDevice && rest.Length > (isSealed ? Whole : 0))
        {
            throw Damage("it has bytes behind its last record");
        }
        if (!isSealed) { return; }
        if (rest.Length < Whole) { throw _file.CutOff("its checksum"); }
        if (!_hasGaps && Crc32C.Append(_sum, rest[..DiffSeal.Bytes]) != BitConverter.ToUInt32(rest[DiffSeal.Bytes..]))
        {
            throw _file.Refusal("is damaged: its checksum is wrong; use another copy of it");
        }
        Seal = DiffSeal.Read(rest);
    }

    private ulong ReadNumber(int bytes)
    {
        Span<byte> number = [0, 0, 0, 0, 0, 0, 0, 0];
        Take(number[..bytes]);
        return BinaryPrimitives.ReadUInt64LittleEndian(number);
    }

    private string ReadName()
    {
        ulong length = ReadNumber(4);
        if (length > MaxNameBytes) { throw Damage($"the name of a snapshot has {length} bytes"); }
        Span<byte> bytes = stackalloc byte[(int)length];
        Take(bytes);
        string name = Encoding.UTF8.GetString(bytes);
        return name.Any(c => char.IsControl(c) || c == '\ufffd') ? throw Damage("a name is no text") : name;
    }

    private OperatorException Damage(string what) => _file.Refusal($"is damaged before byte {_file.Position}: {what}");
}
