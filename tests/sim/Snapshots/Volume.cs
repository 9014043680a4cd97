using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Checks;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>An image of the scenario, with every change that was ever asked of it.</summary>
internal sealed class Volume
{
    public const int BlockSectors = Units.BlockBytes / Units.SectorBytes;

    public Volume(string name, ImageId id, long sizeBytes)
    {
        (Name, Id) = (name, id);
        Sizes = [new VolumeChange(sizeBytes, 0, 0) { Answered = 0 }];
        VolumeChange empty = new(0, 0, 0) { Answered = 0 };
        Sectors = new List<VolumeChange>[sizeBytes / Units.SectorBytes];
        for (int i = 0; i < Sectors.Length; i++) { Sectors[i] = [empty]; }
    }

    public string Name { get; }
    public ImageId Id { get; }
    public List<VolumeChange> Sizes { get; }

    /// <summary>Changes of each sector. The image never grows beyond its first size.</summary>
    public List<VolumeChange>[] Sectors { get; }

    /// <summary>Highest generation that has opened the image.</summary>
    public ulong Owner { get; set; }

    public VolumeChange Begin(VolumeChange change, int first, int count)
    {
        if (change.Generation != 0 && change.Generation < Owner) { return change; } // it must never show
        for (int i = first; i < first + count; i++) { Sectors[i].Add(change); }
        return change;
    }

    /// <summary>Returns the number of the write that each sector holds.</summary>
    public long[] ValuesOf(ReadOnlySpan<byte> data, int first)
    {
        long[] values = new long[data.Length / Units.SectorBytes];
        for (int i = 0; i < values.Length; i++)
        {
            ReadOnlySpan<byte> sector = data.Slice(i * Units.SectorBytes, Units.SectorBytes);
            if (Stamp.TryRead(sector, Id.Value, first + i, out values[i])) { continue; }
            throw new SimFailure($"{Name} sector {first + i} holds foreign data: {Stamp.Describe(sector)}");
        }
        return values;
    }

    /// <summary>True if a change of the block may have taken effect between two ticks.</summary>
    public bool MayHaveChanged(int block, long from, long to) => Sectors.Skip(block * BlockSectors).Take(BlockSectors)
        .Any(changes => changes.Exists(change => !change.IsVoid && change.Answered > from && change.Begun < to));
}
