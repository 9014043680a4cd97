using System;
using Fastblock.Native.Base;
using Fastblock.Raft.Host;

namespace Fastblock.Roles.Osd.Outliers;

/// <summary>What a shard knows of one peer's condition: the peer's last vitals, the round trip to it, and its outages.
/// Silence is counted in looks, so that a pause of this process is no outage of the peer.</summary>
internal sealed class PeerVitals(PeerLink link)
{
    /// <summary>Two outages within this time are flapping.</summary>
    private const long FlapNanos = 120 * Units.NanosPerSecond;

    /// <summary>Looks without an answer after which the peer is silent.</summary>
    private const int StaleLooks = 10;

    /// <summary>Looks without an answer after which the peer's vitals no longer count. This shard's own trouble can
    /// hold answers up for seconds: a slow device keeps the buffers, and a bad link loses the packets.</summary>
    private const int ForgottenLooks = 50;

    /// <summary>Looks for which a link counts as one that loses large packets. It connects again sooner.</summary>
    private const int LossLooks = 75;

    /// <summary>Looks between padded questions. A link between two followers has no other large frames.</summary>
    private const int PaddingLooks = 75;

    /// <summary>Looks in which the round trip stood out, less the others, from which the peer lags.</summary>
    private const int LagLooks = 50;

    /// <summary>Longest round trip that enters the mean. A longer one is an outage.</summary>
    private const long TripMaxNanos = Units.NanosPerSecond;

    private readonly Probation _flapping = new();
    private long _outageAt = long.MinValue / 2;
    private long _crashedAt = long.MinValue / 2;
    private long _backAt = long.MinValue;
    private long _connection = long.MinValue; // the link's DownSince when the padded question was sent
    private bool _isHeard;
    private int _silentLooks;
    private int _unprovedLooks = -1; // since the padded question; -1 = it is answered, or the connection is gone
    private int _unpaddedLooks;
    private int _lossLooks;
    private int _lagScore;
    private int _downLooks;
    private int _aheadLooks;

    public PeerLink Link { get; } = link;

    /// <summary>The peer's host; empty if it is this OSD's own, or unknown.</summary>
    public string Host { get; set; } = "";

    public Vitals Told { get; private set; }

    /// <summary>True if <see cref="TripNanos"/> is recent.</summary>
    public bool IsFresh => _isHeard && _silentLooks < StaleLooks;

    /// <summary>True while <see cref="Told"/> counts.</summary>
    public bool HasSay => _isHeard && _silentLooks < ForgottenLooks;

    /// <summary>True from the beginning of an outage to the next answer.</summary>
    public bool IsAway { get; private set; }

    /// <summary>True if the peer has not answered for a while, whatever the state of its connection.</summary>
    public bool IsSilent => _silentLooks >= StaleLooks;

    /// <summary>Mean round trip of the last seconds.</summary>
    public long TripNanos { get; private set; }

    public bool Lags { get; private set; }

    /// <summary>True if the peer has had a newer map than this shard for a while.</summary>
    public bool HasNewerMap => _aheadLooks == StaleLooks;

    /// <summary>True if connections to the peer come up, and then do not carry a large frame.</summary>
    public bool LosesLargePackets => _lossLooks > 0;

    /// <summary>True unless the link's present connection has had a padded question of late.</summary>
    public bool NeedsPadding => (_connection != Link.DownSince || (_unpaddedLooks >= PaddingLooks && _silentLooks <= 1))
        && !Sabotage.Is(SabotageKind.SmallPingsTrusted);

    public bool IsOnProbation(long nowNanos) => _flapping.IsOn(nowNanos);

    /// <summary>Returns this shard's opinion of the peer.</summary>
    public VitalFlags Opinion(long nowNanos) => (Lags ? VitalFlags.ReceiverLags : VitalFlags.None)
        | (_flapping.IsRecent(nowNanos) ? VitalFlags.ReceiverFlaps : VitalFlags.None)
        | (nowNanos - _crashedAt < Probation.FirstNanos ? VitalFlags.ReceiverCrashed : VitalFlags.None)
        | (_flapping.IsOn(nowNanos) ? VitalFlags.ReceiverOnProbation : VitalFlags.None)
        | (_downLooks == StaleLooks ? VitalFlags.ReceiverIsDown : VitalFlags.None);

    /// <summary>Notes at each look what the map says. A peer that has just started is down for a moment.</summary>
    public void OnMap(bool isDown, ulong epoch)
    {
        _downLooks = isDown && IsFresh ? Math.Min(_downLooks + 1, StaleLooks) : 0;
        _aheadLooks = Told.Epoch > epoch && IsFresh ? Math.Min(_aheadLooks + 1, StaleLooks) : 0;
    }

    public void OnPaddedQuestion() => (_connection, _unprovedLooks, _unpaddedLooks) = (Link.DownSince, 0, 0);

    /// <param name="isTimed">False if this process has stood still, so that the round trip says nothing.</param>
    public void OnVitals(in Vitals vitals, long nowNanos, bool isTimed)
    {
        bool hasRestarted = Told.Run != 0 && vitals.Run != Told.Run;
        if (hasRestarted) { OnOutage(nowNanos); }
        if (hasRestarted && !Told.Has(VitalFlags.SenderIsEnding)) { _crashedAt = nowNanos; }
        Told = vitals;
        if (!vitals.Has(VitalFlags.IsAnswer)) { return; } // a question proves only one direction
        if (IsAway) { _backAt = nowNanos; } // the answers to all questions of the outage come late
        if (isTimed && vitals.Stamp > _backAt && vitals.Stamp <= nowNanos)
        {
            long trip = nowNanos - Math.Max(vitals.Stamp, nowNanos - TripMaxNanos);
            TripNanos += (trip - TripNanos) / 16;
        }
        (_isHeard, IsAway, _silentLooks, _unprovedLooks, _lossLooks) = (true, false, 0, -1, 0);
    }

    /// <summary>Counts one interval; called before the next question is sent.</summary>
    /// <param name="outageLooks">Looks without an answer after which the peer's groups elect other leaders.</param>
    /// <param name="lagNanos">Round trip from which the peer stands out.</param>
    public void Look(long nowNanos, int outageLooks, long lagNanos)
    {
        if (!Link.IsUp && Link.Users == 0)
        {
            (_isHeard, _silentLooks, _lossLooks, Told) = (false, 0, 0, default); // no group misses the peer
            return;
        }
        if (_silentLooks >= outageLooks && _isHeard) { OnOutage(nowNanos); }
        _silentLooks = Math.Min(_silentLooks + 1, int.MaxValue - 1);
        _unpaddedLooks = Math.Min(_unpaddedLooks + 1, PaddingLooks);
        _unprovedLooks = _unprovedLooks >= 0 && Link.IsUp && _connection == Link.DownSince ? _unprovedLooks + 1 : -1;
        _lossLooks = _unprovedLooks >= StaleLooks ? LossLooks : Math.Max(0, _lossLooks - 1);
        _lagScore = Math.Clamp(_lagScore + (TripNanos > lagNanos ? 1 : -1), 0, LagLooks);
        Lags = _lagScore == LagLooks || (Lags && _lagScore > LagLooks / 2);
    }

    private void OnOutage(long nowNanos)
    {
        if (IsAway) { return; }
        (IsAway, TripNanos) = (true, 0);
        if (Told.Has(VitalFlags.SenderIsEnding)) { return; }
        if (nowNanos - _outageAt < FlapNanos || _flapping.IsOn(nowNanos)) { _flapping.OnTrouble(nowNanos); }
        _outageAt = nowNanos;
    }
}
