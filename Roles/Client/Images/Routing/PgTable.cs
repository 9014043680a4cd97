using System;
using System.Collections.Generic;
using System.Numerics;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Client.Images.Routing;

/// <summary>The PGs of an image as one client knows them. Their ranges cover each object once.</summary>
internal sealed class PgTable
{
    private readonly List<PgRequests> _all = [];

    /// <summary>By as many low bits of a hash as tell the PGs apart. Some fill several places.</summary>
    private PgRequests[] _byHash = new PgRequests[1];

    /// <summary>In the order in which they became known. A walk by index so meets the children that come
    /// meanwhile.</summary>
    public ReadOnlySpan<PgRequests> All => CollectionsMarshal.AsSpan(_all);

    public PgRequests Find(ObjectId target) => _byHash[PgRange.HashOf(target) & (uint)(_byHash.Length - 1)];

    /// <returns>Null if the PG has nothing of the image.</returns>
    public PgRequests? Find(PgId id) => _byHash[id.Number & (_byHash.Length - 1)] is { } pg && pg.Id == id ? pg : null;

    /// <summary>Adds a first PG of the pool, or a child.</summary>
    public void Add(PgRequests pg)
    {
        int step = 1 << pg.Strands.Depth;
        while (_byHash.Length < step) { _byHash = [.. _byHash, .. _byHash]; }
        for (int at = (int)pg.Strands.Number; at < _byHash.Length; at += step) { _byHash[at] = pg; }
        _all.Add(pg);
    }

    /// <param name="first">One window for each of the first PGs. The others descend from these.</param>
    public void UseWindows(SequenceWindow[] first)
    {
        foreach (PgRequests pg in _all)
        {
            uint number = pg.Strands.Number;
            PgRequests? parent = number < first.Length ? null : _byHash[PgRange.ParentOf(number)];
            pg.Window = parent?.Window.ChildAfter(BitOperations.Log2(number) - parent.FirstDepth) ?? first[number];
        }
    }
}
