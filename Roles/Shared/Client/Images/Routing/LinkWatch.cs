using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Shared.Client.Images.Routing;

/// <summary>Tends a link while it is cut off: sends large probes, and tells the log and the monitors.</summary>
internal sealed class LinkWatch(ImageRouter router, OsdLink link) : TimerEntry
{
    private const long LookNanos = 500 * Units.NanosPerMilli;

    /// <summary>Time without a request for an OSD that is down, after which the probes end.</summary>
    private const long UnwantedNanos = 10 * Units.NanosPerSecond;

    private long? _probedNanos; // of the probe under way
    private long _wantedNanos;
    private bool _isLogged;

    public LinkTrust Trust { get; } = new();

    /// <summary>Returns true if requests should avoid the link. Begins to tend it then.</summary>
    public bool IsCutOff(long nowNanos)
    {
        if (!Trust.IsCutOff) { return false; }
        _wantedNanos = nowNanos;
        if (!IsArmed) { router.Reactor.Arm(this, nowNanos); }
        return true;
    }

    /// <summary>Called when a connection has come up or has ended.</summary>
    public void OnConnectionChanged()
    {
        _probedNanos = null;
        Trust.OnProbeFailed();
        if (Trust.IsCutOff && link.IsUp) { Probe(router.Reactor.NowNanos); }
    }

    /// <returns>False if no probe was under way.</returns>
    public bool OnProbeAnswered()
    {
        if (_probedNanos is not { } sent) { return false; }
        _probedNanos = null;
        Trust.OnProbePassed(sent, router.Reactor.NowNanos);
        if (!Trust.IsCutOff) { router.OnLinkUp(link); }
        return true;
    }

    public override void OnTimer(long nowNanos)
    {
        bool isUp = router.Map.TryGetOsd(link.Osd, out OsdInfo? osd) && osd.Up;
        if (!isUp) { Trust.OnOsdDown(nowNanos); }
        if (!isUp && nowNanos - _wantedNanos >= UnwantedNanos) { Trust.Reset(); }
        if (!Trust.IsCutOff)
        {
            if (_isLogged && isUp)
            {
                router.Options.Log?.Info($"{router.Image.Name} reaches osd.{link.Osd.Value} again");
            }
            _isLogged = false;
            return;
        }
        router.Reactor.Arm(this, nowNanos + LookNanos);
        if (_probedNanos is not null || link.Ensure(nowNanos) != LinkState.Up) { Trust.OnProbeFailed(); }
        else { Probe(nowNanos); }
        if (!isUp || !Trust.IsWorthReporting(nowNanos)) { return; }
        router.Image.Meter!.OnCutOff(link.Osd); // for the next renewal
        if (_isLogged) { return; }
        _isLogged = true;
        Reached.Mark("client: cut off from an OSD");
        router.Options.Log?.Warn($"{router.Image.Name}: this client does not reach osd.{link.Osd.Value} at "
            + $"{osd!.PublicAddress}, or not with large packets");
    }

    private void Probe(long nowNanos)
    {
        if (link.TrySendLargeProbe()) { _probedNanos = nowNanos; }
    }
}
