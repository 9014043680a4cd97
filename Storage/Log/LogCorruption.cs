using Fastblock.Native.Base;

namespace Fastblock.Storage.Log;

/// <summary>Damage found in the log.</summary>
/// <param name="Kind">Kind of damage.</param>
/// <param name="Group">The only group that is affected; null = unknown, so any group of the shard may be.</param>
/// <param name="FirstSequence">First batch that is lost or damaged.</param>
/// <param name="LastSequence">Last batch that is lost or damaged.</param>
/// <param name="Index">First entry that is lost or damaged, if a group is named.</param>
/// <param name="DeviceOffset">Offset on the shard's part, in bytes.</param>
internal readonly record struct LogCorruption(
    LogCorruptionKind Kind, PgId? Group, ulong FirstSequence, ulong LastSequence, ulong Index, long DeviceOffset)
{
    public override string ToString() => Kind switch
    {
        LogCorruptionKind.BadPayload =>
            $"entry {Index} of group {Group} does not match its checksums (byte {DeviceOffset} of the shard)",
        LogCorruptionKind.GroupGap => $"group {Group} lacks entries from {Index} on",
        _ when LastSequence == 0 => "an earlier start has found batches that cannot be read",
        _ => $"batches {FirstSequence} to {LastSequence} cannot be read (byte {DeviceOffset} of the shard)",
    };
}
