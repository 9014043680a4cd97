using System;
using System.Runtime.InteropServices;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Writes a diff.</summary>
internal sealed class DiffWriter(OutputFile file, DiffHeader header) : DiskWriter
{
    private readonly byte[] _sum = new byte[sizeof(uint)];

    /// <summary>Needed only at the end. Null = the diff ends as one of rbd does.</summary>
    public DiffSeal? Seal { get; set; }

    public override Span<byte> State => _sum;

    public override void Begin()
    {
        Put(DiffHeader.Banner);
        WriteName(DiffHeader.FromTag, header.From);
        WriteName(DiffHeader.ToTag, header.To);
        WriteRecord(DiffHeader.SizeTag, [header.SizeBytes]);
    }

    public override void WriteData(long offset, ReadOnlySpan<byte> data)
    {
        WriteRecord(DiffHeader.DataTag, [offset, data.Length]);
        Put(data);
    }

    public override void WriteZeros(long offset, long length) => WriteRecord(DiffHeader.ZerosTag, [offset, length]);

    public override void End()
    {
        // In one write: rbd closes its pipe when it has read the end mark.
        byte[] end = [DiffHeader.EndTag, .. Seal?.ToBytes() ?? []];
        file.Write(Seal is null ? end : [.. end, .. BitConverter.GetBytes(SumWith(end))]);
    }

    private uint SumWith(ReadOnlySpan<byte> bytes) => Crc32C.Append(BitConverter.ToUInt32(_sum), bytes);

    private void Put(ReadOnlySpan<byte> bytes)
    {
        MemoryMarshal.Write(_sum, SumWith(bytes));
        file.Write(bytes);
    }

    private void WriteName(byte tag, string name)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(name);
        if (bytes.Length > 0) { Put([tag, .. BitConverter.GetBytes(bytes.Length), .. bytes]); }
    }

    private void WriteRecord(byte tag, ReadOnlySpan<long> numbers)
    {
        Put([tag]);
        Put(MemoryMarshal.AsBytes(numbers));
    }
}
