using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.Clones;

/// <summary>The masks that a shard has read lately. An entry counts while its object has the same version.</summary>
internal sealed class MaskCache
{
    /// <summary>Some 3 MiB, for 64 GiB of objects with discards.</summary>
    private const int Most = 16_384;

    private readonly Dictionary<Key, (ulong Version, BlockSet Mask)> _masks = []; // looked up, never iterated
    private readonly Queue<Key> _byAge = new();

    public bool TryGet(in Key key, ulong version, out BlockSet mask)
    {
        bool isKnown = _masks.TryGetValue(key, out (ulong Version, BlockSet Mask) entry);
        mask = entry.Mask;
        return isKnown && entry.Version == version;
    }

    public void Put(in Key key, ulong version, in BlockSet mask)
    {
        if (!_masks.ContainsKey(key)) { _byAge.Enqueue(key); }
        if (_byAge.Count > Most) { _ = _masks.Remove(_byAge.Dequeue()); }
        _masks[key] = (version, mask);
    }

    /// <param name="Incarnation">Of the PG. A recovery uses versions again.</param>
    internal readonly record struct Key(ObjectId Object, ulong Snapshot, ulong Incarnation);
}
