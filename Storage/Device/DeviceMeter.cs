using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Storage.Device;

/// <summary>Times the requests of one reactor to a device. Under load such times are mostly those of the queue. A
/// <em>trial</em> therefore holds requests back and lets them run one by one: then the time is the device's own.
/// Discards pass untimed, since sound devices take long for them.</summary>
internal sealed unsafe class DeviceMeter(Reactor reactor, IBlockDevice device, DeviceTrials trials) : IBlockDevice
{
    /// <summary>Number of lone requests after which a trial ends by itself.</summary>
    public const int TrialRequests = 32;

    /// <summary>Limited by the requests that their owners have.</summary>
    private readonly RingQueue<IoRequest> _held = new();

    private DeviceTimes? _tried;

    public DeviceTimes Reads { get; } = new();

    /// <summary>Writes, prewrites and flushes.</summary>
    public DeviceTimes Writes { get; } = new();

    public bool IsInTrial => _tried is not null;

    public long SizeBytes => device.SizeBytes;

    public bool HasWriteCache => device.HasWriteCache;

    public bool GainsByPrewrites => device.GainsByPrewrites;

    private bool MayStart => !trials.AreOn || Reads.InFlight + Writes.InFlight == 0;

    public void Submit(IoRequest request)
    {
        if (request.Kind is IoKind.Discard) { device.Submit(request); }
        else if (_held.IsEmpty && MayStart) { Start(request); }
        else { _held.PushBack(request); }
    }

    /// <summary>Begins a trial of <see cref="Reads"/> or <see cref="Writes"/>.</summary>
    public void BeginTrial(DeviceTimes tried)
    {
        Invariant.Require(_tried is null);
        Reads.ForgetLoneRequests();
        Writes.ForgetLoneRequests();
        _tried = tried;
        trials.Begin();
    }

    public void EndTrial()
    {
        if (_tried is null) { return; }
        _tried = null;
        trials.End();
        StartHeld();
    }

    /// <summary>Starts the requests that may run. Call it regularly: the trial of another reactor ends
    /// unannounced.</summary>
    public void StartHeld()
    {
        while (!_held.IsEmpty && MayStart) { Start(_held.PopFront()); }
    }

    public byte* ContentsAt(long offsetBytes) => device.ContentsAt(offsetBytes);

    public DeviceRoom MeasureRoom() => device.MeasureRoom();

    public Errno Reserve(long offsetBytes, long lengthBytes) => device.Reserve(offsetBytes, lengthBytes);

    internal void OnEnded(IoRequest request)
    {
        TimesOf(request).OnEnded(request.Stamp, request.LengthBytes, reactor.NowNanos);
        request.Stamp = default;
        if (_tried is { LoneCount: >= TrialRequests }) { EndTrial(); }
        StartHeld();
    }

    private DeviceTimes TimesOf(IoRequest request) => request.Kind is IoKind.Read ? Reads : Writes;

    private void Start(IoRequest request)
    {
        if (request.Meter != this) { request.Meter = this; } // requests are pooled: this saves a write barrier
        request.Stamp = new MeterStamp(TimesOf(request).OnStarted(), reactor.NowNanos, IsInTrial);
        device.Submit(request);
    }
}
