using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Roles.Cli.Copy.Files;
using Fastblock.Roles.Client.Copy;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Reads the disk at the end of a chain of diffs. Each range comes once, from the newest diff that has it.
/// Ranges of zeros are left out. Blocks.</summary>
/// <param name="diffs">Scanned diffs, the newest first. The oldest holds a whole disk.</param>
internal sealed class DiffChain(List<DiffReader> diffs) : IDiffReader
{
    private DiffRecords[] _layers = [];
    private long _at;

    public DiffHeader Header { get; } = diffs[0].Header with { From = "" };
    public long SizeBytes => diffs[0].SizeBytes;
    public InputFile Newest => diffs[0].File;
    public int Count => diffs.Count;

    /// <summary>Number of diffs without a checksum, after <see cref="Check"/>.</summary>
    public int Unchecked => diffs.Count(diff => !diff.HasSum);

    public DiffSeal? Seal =>
        diffs.Select(diff => diff.Seal).Aggregate((later, earlier) => DiffSeal.Join(earlier, later));

    /// <summary>Differs after a change of any of the files.</summary>
    public string Version =>
        $"{Crc32C.Compute(Encoding.UTF8.GetBytes(string.Join(',', diffs.Select(diff => diff.File.Version)))):x8}";

    /// <summary>Throws unless every diff is sound, and can be a part of a chain.</summary>
    public void Check()
    {
        foreach (DiffReader diff in diffs)
        {
            diff.RequireSum();
            if (!diff.IsInOrder) { throw diff.File.Refusal("has records out of order: import the diffs one by one"); }
        }
    }

    /// <summary>Throws unless ids prove that each diff begins where the one before it ends.</summary>
    public void RequireProvenBases()
    {
        foreach ((DiffReader later, DiffReader earlier) in diffs.Zip(diffs.Skip(1)))
        {
            DiffSeal.RequireMeeting(earlier.Seal, later.Seal, earlier.File.Name, later.File.Name);
        }
    }

    public long Begin(long from)
    {
        Check();
        long bytes = ListExtents(from).Sum(extent => extent.Length);
        _at = from;
        return bytes;
    }

    public IEnumerable<CopyExtent> ListExtents(long from)
    {
        for (Rewind(from); FindData(out long end) is not null; _at = DiskSize.InSectors(end))
        {
            yield return new CopyExtent(_at, end - _at, 0);
        }
        Rewind(0);
    }

    public bool Fill(CopyBatch batch)
    {
        while (batch.Room > 0 && FindData(out long end) is { } layer)
        {
            int length = (int)Math.Min(end - _at, batch.Room);
            layer.Read(DiskSize.AddPadded(batch, _at, length));
            _at += DiskSize.InSectors(length);
        }
        batch.Reached = _at;
        if (_at < SizeBytes) { return true; }
        diffs.ForEach(diff => diff.File.RequireUnchanged());
        return false;
    }

    public void Rewind(long at) => (_layers, _at) = ([.. diffs.Select(diff => new DiffRecords(diff.File))], at);

    /// <summary>Moves on to the next range with data.</summary>
    /// <returns>The diff that has it; null at the end of the disk.</returns>
    private DiffRecords? FindData(out long end)
    {
        for (end = _at; _at < SizeBytes; _at = DiskSize.InSectors(end))
        {
            end = SizeBytes;
            foreach (DiffRecords layer in _layers)
            {
                if (_at >= layer.Header.SizeBytes) { break; } // this diff has cut the older data off
                layer.SkipTo(_at);
                end = Math.Min(Math.Min(end, layer.Header.SizeBytes), layer.Offset > _at ? layer.Offset : layer.End);
                if (layer.Offset > _at) { continue; }
                if (layer.IsZero) { break; }
                return layer;
            }
        }
        return null;
    }
}
