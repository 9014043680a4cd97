using System;
using System.Buffers.Binary;
using System.Linq;
using System.Text;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Walks through the records of a diff. Blocks.</summary>
internal sealed class DiffRecords
{
    private const int MaxNameBytes = 1024;
    private const string LastRecord = "its last record";

    private readonly InputFile _file;

    /// <summary>Reads the header, and the head of the first record.</summary>
    public DiffRecords(InputFile file)
    {
        _file = file;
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
        _file.ReadAll(into, LastRecord);
        Advance(into.Length);
    }

    /// <summary>Passes over bytes of the present record, like <see cref="Read"/>.</summary>
    public void Skip(long bytes)
    {
        if (!IsZero) { _file.Position += bytes; }
        Advance(bytes);
    }

    /// <summary>Passes over everything below an offset.</summary>
    public void SkipTo(long offset)
    {
        while (Offset < offset) { Skip(Math.Min(End, offset) - Offset); }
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
        if (!_file.IsDevice && _file.Read(stackalloc byte[1]) > 0)
        {
            throw Damage("it has bytes behind its last record");
        }
        Offset = End = long.MaxValue;
    }

    private ulong ReadNumber(int bytes)
    {
        Span<byte> number = [0, 0, 0, 0, 0, 0, 0, 0];
        _file.ReadAll(number[..bytes], LastRecord);
        return BinaryPrimitives.ReadUInt64LittleEndian(number);
    }

    private string ReadName()
    {
        ulong length = ReadNumber(4);
        if (length > MaxNameBytes) { throw Damage($"the name of a snapshot has {length} bytes"); }
        Span<byte> bytes = stackalloc byte[(int)length];
        _file.ReadAll(bytes, LastRecord);
        string name = Encoding.UTF8.GetString(bytes);
        return name.Any(c => char.IsControl(c) || c == '\ufffd') ? throw Damage("a name is no text") : name;
    }

    private OperatorException Damage(string what) => _file.Refusal($"is damaged before byte {_file.Position}: {what}");
}
