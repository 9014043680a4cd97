using System;
using System.Runtime.InteropServices;
using System.Text;
using Fastblock.Roles.Cli.Copy.Files;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Writes a diff.</summary>
internal sealed class DiffWriter(OutputFile file, DiffHeader header) : DiskWriter
{
    public override void Begin()
    {
        file.Write(DiffHeader.Banner);
        WriteName(DiffHeader.FromTag, header.From);
        WriteName(DiffHeader.ToTag, header.To);
        WriteRecord(DiffHeader.SizeTag, [header.SizeBytes]);
    }

    public override void WriteData(long offset, ReadOnlySpan<byte> data)
    {
        WriteRecord(DiffHeader.DataTag, [offset, data.Length]);
        file.Write(data);
    }

    public override void WriteZeros(long offset, long length) => WriteRecord(DiffHeader.ZerosTag, [offset, length]);

    public override void End() => WriteRecord(DiffHeader.EndTag, []);

    private void WriteName(byte tag, string name)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(name);
        if (bytes.Length > 0) { file.Write([tag, .. BitConverter.GetBytes(bytes.Length), .. bytes]); }
    }

    private void WriteRecord(byte tag, ReadOnlySpan<long> numbers)
    {
        file.Write([tag]);
        file.Write(MemoryMarshal.AsBytes(numbers));
    }
}
