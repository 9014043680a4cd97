using Fastblock.Native.Base;
using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Osd.Pg.Repair;

/// <summary>A question to another replica and its answer. The asker gives the payload
/// back with <see cref="Release"/>.</summary>
internal sealed class RepairCall(RepairLink link, RepairMessage message, long askedNanos) : TimerEntry
{
    public RepairMessage Message => message;

    public long AskedNanos => askedNanos;

    /// <summary>Status of the answer, or the reason why there is none: NotConnected, TimedOut.</summary>
    public ReactorSignal<Errno> Done { get; } = new();

    public bool IsSent { get; set; }
    public uint Crc { get; set; }
    public bool IsStored { get; set; }
    public ulong Version { get; set; }

    /// <summary>Lines of a scrub result.</summary>
    public byte[] Items { get; set; } = [];

    /// <summary>One block; one reference.</summary>
    public PooledBuffer? Payload { get; set; }

    public void Release()
    {
        Payload?.Release();
        Payload = null;
    }

    public override void OnTimer(long nowNanos) => link.OnTimedOut(this);
}
