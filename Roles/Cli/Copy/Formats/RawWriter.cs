using System;
using Fastblock.Roles.Cli.Copy.Files;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Writes a raw disk. A file gets holes for zeros.</summary>
internal sealed class RawWriter(OutputFile file, long sizeBytes) : DiskWriter
{
    public override void Begin() => file.RequireRoom(sizeBytes);

    public override void WriteData(long offset, ReadOnlySpan<byte> data)
    {
        file.FillTo(offset);
        file.Write(data);
    }

    public override void End() => file.FillTo(sizeBytes);
}
