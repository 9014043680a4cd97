using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Snapshots;

/// <summary>A snapshot of one volume, and the checks of all that is read from it.</summary>
/// <param name="Moments">Shared by the snapshots of one command.</param>
/// <param name="Begun">Tick at which that command began.</param>
internal sealed record TakenSnapshot(Volume Volume, string Name, ulong Id, Moments Moments, long Begun, long Ended)
{
    /// <summary>The value of each sector at the first read; null before it.</summary>
    public long[]? Contents { get; private set; }

    /// <summary>True once its removal was asked for.</summary>
    public bool IsRemoved { get; set; }

    public int Blocks => (Contents!.Length + Volume.BlockSectors - 1) / Volume.BlockSectors;

    public override string ToString() => $"{Volume.Name}@{Name} (image {Volume.Id.Value}, id {Id})";

    /// <summary>Requires that the first whole read fits the moment, and that later ones equal it.</summary>
    public void OnRead(long[] values, long tick)
    {
        if (Contents is not null)
        {
            if (values.Length != Contents.Length) { throw new SimFailure($"{this} has changed its size"); }
            RequireSame(values, 0, "a client");
            return;
        }
        (Contents, Sealed) = (values, Volume.Parent is null ? Ended : tick);
        if (Moments.Narrow(Volume.Sizes, (long)values.Length * Units.SectorBytes) is { } size)
        {
            throw new SimFailure($"{this}: size {size}");
        }
        for (int i = 0; i < values.Length; i++)
        {
            if (Moments.Narrow(Volume.Sectors[i], values[i]) is not { } why) { continue; }
            throw new SimFailure($"{this} sector {i}: {why}");
        }
    }

    /// <summary>Tick from which it gains no stored block. A Fill has no stamp and changes no contents, so a PG with an
    /// old map may count it for a clone's snapshot until that is read.</summary>
    public long Sealed { get; private set; }

    public void RequireSame(long[] values, int first, string reader)
    {
        int same = values.AsSpan().CommonPrefixLength(Contents.AsSpan(first));
        if (same == values.Length) { return; }
        throw new SimFailure($"{this} has changed: sector {first + same} had {Contents![first + same]}, and "
            + $"{reader} reads {values[same]}");
    }

    /// <summary>Requires that the mapped blocks turn the earlier snapshot into this one, and that no block is mapped
    /// without a change.</summary>
    /// <param name="since">Null = an image of zeros.</param>
    /// <param name="damagedBlocks">Blocks of an object if histories may be damaged, or 0. Such a history maps all of
    /// its object.</param>
    public void OnMapped(byte[] map, TakenSnapshot? since, int damagedBlocks)
    {
        bool IsSet(int block) => block >= Blocks || (map[block / 8] >> (block % 8) & 1) != 0;

        for (int block = 0; block < Blocks; block++)
        {
            bool isSet = IsSet(block);
            if (isSet ? Volume.MayHaveChanged(block, since?.Begun ?? 0, Sealed) : !Differs(block, since)) { continue; }
            if (damagedBlocks > 0 && Enumerable.Range(block - (block % damagedBlocks), damagedBlocks).All(IsSet))
            {
                continue;
            }
            throw new SimFailure($"the map of {this} since {since} {(isSet ? "invents" : "misses")} block {block}");
        }
    }

    /// <param name="since">Null = an image of zeros.</param>
    public bool Differs(int block, TakenSnapshot? since)
    {
        long[] old = since?.Contents ?? [];
        for (int i = block * Volume.BlockSectors; i < Contents!.Length && i / Volume.BlockSectors == block; i++)
        {
            if (Contents[i] != (i < old.Length ? old[i] : 0)) { return true; }
        }
        return false;
    }
}
