using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.Backups.Stores;
using Fastblock.Tests.Sim.World;

namespace Fastblock.Tests.Sim.Backups;

/// <summary>A process's way to a <see cref="SimStore"/>, as bad as the interface allows. Calls overtake each other, a
/// failed change may take effect seconds later, and each page of a listing shows another moment.</summary>
internal sealed class StoreLink(SimStore store, SimSeat seat) : IObjectStore
{
    private readonly SimWorld _world = seat.Process.World;

    /// <summary>True if calls are never slow, and never fail.</summary>
    public bool IsReliable { get; init; }

    public Action? OnCall { get; init; }

    /// <summary>Gets each file of which a caller has received other bytes than were written, and the time of the read.
    /// </summary>
    public Action<string, long>? OnDamage { get; init; }

    public string Location => "the simulated store";

    public long ClockSkewMillis { get; private set; }

    public bool IsClosed { get; private set; }

    public void Dispose() => IsClosed = true;

    public ReactorTask PutAsync(string path, IReadOnlyList<ReadOnlyMemory<byte>> parts) => CallAsync(() =>
    {
        List<byte> bytes = [];
        foreach (ReadOnlyMemory<byte> part in parts) { bytes.AddRange(part.Span); }
        store.Put(path, [.. bytes]);
        ClockSkewMillis = store.SkewMillis;
    }, path.Contains("/pack-", StringComparison.Ordinal) ? StoreFault.Full : StoreFault.Unavailable);

    public async ReactorTask<bool> TryCopyAsync(string from, string to)
    {
        bool isCopied = false;
        await CallAsync(() => isCopied = store.TryCopy(from, to), StoreFault.Full);
        return isCopied;
    }

    public ReactorTask DeleteAsync(string path) => CallAsync(() => store.Delete(path), StoreFault.Denied);

    public async ReactorTask<byte[]?> GetAsync(string path, long offset, int maxBytes)
    {
        (byte[]? file, long began) = (null, _world.Now);
        await CallAsync(() => file = store.Files.GetValueOrDefault(path).Bytes);
        if (store.Damaged.ContainsKey(path) && !RangeOf(file).SequenceEqual(RangeOf(store.Written[path])))
        {
            OnDamage?.Invoke(path, began);
        }
        return file is null ? null : RangeOf(file);

        byte[] RangeOf(byte[]? all) =>
            all?[(int)Math.Min(offset, all.Length)..(int)Math.Min(offset + maxBytes, all.Length)] ?? [];
    }

    public async ReactorTask ListAsync(string folder, string prefix, Action<StoreEntry> visit)
    {
        (List<StoreEntry> rest, string last) = ([], "");
        while (true)
        {
            await CallAsync(() =>
                rest = store.List(folder, prefix).FindAll(one => string.CompareOrdinal(one.Name, last) > 0));
            int count = 1 + _world.Prng.Below((2 * rest.Count) + 1);
            foreach (StoreEntry entry in rest.Take(count).Reverse()) { visit(entry); }
            if (count > rest.Count) { return; }
            last = rest[count - 1].Name;
        }
    }

    private bool Strikes() => !IsReliable && _world.Prng.Chance(store.FaultsPerMillion);

    private long Delay() => _world.Prng.Between(1, (Strikes() ? 300 : 3) * Units.NanosPerMilli);

    /// <param name="refusal">The outage that hits this call, besides a total one.</param>
    private async ReactorTask CallAsync(Action effect, StoreFault refusal = StoreFault.Unavailable)
    {
        OnCall?.Invoke();
        StoreFault? fault = IsClosed ? StoreFault.Unavailable
            : !IsReliable && (store.Outage == refusal || store.Outage == StoreFault.Unavailable) ? store.Outage : null;
        long there = Delay(), back = there + Delay();
        bool arrives = fault is null;
        if (arrives && Strikes())
        {
            (fault, arrives) = (StoreFault.Unavailable, _world.Prng.Below(4) > 0);
            there += _world.Prng.Below(3) * _world.Prng.Between(0, Units.NanosPerSecond);
        }
        if (arrives) { _world.Schedule(there, effect); }
        store.QuietAt = Math.Max(store.QuietAt, _world.Now + there);
        ReactorSignal<bool> answer = new();
        _world.Schedule(back, () => seat.Do(() => answer.Set(true)));
        _ = await answer;
        if (fault is null && !IsClosed) { return; }
        throw new StoreException(fault ?? StoreFault.Unavailable, $"{Location} fails: {fault}");
    }
}
