using System;
using System.Collections.Generic;
using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Client.Backups.Stores;

/// <summary>The place that holds a repository's files: a folder, or S3. Belongs to one reactor; many calls may be under
/// way. Each call retries by itself, ends within a bounded time, and throws only <see cref="StoreException"/>. A write
/// or deletion that has thrown may still take effect, at any later time.
/// <para>Paths have parts of <c>[a-z0-9.-]</c> between slashes. A path is never written with different contents.</para>
/// </summary>
internal interface IObjectStore : IDisposable
{
    /// <summary>The address, for people. It has no secret.</summary>
    string Location { get; }

    /// <summary>The store's wall clock minus this host's, as of the last write; 0 before it.</summary>
    long ClockSkewMillis { get; }

    /// <summary>Stores a file of up to 64 MiB, whole or not at all. Afterwards it is durable, and listings show it. The
    /// caller may reuse the memory only after a success.</summary>
    ReactorTask PutAsync(string path, IReadOnlyList<ReadOnlyMemory<byte>> parts);

    /// <summary>Gives a file that is not empty a second path, without moving its bytes through this host. The copy is
    /// as durable as a written file.</summary>
    /// <returns>False if the store will not copy, or lacks the file. The new path may then have an empty file.
    /// </returns>
    ReactorTask<bool> TryCopyAsync(string from, string to);

    /// <summary>Reads up to <paramref name="maxBytes"/> from an offset; fewer only if the file ends before.</summary>
    /// <returns>Null if there is no such file.</returns>
    ReactorTask<byte[]?> GetAsync(string path, long offset, int maxBytes);

    /// <summary>Visits the files and sub-folders directly in a folder, in any order, on the reactor. An exception of
    /// the visitor ends the listing. A folder that does not exist is empty. Foreign names and empty sub-folders may
    /// appear.</summary>
    /// <param name="folder">Without a slash at its end; empty = the top.</param>
    /// <param name="prefix">The start of the names.</param>
    ReactorTask ListAsync(string folder, string prefix, Action<StoreEntry> visit);

    /// <summary>Deletes a file. A missing one is no error.</summary>
    ReactorTask DeleteAsync(string path);
}
