using System;
using System.Collections.Generic;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.State;

/// <summary>Counts the free space of a file system once when several sparse OSD devices lie on it. Each of those OSDs
/// reports all of it as its own.</summary>
internal sealed class SharedRoom
{
    /// <summary>Sums over the OSDs on one file system.</summary>
    private sealed class Source
    {
        public long WantedBytes;
        public long FreeBytes = long.MaxValue;

        /// <summary>Bytes that the OSDs have left out of their sizes already.</summary>
        public long MissingBytes;
        public long SizeBytes;
        public long UsedBytes;
        public long LargestBytes;

        public long CountedTwice => Math.Max(0, WantedBytes - FreeBytes - MissingBytes);
    }

    private readonly Dictionary<ulong, Source> _sources = [];

    /// <summary>Adds up the OSDs that are up. The last report of another one may understate the free space
    /// forever.</summary>
    public static SharedRoom OfLiving(MonFacts facts)
    {
        SharedRoom shared = new();
        foreach (OsdReport report in facts.OsdReports.All)
        {
            if (facts.Map.TryGetOsd(report.Id, out OsdInfo? osd) && osd.Up) { shared.Add(report); }
        }
        return shared;
    }

    public void Add(OsdReport osd)
    {
        (ulong id, long wanted, long free) = osd.Room;
        if (id == 0) { return; }
        if (!_sources.TryGetValue(id, out Source? source)) { _sources.Add(id, source = new Source()); }
        DeviceSpace own = DeviceSpace.Of(osd);
        source.WantedBytes += wanted;
        source.FreeBytes = Math.Min(source.FreeBytes, free);
        source.MissingBytes += own.PromisedBytes - own.SizeBytes;
        source.SizeBytes += own.SizeBytes;
        source.UsedBytes += own.UsedBytes;
        source.LargestBytes = Math.Max(source.LargestBytes, own.PromisedBytes);
    }

    /// <summary>Subtracts the bytes that are counted more than once from a sum of sizes, but never used
    /// bytes.</summary>
    public long Correct(long sizeBytes, long usedBytes)
    {
        foreach (Source source in _sources.Values) { sizeBytes -= source.CountedTwice; }
        return Math.Max(sizeBytes, usedBytes);
    }

    /// <summary>Returns a file system as one more device, which holds the replicas of all its OSDs. Null if it has the
    /// room that they report.</summary>
    public DeviceSpace? SpaceOf(ulong id)
    {
        if (!_sources.TryGetValue(id, out Source? source) || source.CountedTwice == 0) { return null; }
        long size = Math.Max(source.SizeBytes - source.CountedTwice, source.UsedBytes);
        return new DeviceSpace(size, source.UsedBytes, source.LargestBytes);
    }
}
