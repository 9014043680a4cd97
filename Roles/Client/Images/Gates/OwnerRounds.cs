using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Client.Images.Gates;

/// <summary>An owner's part in the rounds that take snapshots: moves the <see cref="ChangeGate"/> as the map says, and
/// answers the monitors. docs/design/snapshots.md, "Rounds".</summary>
internal sealed class OwnerRounds(Reactor reactor, OpenImage image, IImageAuthority authority) : TimerEntry
{
    private ulong _stamp;

    /// <summary>Id of the last hold. No id is held twice.</summary>
    private ulong _held;

    /// <summary>Id of the last hold that lasted until its stamp came.</summary>
    private ulong _unbroken;

    private (ulong Id, GateStep Step) _told;

    /// <summary>True if every change passes this gate or a fellow's: all PGs shut others out.</summary>
    private bool IsGate => image is { State: ClientState.Open, Generation: not 0, Fault: Errno.None };

    /// <summary>Follows the newest record of the image. A reader follows the stamp, too: it may become the
    /// owner.</summary>
    public void Follow()
    {
        if (image.HasJoined && !Sabotage.Is(SabotageKind.StampPerCore)) { return; }
        ImageSnapshots now = image.Info.Snapshots;
        if ((now.Stamp | now.Hold | _held) == 0) { return; }
        if (now.Stamp > _stamp)
        {
            _stamp = now.Stamp;
            if (image.Gate.Raise(_stamp) && _held == _stamp) { _unbroken = _stamp; }
        }
        bool isAsked = now.IsInRound && !now.LeadersHold && IsGate;
        if (isAsked && now.IsHolding && now.Hold > _held)
        {
            _held = now.Hold;
            image.Gate.Hold(now.HoldMillis * Units.NanosPerMilli);
        }
        else if (now.Hold != _held && image.Gate.IsHeld) { image.Gate.Release(); }
        if (!isAsked || image.HasJoined) { return; }
        if (now.IsHolding) { Tell(now.Hold, image.Gate.IsHeld ? GateStep.Held : GateStep.Broken); }
        else { Tell(now.Stamp, now.Hold == 0 || now.Hold == _unbroken ? GateStep.Raised : GateStep.Broken); }
    }

    private void Tell(ulong id, GateStep step)
    {
        if (_told == (id, step)) { return; }
        _told = (id, step);
        authority.Report(new() { Image = image.Id.Value, Id = id, Step = step, Generation = image.Generation });
        reactor.Arm(this, reactor.NowNanos + GateReporter.RepeatNanos);
    }

    public override void OnTimer(long nowNanos)
    {
        _told = default;
        Follow();
    }
}
