using Fastblock.Storage.Log.Records;

namespace Fastblock.Storage.Log;

/// <summary>Source of places outside the log, where large payloads may stay for good (the object store). The log writes
/// such a payload there first, and its record only when the payload is durable. From then on the place belongs to the
/// entry, too, until the log drops the entry.</summary>
internal interface IDirectPayloads
{
    /// <summary>Listener that is told when the record that dropped an entry is durable.</summary>
    ILogListener Durability { get; }

    /// <summary>Called for each entry of a replayed log whose payload lies in such a place.</summary>
    void OnEntryFound(LogLocation at, int blocks);

    /// <summary>Called when a record of batch <paramref name="sequence"/> has dropped an entry from the log. Until that
    /// batch is durable, a restart finds the entry again, and its payload must be at its place.</summary>
    void OnEntryGone(LogLocation at, int blocks, ulong sequence);
}
