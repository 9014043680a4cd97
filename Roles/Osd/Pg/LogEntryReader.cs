using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Log;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>Reads the entries of a damaged group, one at a time. Payloads in the log are checked when they move home.
/// Payloads with a place of their own are read immediately, since nothing else shows whether the place is still
/// theirs.</summary>
internal sealed class LogEntryReader : IDisposable
{
    /// <summary>Maximum number of further reads after an error of the device. The entry has no other copy.</summary>
    private const int MaxRereads = 3;

    private const long RereadNanos = 10 * Units.NanosPerMilli;

    public LogEntryBuffer Entry { get; } = new();

    /// <summary>True if the payload lies outside of the log.</summary>
    public bool IsPlaced { get; private set; }

    /// <summary>True if a payload outside of the log matches its checksums.</summary>
    public bool IsPayloadGood { get; private set; }

    /// <returns>None; NoBuffers = try again later; anything else = the entry is lost.</returns>
    public async ReactorTask<Errno> ReadAsync(PgShard shard, PgId group, ulong index)
    {
        (IsPlaced, IsPayloadGood) = (false, false);
        Errno status = await ReadAsync(shard, group, index, withPayload: false);
        if (status != Errno.None || !IsInDataRegion(shard)) { return status; }
        status = await ReadAsync(shard, group, index, withPayload: true);
        if (status == Errno.NoBuffers) { return status; }
        IsPayloadGood = status == Errno.None;
        if (!IsPayloadGood) { status = await ReadAsync(shard, group, index, withPayload: false); }
        // The cleaner may have taken the payload into the log meanwhile.
        IsPlaced = status == Errno.None && IsInDataRegion(shard);
        return status;
    }

    public void Dispose() => Entry.Clear();

    private async ReactorTask<Errno> ReadAsync(PgShard shard, PgId group, ulong index, bool withPayload)
    {
        for (int left = Sabotage.Is(SabotageKind.SalvageReadsOnce) ? 0 : MaxRereads; ; left--)
        {
            Errno status = await shard.SharedLog.ReadAsync(group, index, withPayload, Entry);
            if (left == 0 || status is Errno.None or Errno.NotFound or Errno.NoBuffers or Errno.BadMessage)
            {
                return status;
            }
            await shard.Reactor.Delay(RereadNanos);
        }
    }

    private bool IsInDataRegion(PgShard shard) =>
        Entry.PayloadBytes > 0 && Entry.PayloadAt.DeviceOffset >= shard.Layout.DataOffset;
}
