using Fastblock.Native.Base;

namespace Fastblock.Raft.Host;

/// <summary>Follows the keys of both ends. The dialling end makes a new connection beside the old one, and changes over
/// when it is up. So entries wait for one round trip only.</summary>
internal sealed partial class PeerLink
{
    /// <summary>Time for which a connection goes on although the map wants another key: its peer renews it.</summary>
    private const long RefusedNanos = 5 * Units.NanosPerSecond;

    /// <summary>First and longest pause between attempts. Several fit into <see cref="RefusedNanos"/>.</summary>
    private const long RenewFirstNanos = Units.NanosPerSecond / 2, RenewLastNanos = 5 * Units.NanosPerSecond;

    private long _renewAfter;
    private int _renewals;
    private long? _refusedSince;

    /// <summary>Renews the connection if the keys that it rests on have changed, or ends it if that does not
    /// help.</summary>
    /// <param name="mayRenew">Becomes false if this link begins a renewal.</param>
    /// <returns>True if nothing is left to do.</returns>
    public bool TendKeys(IPeerKeys keys, ref bool mayRenew, long now)
    {
        if (_next is not null) { return false; }
        if (_connection is not { } connection || !IsUp) { return true; }
        string? refusal = keys.Judge(in connection.PeerHello);
        if (refusal is null && !connection.IsOutdated)
        {
            (_refusedSince, _renewals) = (null, 0);
            return true;
        }
        if (refusal is not null && now - (_refusedSince ??= now) > RefusedNanos)
        {
            _host.Log.Warn($"peer {Id}: the connection is ended: {refusal}");
            connection.Close(Errno.NotPermitted);
        }
        else if (IsDialer && mayRenew && now >= _renewAfter)
        {
            mayRenew = false;
            _renewAfter = now + BackOff.After(_renewals++, RenewFirstNanos, RenewLastNanos);
            _next = _host.Transport.Connect(_address!, _host.HelloTo(End.Shard), this);
        }
        return false;
    }
}
