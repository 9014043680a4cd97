using System;
using Fastblock.Native.Base;
using Fastblock.Storage.Log;

namespace Fastblock.Storage.Objects.Records;

/// <summary>Storage for the object store's records; in production the shard's key-value store. A batch is filled and
/// committed without a wait in between, so one batch under construction is enough.</summary>
internal interface IObjectRecords
{
    /// <summary>True if the records take so much room that they should be kept short.</summary>
    bool AreCrowded => false;

    /// <summary>Bytes of the keys and values of all object records that are kept in memory.</summary>
    long ObjectBytes => 0;

    /// <summary>True if records that nothing waits for may be written.</summary>
    bool HasRoomToSpare => true;

    /// <summary>Number of writes that the log has handed to the device, for whomever.</summary>
    long LogWrites => 0;

    /// <summary>Empties the batch.</summary>
    void Begin();

    /// <returns>False: the batch is full; commit it first.</returns>
    bool TryPut(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value);

    /// <inheritdoc cref="TryPut"/>
    bool TryDelete(ReadOnlySpan<byte> key);

    /// <summary>Makes the batch atomic. One damaged block of the log may then cost all of it.</summary>
    /// <returns>False: the batch has no room for that many more bytes.</returns>
    bool TryKeepWhole(int moreBytes) => true;

    /// <summary>Makes the batch atomic, and keeps it so small that a damaged block of the log costs none of it.
    /// Called after each set of items that belong together.</summary>
    /// <returns>False: the set did not fit, and was taken back. The first one always fits.</returns>
    bool TryKeepSmall() => true;

    /// <summary>Appends the batch after everything committed before. After a crash, any number of its first records may
    /// be left.</summary>
    /// <param name="cleaning">True if the log's cleaner waits for the batch, which may then
    /// use the room kept for cleaning.</param>
    /// <param name="sequence">Number that the listener gets when the batch is durable. It
    /// grows from commit to commit.</param>
    /// <returns>None, or the reason why nothing was appended (NoSpace or Again: try later).</returns>
    Errno Commit(ILogListener listener, bool cleaning, out ulong sequence);

    /// <summary>Reads every record whose key begins with <paramref name="prefix"/>, in order of the keys.</summary>
    /// <param name="newestFirst">True = the newest record first, as far as the order of writing is known.</param>
    void Scan(byte prefix, IObjectRecordSink sink, bool newestFirst = false);
}
