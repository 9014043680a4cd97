namespace Fastblock.Storage.Objects.Tables;

/// <summary>Says whether the scattered blocks of an object should be copied into whole units. Memory only.</summary>
internal enum GatherHint : byte
{
    /// <summary>The object has changed since it was examined.</summary>
    Unknown,

    /// <summary>The object was examined.</summary>
    Done,

    /// <summary>A large read of a client has found the object in pieces.</summary>
    Wanted,

    /// <summary>The object is among the <see cref="HotObjects"/>.</summary>
    Hot,
}
