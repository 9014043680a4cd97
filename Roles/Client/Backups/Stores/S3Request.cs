using System;
using System.Collections.Generic;
using System.Net.Http;
using System.Threading.Tasks;

namespace Fastblock.Roles.Client.Backups.Stores;

/// <summary>A request that may be repeated.</summary>
/// <param name="Key">Empty for the bucket itself.</param>
/// <param name="ReadAsync">Takes each answer, and throws <see cref="S3Exception"/> unless it ends the request.</param>
internal sealed record S3Request(HttpMethod Method, string Key, Func<S3Answer, Task> ReadAsync)
{
    /// <summary>Encoded, and sorted by name.</summary>
    public string Query { get; init; } = "";

    public string? Range { get; init; }

    /// <summary>The key of the object that a PUT copies; null = it is no copy.</summary>
    public string? CopyOf { get; init; }

    public IReadOnlyList<ReadOnlyMemory<byte>>? Body { get; init; }
}
