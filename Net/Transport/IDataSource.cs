namespace Fastblock.Net.Transport;

/// <summary>Memory that holds the data of a write, and may vanish while the write is in flight.</summary>
internal interface IDataSource
{
    /// <summary>True if bytes that were read before this call may not be the writer's.</summary>
    bool IsLost { get; }
}
