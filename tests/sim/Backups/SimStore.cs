using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Roles.Client.Backups.Format;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Tests.Sim.Harness;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>The files of a simulated repository, and its present faults. Processes reach it through a
/// <see cref="StoreLink"/>.</summary>
internal sealed class SimStore(SimWorld world)
{
    private readonly SimClock _clock = new(world, 0, 0);

    public SortedList<string, (byte[] Bytes, long Millis)> Files { get; } = new(StringComparer.Ordinal);

    /// <summary>Each file as it was written, also if it is damaged or gone by now; looked up only.</summary>
    public Dictionary<string, byte[]> Written { get; } = [];

    /// <summary>The time at which the scenario has last changed or lost a file; looked up only.</summary>
    public Dictionary<string, long> Damaged { get; } = [];

    /// <summary>Number of the changes that may have harmed a backup: all but new packs, tables and pins.</summary>
    public long Losses { get; private set; }

    /// <summary>The time at which each lost file went; looked up only.</summary>
    public Dictionary<string, long> Lost { get; } = [];

    /// <summary>Gets the path of each file that has come or gone.</summary>
    public Action<string>? OnChanged { get; set; }

    /// <summary>Chance that a call fails, and also that it is slow.</summary>
    public int FaultsPerMillion { get; set; }

    /// <summary>A lasting fault. Denied refuses only deletions, and Full only packs.</summary>
    public StoreFault? Outage { get; set; }

    /// <summary>The paths of all copies; looked up only.</summary>
    public HashSet<string> Copies { get; } = [];

    /// <summary>Copies that it makes before it refuses all.</summary>
    public int CopiesLeft { get; set; } = int.MaxValue;

    /// <summary>The lead of its clock.</summary>
    public long SkewMillis { get; set; }

    /// <summary>Time by which all failed changes have taken effect.</summary>
    public long QuietAt { get; set; }

    public void Put(string path, byte[] bytes)
    {
        if (!Written.TryAdd(path, bytes) && !Written[path].AsSpan().SequenceEqual(bytes))
        {
            throw new SimFailure($"{path} is written again, with other contents");
        }
        Files[path] = (bytes, _clock.WallMillis + SkewMillis);
        Tell("put", path);
    }

    public bool TryCopy(string from, string to)
    {
        if (CopiesLeft-- <= 0 || !Files.TryGetValue(from, out (byte[] Bytes, long Millis) file)) { return false; }
        Copies.Add(to);
        Written[to] = Written[from];
        if (Damaged.TryGetValue(from, out long at)) { Damaged[to] = at; }
        Files[to] = file;
        Tell("copy", to);
        return true;
    }

    public void Delete(string path)
    {
        if (Files.Remove(path)) { Tell("delete", path); }
    }

    public IEnumerable<string> Under(string start) =>
        Files.Keys.Where(path => path.StartsWith(start, StringComparison.Ordinal));

    public List<StoreEntry> List(string folder, string prefix)
    {
        string start = folder.Length == 0 ? "" : $"{folder}/";
        return [.. Under(start + prefix).Select(path => path.IndexOf('/', start.Length) is >= 0 and int end
            ? new StoreEntry(path[start.Length..end], true, 0, 0)
            : new StoreEntry(path[start.Length..], false, Files[path].Bytes.Length, Files[path].Millis)).Distinct()];
    }

    /// <summary>Loses, cuts or changes one file of a series.</summary>
    public void DamageOne()
    {
        List<string> paths = [.. Under(SeriesFolder.Parent).Where(one => Files[one].Bytes.Length > 0)];
        if (paths.Count == 0) { return; }
        string path = paths[world.Prng.Below(paths.Count)];
        byte[] bytes = [.. Files[path].Bytes];
        (int at, int kind) = (world.Prng.Below(bytes.Length), world.Prng.Below(4));
        bytes[at] ^= (byte)(1 << world.Prng.Below(8));
        Files[path] = (kind == 0 ? bytes[..at] : bytes, Files[path].Millis);
        Damaged[path] = world.Now;
        if (kind >= 2 && Files.Remove(path)) { Lost[path] = world.Now; }
        Tell(kind >= 2 ? "lose" : "rot", path);
    }

    public void Lose(string path)
    {
        Damaged[path] = world.Now;
        Files.Remove(path);
        Lost[path] = world.Now;
        Tell("lose", path);
    }

    public void Flip(string path, int at)
    {
        byte[] bytes = [.. Files[path].Bytes];
        bytes[at] ^= 1;
        Files[path] = (bytes, Files[path].Millis);
        Damaged[path] = world.Now;
        Tell("rot", path);
    }

    private void Tell(string what, string path)
    {
        world.Trace.Add(world.Now, "store", TraceKind.Note, text: $"{what} {path}");
        if (what is not ("put" or "copy") || path.Contains("/catalog-", StringComparison.Ordinal)) { Losses++; }
        OnChanged?.Invoke(path);
    }
}
