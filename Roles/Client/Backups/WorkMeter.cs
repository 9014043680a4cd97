using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Copy;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Backups;

/// <summary>The progress, the rate and the early end of long work. Bytes count before compression.</summary>
internal sealed class WorkMeter(Reactor reactor)
{
    private readonly CopyPace _pace = new(reactor);
    private OperatorException? _stop;
    private (long Nanos, long Bytes)? _start;

    public long DoneBytes { get; private set; }

    /// <summary>An estimate; 0 = not known.</summary>
    public long TotalBytes { get; set; }

    /// <summary>0 = no limit. It may change at any time.</summary>
    public long BytesPerSecond { get; set; }

    /// <summary>Paces the work while it has no rate of its own; null = nothing does.</summary>
    public Func<long, ReactorTask>? DefaultPace { get; init; }

    /// <summary>An estimate from the speed since the first copy, so resumed work does not count; 0 = none.</summary>
    public uint LeftSeconds => _start is not (long nanos, long bytes) || DoneBytes == bytes ? 0
        : (uint)Math.Clamp(Math.Ceiling((double)(reactor.NowNanos - nanos) / Units.NanosPerSecond
            * (TotalBytes - DoneBytes) / (DoneBytes - bytes)), 0, uint.MaxValue);

    public bool IsStopped => _stop is not null;

    /// <summary>Makes the work's next step throw.</summary>
    public void Stop(OperatorException why) => _stop ??= why;

    /// <summary>Counts bytes that the rate does not limit.</summary>
    public void Advance(long bytes) => DoneBytes += _stop is null ? bytes : throw _stop;

    /// <summary>Waits until the bytes may be copied, and counts them.</summary>
    public async ReactorTask PayAsync(long bytes)
    {
        _start ??= (reactor.NowNanos, DoneBytes);
        await (BytesPerSecond == 0 && DefaultPace is { } pace ? pace(bytes) : _pace.PayAsync(bytes, BytesPerSecond));
        Advance(bytes);
    }
}
