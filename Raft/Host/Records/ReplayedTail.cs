using System;
using System.Collections.Generic;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Log.Records;

namespace Fastblock.Raft.Host.Records;

/// <summary>Finds what the groups may have promised in the readable records of a tail that the replay has cut off.
/// </summary>
internal sealed class ReplayedTail
{
    // Both are looked up only.
    private readonly Dictionary<(PgId Group, ulong Incarnation), LogEnd> _ends = [];
    private readonly Dictionary<string, byte[]> _groupRecords = new(StringComparer.Ordinal);

    public void OnRecord(in LogRecord record)
    {
        if (record.Kind is LogRecordKind.Entry or LogRecordKind.GroupReset)
        {
            (PgId, ulong) group = (record.Group, record.Incarnation);
            LogEnd end = new(new Term(record.Term), new LogIndex(record.Index));
            _ends[group] = LogEnd.Max(_ends.GetValueOrDefault(group), end);
        }
        KvRecordReader reader = new(record.Body);
        while (reader.TryNext())
        {
            if (reader.Operation is KvOperation.Put && reader.Key.StartsWith(GroupRecords.Prefix))
            {
                _groupRecords[Encoding.ASCII.GetString(reader.Key)] = reader.Value.ToArray();
            }
        }
    }

    /// <param name="own">End of the group's log without the tail. The cleaner's copies lie before it.</param>
    /// <returns>The default if the tail has no new entry, term or vote of the group.</returns>
    public Doubt Find(PgId group, ulong incarnation, LogEnd own)
    {
        LogEnd end = _ends.GetValueOrDefault((group, incarnation));
        Doubt doubt = end > own ? Doubt.UpTo(end) : default;
        byte[]? hard = _groupRecords.GetValueOrDefault(Encoding.ASCII.GetString(GroupRecords.HardStateKey(group)));
        return GroupRecords.TryDecodeHardState(hard, incarnation, out Term term, out NodeId vote)
            ? doubt.And(Doubt.About(term, vote))
            : doubt;
    }
}
