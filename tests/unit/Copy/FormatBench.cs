using System;
using System.Collections.Generic;
using System.IO;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Cli.Copy.Formats;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.Errors;
using Xunit;

namespace Fastblock.Tests.Unit.Copy;

/// <summary>Turns disks in memory into files of each format, and back.</summary>
internal sealed class FormatBench : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("fbc").FullName;
    private readonly BufferPool _pool = new([(CopyBatch.MaxBytes, 1)]);
    private readonly CopyBatch _batch = new();

    public string PathOf(string name) => Path.Combine(_folder, name);

    /// <summary>Returns ascending extents of whole sectors, with gaps; about a quarter are zeros.</summary>
    public static List<CopyExtent> Extents(Random random, int sizeBytes)
    {
        List<CopyExtent> extents = [];
        for (long at = Length() * random.Next(2); at < sizeBytes; at = extents[^1].End + (Length() * random.Next(2)))
        {
            extents.Add(new CopyExtent(at, Math.Min(Length(), sizeBytes - at), random.Next(4) == 0 ? -1 : 0));
        }
        return extents;

        long Length() => 512L * (1 + random.Next(random.Next(2) == 0 ? 8 : sizeBytes / 2048));
    }

    /// <summary>Gives the extents new contents, in the disk and through the writer.</summary>
    public static void Change(Random random, byte[] disk, IEnumerable<CopyExtent> extents, DiskWriter writer)
    {
        foreach (CopyExtent extent in extents)
        {
            Span<byte> data = disk.AsSpan((int)extent.Offset, (int)extent.Length);
            if (extent.IsZero) { data.Clear(); } else { random.NextBytes(data); }
            if (extent.IsZero) { writer.WriteZeros(extent.Offset, extent.Length); }
            else { writer.WriteData(extent.Offset, data); }
        }
    }

    public static DiskWriter WriterOf(string format, OutputFile file, long size) => format switch
    {
        "raw" => new RawWriter(file, size),
        "qcow2" => new Qcow2Writer(file, size),
        _ => new DiffWriter(file, new DiffHeader(format.Split('>')[0], format.Split('>')[1], size)),
    };

    /// <summary>Changes a disk, and returns the file that has the changes.</summary>
    /// <param name="format">raw, qcow2, or FROM>TO for a diff.</param>
    public byte[] Write(string format, Random random, byte[] disk, List<CopyExtent> extents, bool asPipe = false)
    {
        File.Delete(PathOf("out"));
        using OutputFile file = asPipe ? new OutputFile(OpenFile.At(PathOf("out"), Libc.O_WRONLY | Libc.O_CREAT))
            : OutputFile.Open(PathOf("out"), replaces: false);
        DiskWriter writer = WriterOf(format, file, disk.Length);
        if (asPipe && writer is Qcow2Writer stream) { extents.ForEach(stream.Reserve); }
        writer.Begin();
        Change(random, disk, extents, writer);
        writer.End();
        file.Complete();
        return File.ReadAllBytes(PathOf("out"));
    }

    /// <param name="asPipe">True for a descriptor that is not at its start, which is read like a pipe.</param>
    public InputFile Input(byte[] bytes, bool asPipe = false)
    {
        OpenFile file = OpenFile.At(PathOf("in"), Libc.O_RDWR | Libc.O_CREAT);
        File.Delete(PathOf("in"));
        file.Seek(asPipe ? 1 : 0);
        file.Write(bytes);
        file.Seek(asPipe ? 1 : 0);
        return new InputFile(file);
    }

    /// <summary>Reads a file over a disk, which gets the file's size, up to 16 MiB.</summary>
    public byte[] Read(string? format, byte[] bytes, byte[] disk, bool asPipe = false, long from = 0)
    {
        using InputFile file = Input(bytes, asPipe);
        IDiskReader reader = format is null or "raw" or "qcow2" ? DiskFormats.Open(file, format) : new DiffReader(file);
        return Read(reader, disk, from);
    }

    /// <param name="statedBytes">As from --size; 0 = none.</param>
    public byte[] ReadRaw(byte[] bytes, long statedBytes, bool asPipe = false)
    {
        using InputFile file = Input(bytes, asPipe);
        return Read(DiskFormats.Open(file, "raw", statedBytes), [], from: 0);
    }

    /// <summary>Returns a disk whose MBR has one partition.</summary>
    public static byte[] MbrDisk(int sizeBytes, byte type, uint firstSector, uint sectors)
    {
        byte[] disk = new byte[sizeBytes];
        disk[450] = type;
        BitConverter.GetBytes(firstSector).CopyTo(disk, 454);
        BitConverter.GetBytes(sectors).CopyTo(disk, 458);
        disk[510] = 0x55;
        disk[511] = 0xAA;
        return disk;
    }

    /// <summary>Returns a disk with the header of a GPT. Its MBR tells no size, as on a very large disk.</summary>
    public static byte[] GptDisk(int sectorBytes, int sectors)
    {
        byte[] disk = MbrDisk(sectorBytes * sectors, 0xEE, 1, uint.MaxValue);
        "EFI PART"u8.CopyTo(disk.AsSpan(sectorBytes));
        disk[sectorBytes + 24] = 1;
        BitConverter.GetBytes(sectors - 1).CopyTo(disk, sectorBytes + 32);
        return disk;
    }

    public byte[] Read(IDiskReader reader, byte[] disk, long from)
    {
        const int Largest = 16 << 20;
        reader.Begin(from);
        disk = [.. disk];
        long end = 0;
        for (bool hasMore = true; hasMore;)
        {
            _batch.Reset(null);
            _batch.Reset(_pool.TryRent(CopyBatch.MaxBytes));
            hasMore = reader.Fill(_batch);
            _batch.FindZeros();
            Array.Resize(ref disk, (int)Math.Min(reader.SizeBytes, Largest));
            if (_batch.MayOverlap) { end = 0; }
            foreach (CopyExtent extent in _batch.Extents)
            {
                Assert.True(extent.Offset >= end && extent.Length > 0 && extent.End <= reader.SizeBytes
                    && (extent.Offset | extent.Length) % 512 == 0, $"{extent} after {end}");
                end = extent.End;
                if (end > Largest) { continue; }
                Span<byte> place = disk.AsSpan((int)extent.Offset, (int)extent.Length);
                if (extent.IsZero) { place.Clear(); } else { _batch.DataOf(extent).CopyTo(place); }
            }
        }
        return disk;
    }

    public static void Same(byte[] expected, byte[] found, int seed = 0) => Assert.True(
        expected.AsSpan().SequenceEqual(found), $"seed {seed}: byte {expected.AsSpan().CommonPrefixLength(found)}");

    public static void Refused(string text, Action action) =>
        Assert.Contains(text, Assert.Throws<OperatorException>(action).Message, StringComparison.Ordinal);

    public void Dispose()
    {
        _pool.Dispose();
        Directory.Delete(_folder, recursive: true);
    }
}
