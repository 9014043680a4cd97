using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Osd.Shard;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Sim.Cluster;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Checks;

/// <summary>No I/O waits for 5 s while its own machine works, and each PG has a majority of sound voters. Whatever
/// happens to the other machines is no excuse. A needed voter without room excuses changes, and reads of what may be
/// uncommitted. A change without room may wait 15 s more for the mark that explains its refusal.</summary>
internal sealed class WaitChecker(SimWorld world, IReadOnlyList<OsdNode> osds, TroubleWatch trouble, Func<string> state)
{
    private const long LongestNanos = 5 * Units.NanosPerSecond;
    private const long UnmarkedNanos = 15 * Units.NanosPerSecond;

    /// <summary>Longest time after which a client repeats a request that its open connection has lost.</summary>
    private static readonly long LostNanos = new ImageClientOptions().RequestLostMaxNanos;

    private sealed class Request(SimSeat seat, ulong? image, long begun)
    {
        public SimProcess Process { get; } = seat.Process;
        public ulong? Image => image;
        public long Begun { get; } = begun;

        /// <summary>Time at which the last excuse ended.</summary>
        public long Since { get; set; } = begun;

        /// <summary>True if it is a change, and a map has not shown a full OSD as such.</summary>
        public bool LackedMark { get; set; }

        /// <summary>True if its client lets it wait for room, instead of failing it.</summary>
        public bool WaitsWhenFull { get; init; }
    }

    private readonly Dictionary<ImageIo, Request> _requests = [];
    private long _lookedAt;

    /// <summary>Last time at which frames could be lost within a connection, which no real transport does.</summary>
    private long _lossyAt = long.MinValue;

    /// <summary>The longest wait that nothing has excused.</summary>
    public long LongestSeenNanos { get; private set; }

    /// <summary>True if a request has been under way since the last look.</summary>
    public bool HasOld => _requests.Values.Any(request => request.Since <= _lookedAt);

    /// <param name="image">Null if it may read a snapshot, whose first read needs a commit.</param>
    public void OnBegun(ImageIo io, SimSeat seat, ulong? image, bool waitsWhenFull = false)
    {
        LookForLosses();
        _requests[io] = new Request(seat, image, world.Now) { WaitsWhenFull = waitsWhenFull };
    }

    public void OnEnded(ImageIo io) => _requests.Remove(io);

    /// <summary>Judges the requests under way. Called several times a second, after the look at the trouble.</summary>
    public void Look()
    {
        _lookedAt = world.Now;
        LookForLosses();
        if (_requests.Count == 0) { return; }
        OsdShard[] shards = [.. osds.Where(osd => osd.IsStarted).SelectMany(osd => osd.Server!.Shards)];
        bool lacksRoom = shards.Any(shard => shard.Space.IsFull || RoomChecker.HasMark(shard.Map));
        bool lacksMark = shards.Any(full => full.Space.IsFull && !shards.All(shard =>
            shard.Map.TryGetOsd(full.Identity.Id, out OsdInfo? osd) && osd is { Up: true, Full: true }));
        foreach ((ImageIo io, Request request) in _requests)
        {
            request.LackedMark |= lacksMark && io.IsChange;
            if (!request.Process.IsAlive) { OnEnded(io); } else { Judge(io, request, lacksRoom && io.IsChange); }
        }
    }

    private void LookForLosses()
    {
        if (world.Network.Faults.FrameLossPerMillion > 0) { _lossyAt = world.Now; }
    }

    private void Judge(ImageIo io, Request request, bool lacksRoom)
    {
        long since = long.Max(request.Since, long.Max(trouble.ReadableSince, trouble.CalmSince(request.Process.Host)));
        if (trouble.MajoritiesSince > since && (io.IsChange || request.Image is not { } image
            || trouble.MayChange(image, io.OffsetBytes, io.LengthBytes)))
        {
            since = trouble.MajoritiesSince;
        }
        bool mayBeLost = request.Begun <= _lossyAt && world.Now < _lossyAt + LostNanos;
        request.Since = mayBeLost || (lacksRoom && request.WaitsWhenFull) ? world.Now : since;
        long nanos = world.Now - request.Since;
        LongestSeenNanos = long.Max(LongestSeenNanos, nanos);
        if (nanos > LongestNanos + (request.LackedMark ? UnmarkedNanos : 0))
        {
            throw new SimFailure($"{io.Op} of {request.Process.Host.Name} at {io.OffsetBytes} has waited for "
                + $"{nanos / Units.NanosPerMilli} ms, although all PGs have a sound majority{state()}");
        }
    }
}
