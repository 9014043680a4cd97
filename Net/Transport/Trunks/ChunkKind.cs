namespace Fastblock.Net.Transport.Trunks;

/// <summary>Kind of a chunk on a trunk. Values are on the wire.</summary>
internal enum ChunkKind : byte
{
    /// <summary>Begins a channel. The ticket of its connection follows.</summary>
    Open = 1,

    /// <summary>Bytes of a channel follow.</summary>
    Data = 2,

    /// <summary>The receiver may send that many more bytes.</summary>
    Credit = 3,
    Close = 4,

    /// <summary>A sign of life, for no channel.</summary>
    Ping = 5,
}
