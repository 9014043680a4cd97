using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Backups.Stores;

namespace Fastblock.Tests.Unit.Backups;

/// <summary>A store that answers at once.</summary>
internal sealed class MemoryStore(IClock clock) : IObjectStore
{
    public SortedDictionary<string, (byte[] Bytes, long Millis)> Files { get; } = new(StringComparer.Ordinal);

    public int MostFiles { get; set; } = int.MaxValue;

    /// <summary>Called before each deletion; it may throw.</summary>
    public Action? OnDelete { get; set; }

    public string Location => "memory";

    public long ClockSkewMillis => 0;

    public ReactorTask PutAsync(string path, IReadOnlyList<ReadOnlyMemory<byte>> parts)
    {
        if (Files.Count >= MostFiles) { throw new StoreException(StoreFault.Full, "it is full"); }
        Files[path] = ([.. parts.SelectMany(part => part.ToArray())], clock.WallMillis);
        return ReactorTask.Completed;
    }

    public ReactorTask<bool> TryCopyAsync(string from, string to) => throw new NotSupportedException();

    public async ReactorTask<byte[]?> GetAsync(string path, long offset, int maxBytes)
    {
        await ReactorTask.Completed;
        byte[]? file = Files.GetValueOrDefault(path).Bytes;
        return file?[(int)Math.Min(offset, file.Length)..(int)Math.Min(offset + maxBytes, file.Length)];
    }

    public ReactorTask ListAsync(string folder, string prefix, Action<StoreEntry> visit)
    {
        string above = folder.Length == 0 ? "" : $"{folder}/";
        foreach (StoreEntry entry in Files.Where(file => file.Key.StartsWith(above + prefix, StringComparison.Ordinal))
            .Select(file => file.Key[above.Length..].Split('/') is [string top, _, ..] ? new(top, true, 0, 0)
                : new StoreEntry(file.Key[above.Length..], false, file.Value.Bytes.Length, file.Value.Millis))
            .Distinct())
        {
            visit(entry);
        }
        return ReactorTask.Completed;
    }

    public ReactorTask DeleteAsync(string path)
    {
        OnDelete?.Invoke();
        Files.Remove(path);
        return ReactorTask.Completed;
    }

    public void Dispose() { }
}
