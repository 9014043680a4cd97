using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Tests.Sim.Cluster;

/// <summary>A block whose page only a place page can tell.</summary>
/// <param name="Places">The place page.</param>
internal readonly record struct ScatteredBlock(OsdShard Shard, PgReplica Pg, ObjectId Object, int Block, uint Places)
{
    /// <summary>Offset of the place page on the disk.</summary>
    public long PlacesOffset => OffsetOf(Places);

    /// <summary>The object no longer uses that place page.</summary>
    public unsafe bool HasNewPlacePage
    {
        get
        {
            OnodeTable onodes = Shard.Objects.Onodes;
            return onodes[onodes.Find(new ObjectKey(Pg.Id, Object))]->Places.Page != Places;
        }
    }

    /// <summary>Lists those of an OSD.</summary>
    public static List<ScatteredBlock> Of(OsdNode osd)
    {
        List<ScatteredBlock> found = [];
        foreach (OsdShard shard in osd.IsStarted ? osd.Server!.Shards : [])
        {
            foreach (PgReplica pg in shard.Pgs) { Add(found, shard, pg); }
        }
        return found;
    }

    /// <summary>Finds the block's offset on the disk.</summary>
    /// <returns>False if the place page there is damaged, or has lost the place.</returns>
    public unsafe bool TryFind(OsdNode osd, out long offset)
    {
        Span<byte> page = stackalloc byte[PlacePageFormat.Bytes];
        osd.Disk.Peek(PlacesOffset, page);
        ObjectKey key = new(Pg.Id, Object);
        OnodeTable onodes = Shard.Objects.Onodes;
        bool isGood = PlacePageFormat.Sum(key, Places, page) == onodes[onodes.Find(key)]->Places.Sum;
        uint place = isGood ? BinaryPrimitives.ReadUInt32LittleEndian(page[(Block * sizeof(uint))..])
            : BlobGeometry.None;
        offset = place == BlobGeometry.None ? 0 : OffsetOf(place);
        return place != BlobGeometry.None;
    }

    private long OffsetOf(uint page) => OsdNode.OffsetOf(Shard, Shard.Objects.Blobs.Geometry.AddressOfPage(page));

    private static unsafe void Add(List<ScatteredBlock> found, OsdShard shard, PgReplica pg)
    {
        OnodeTable onodes = shard.Objects.Onodes;
        Span<ObjectVersion> objects = stackalloc ObjectVersion[16];
        foreach (ObjectVersion one in objects[..shard.Objects.List(pg.Id, null, objects)])
        {
            TablePage places = onodes[onodes.Find(new ObjectKey(pg.Id, one.Object))]->Places;
            for (int block = 0; block < pg.BlocksPerObject && places.Exists; block++)
            {
                if (shard.Objects.Locator.Locate(pg.Id, one.Object, block)
                    is { Source: ObjectRead.Source.Home, Address: 0 })
                {
                    found.Add(new ScatteredBlock(shard, pg, one.Object, block, places.Page));
                }
            }
        }
    }
}
