using System;
using System.Collections.Generic;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Mon.State;

/// <summary>Slows down gateways that take a volume from each other again and again. Their hosts each reach only one of
/// them, and every move stops the I/O of the other hosts. Only the leading monitor counts.</summary>
internal sealed class TakeoverThrottle
{
    /// <summary>Moves within <see cref="WindowNanos"/> after which the next one has to wait.</summary>
    private const int FreeMoves = 3;

    private const long WindowNanos = 10 * Units.NanosPerSecond;

    /// <summary>Minimum time between two moves of a contested volume.</summary>
    private const long PauseNanos = Units.NanosPerSecond;

    /// <summary>Time for which a volume counts as contested after a move had to wait.</summary>
    private const long ToldNanos = 60 * Units.NanosPerSecond;

    /// <summary>Number of volumes above which old entries are dropped. Doubles if none are old.</summary>
    private const int FirstCleaning = 1024;

    private readonly SortedDictionary<ulong, Entry> _images = [];
    private int _cleaning = FirstCleaning;

    private sealed class Entry
    {
        public Queue<long> Moves { get; } = new();
        public long LastNanos { get; set; }
        public long? WaitedNanos { get; set; }
    }

    /// <summary>Number of volumes that are remembered: for tests.</summary>
    public int Count => _images.Count;

    public void Reset()
    {
        _images.Clear();
        _cleaning = FirstCleaning;
    }

    /// <summary>Notes that a gateway takes the volume from another one.</summary>
    /// <returns>False if the move has to wait: ask again.</returns>
    public bool TryMove(ImageId image, long nowNanos)
    {
        if (!_images.TryGetValue(image.Value, out Entry? entry))
        {
            if (_images.Count >= _cleaning) { Clean(nowNanos); }
            _images.Add(image.Value, entry = new Entry());
        }
        while (entry.Moves.TryPeek(out long first) && nowNanos - first >= WindowNanos) { _ = entry.Moves.Dequeue(); }
        if (entry.Moves.Count >= FreeMoves && nowNanos - entry.LastNanos < PauseNanos)
        {
            entry.WaitedNanos = nowNanos;
            return false;
        }
        entry.Moves.Enqueue(nowNanos);
        entry.LastNanos = nowNanos;
        return true;
    }

    /// <summary>Returns the volumes of which a move had to wait lately, by ascending id.</summary>
    public List<ImageId> Contested(long nowNanos)
    {
        List<ImageId> contested = [];
        foreach ((ulong image, Entry entry) in _images)
        {
            if (entry.WaitedNanos is { } waited && nowNanos - waited < ToldNanos) { contested.Add(new ImageId(image)); }
        }
        return contested;
    }

    private void Clean(long nowNanos)
    {
        List<ulong> old = [];
        foreach ((ulong image, Entry entry) in _images)
        {
            if (nowNanos - Math.Max(entry.LastNanos, entry.WaitedNanos ?? 0) >= ToldNanos) { old.Add(image); }
        }
        foreach (ulong image in old) { _ = _images.Remove(image); }
        _cleaning = Math.Max(FirstCleaning, 2 * _images.Count);
    }
}
