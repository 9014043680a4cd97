using System;
using System.Buffers.Binary;
using System.Collections.Generic;

namespace Fastblock.Roles.Shared.Pg;

/// <summary>A few samples of one PG's progress. Each says that the entries up to an index were applied by a time. The
/// version of an object is such an index, and so shows its age. Times are seconds of the wall clock.</summary>
internal sealed class IndexTimes
{
    public const long Step = 2 * 3600, Day = 24 * 3600, Week = 7 * Day;

    public const int SampleBytes = 12;

    /// <summary>One sample for each step of the last day, one for each day of the week, and the edges.</summary>
    public const int MaxBytes = 26 * SampleBytes;

    /// <summary>In ascending order.</summary>
    private readonly List<(long Time, ulong Index)> _samples = [];

    /// <summary>Time of the last sample; null = there is none.</summary>
    public long? Newest => _samples.Count == 0 ? null : _samples[^1].Time;

    public static bool IsSound(ReadOnlySpan<byte> stored) =>
        stored.Length <= MaxBytes && stored.Length % SampleBytes == 0;

    /// <summary>Returns the highest index that is known to be as old as a time; null = no sample is.</summary>
    public ulong? IndexAt(long time) =>
        _samples.FindLastIndex(sample => sample.Time <= time) is >= 0 and int at ? _samples[at].Index : null;

    /// <summary>Adds stored samples, also those of another replica. Ignores bytes that are not sound.</summary>
    /// <param name="upTo">Highest index to take.</param>
    public void Merge(ReadOnlySpan<byte> stored, ulong upTo = ulong.MaxValue)
    {
        for (; !stored.IsEmpty && IsSound(stored); stored = stored[SampleBytes..])
        {
            ulong index = BinaryPrimitives.ReadUInt64LittleEndian(stored[sizeof(uint)..]);
            if (index <= upTo) { _samples.Add((BinaryPrimitives.ReadUInt32LittleEndian(stored), index)); }
        }
        _samples.Sort();
    }

    /// <summary>Adds a sample, and drops those that say little. A PG without new entries gets no new sample.</summary>
    /// <returns>False if the clock is behind all samples. It would make all data look old once it is right.</returns>
    public bool TryAdd(long now, ulong applied)
    {
        if (now is < 0 or > uint.MaxValue || (_samples.Count > 0 && now < _samples[0].Time)) { return false; }
        _ = _samples.RemoveAll(sample => sample.Time > now);
        _samples.Add((now, applied));
        for (int i = 1; i < _samples.Count;)
        {
            ((long before, ulong known), (long time, ulong index)) = (_samples[i - 1], _samples[i]);
            long span = time <= now - Day ? Day : Step;
            if (index <= known) { _samples.RemoveAt(i); }
            else if (time <= now - Week || (i > 1 && before / span == time / span)) { _samples.RemoveAt(i - 1); }
            else { i++; }
        }
        return true;
    }

    public byte[] ToBytes()
    {
        byte[] stored = new byte[_samples.Count * SampleBytes];
        Span<byte> rest = stored;
        foreach ((long time, ulong index) in _samples)
        {
            BinaryPrimitives.WriteUInt32LittleEndian(rest, (uint)time);
            BinaryPrimitives.WriteUInt64LittleEndian(rest[sizeof(uint)..], index);
            rest = rest[SampleBytes..];
        }
        return stored;
    }
}
