namespace Fastblock.Storage.Label;

/// <summary>Progress of the order to a monitor to go on without the others. Part of the format.</summary>
internal enum AloneState
{
    None = 0,
    Wanted = 1,
    Done = 2,

    /// <summary>Refused: the monitors have a leader.</summary>
    HasMajority = 3,

    /// <summary>Refused: the store is incomplete.</summary>
    Incomplete = 4,
}
