namespace Fastblock.Storage.Log.Records;

/// <summary>Kinds of places for an entry's payload; the values are on disk.</summary>
internal enum LogPayloadKind : byte
{
    None = 0,

    /// <summary>In this batch, after its header blocks.</summary>
    Inline = 1,

    /// <summary>In units of its own in the data region, written there before this
    /// record: see <see cref="IDirectPayloads"/>.</summary>
    Placed = 2,
}
