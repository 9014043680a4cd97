using Fastblock.Native.Base;
using Fastblock.Net.Codec;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Images.Routing;

/// <summary>Reads from the nearest replica, if the options ask for it (<see cref="ImageClientOptions.Place"/>) and
/// it is nearer than the leader. Each read tries that replica once. After any failure it goes to the leader. The
/// data is as new as the leader's.</summary>
internal sealed partial class PgRequests
{
    /// <summary>Pause for a replica that could not serve a read.</summary>
    private const long NearPauseNanos = Units.NanosPerSecond;

    /// <summary>Pause of all PGs for an OSD that is shunned. Even its refusal may take long.</summary>
    private const long ShunnedPauseNanos = 60 * Units.NanosPerSecond;

    private OsdLink? _near;
    private int _nearDistance;
    private int _targetDistance;
    private long _nearPausedUntilNanos;

    /// <summary>Returns the connection for the request, which usually leads to the leader.</summary>
    private OsdLink LinkFor(ObjectOp op, long now)
    {
        bool isNearer = _near is not null && _nearDistance < _targetDistance;
        if (!isNearer || op.Op != DataOp.Read || (op.Flags & DataFlags.Resent) != 0 || now < _nearPausedUntilNanos
            || now < _near!.ShunnedUntilNanos || _router.IsMapOverdue)
        {
            return _link!;
        }
        return _near.Ensure(now) == LinkState.Up && !_near.IsSuspect && !_near.Watch.IsCutOff(now) ? _near : _link!;
    }

    private void FindNearest(PgInfo info)
    {
        if (_router.Options.Place is null) { return; }
        _near = null;
        _nearDistance = ClientLocation.Elsewhere;
        foreach (PgMember member in info.Voters)
        {
            int distance = _router.DistanceTo(member.Osd);
            if (distance >= _nearDistance) { continue; }
            _near = _router.LinkOf(member.Osd, info);
            _nearDistance = distance;
        }
        _targetDistance = _router.DistanceTo(_target);
    }
}
