using System;
using Fastblock.Native.Base;
using Fastblock.Storage.Log.Records;

namespace Fastblock.Storage.Log;

/// <summary>Receives every live record, in log order, while the log is opened. Key-value records go to the
/// <see cref="IKvLogClient"/>. Most sinks need only <see cref="OnCorruption"/>: after opening, the log itself
/// knows the surviving entries of each group (<see cref="DiskLog.Groups"/>).</summary>
internal interface IReplaySink
{
    void OnEntry(in ReplayedEntry entry);

    /// <summary>Called when the group begins, or restarts, after the given base. All its earlier records are
    /// dead.</summary>
    void OnGroupReset(PgId group, ulong incarnation, ulong baseIndex, ulong baseTerm);

    /// <summary>Shows a key-value record with the number of its batch, for items whose place in the log
    /// matters.</summary>
    void OnKv(ReadOnlySpan<byte> operations, ulong batch) { }

    /// <summary>Shows a record behind the end of the log. It is not replayed, but may have been durable once.</summary>
    void OnCutRecord(in LogRecord record) { }

    /// <summary>Called for damaged records that had been durable. Lost records are not replayed. The affected groups
    /// must not vote or acknowledge before a majority has supplied them.</summary>
    void OnCorruption(in LogCorruption corruption);
}
