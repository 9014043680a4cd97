using System;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.State;

/// <summary>Notes when the owners and readers of images were last heard. Only the leading monitor keeps these times: a
/// new leader learns of each client at its next renewal.</summary>
/// <param name="ttlNanos">Time for which a client counts as alive after it was heard.</param>
internal sealed class ImageUsers(long ttlNanos)
{
    /// <summary>By image: its owner, or its writers.</summary>
    private readonly Dictionary<ulong, List<Heard>> _renewed = []; // looked up only

    /// <summary>Images that may have a writer that only OSDs hear.</summary>
    private readonly SortedSet<ulong> _heardByOsds = [];

    private readonly SortedTable<(ulong Image, Guid Instance, ulong Snapshot), ImageReader> _readers = new();
    private readonly TenantSeats<(ulong, Guid, ulong)> _seats = new(MonLimits.Readers);
    private long _sinceNanos;
    private long _nextSweepNanos;

    /// <inheritdoc cref="MonFacts.Reset"/>
    public void Reset(long nowNanos)
    {
        _renewed.Clear();
        _heardByOsds.Clear();
        _readers.Clear();
        _seats.Clear();
        _sinceNanos = nowNanos;
    }

    /// <inheritdoc cref="MonFacts.ExtendGrace"/>
    public void ExtendGrace(long nowNanos) => _sinceNanos = nowNanos;

    // ---- owners ----

    /// <summary>Notes that the owner of an image, or one of its writers, was heard.</summary>
    public void Renewed(ImageInfo image, ulong generation, long nowNanos) =>
        Note(image, new Heard(generation, nowNanos, OnlyByOsdsSince: null));

    /// <summary>Notes that an OSD has heard a writer whose renewals do not get through.</summary>
    public void HeardByOsd(ImageInfo image, ulong generation, long nowNanos)
    {
        Note(image, new Heard(generation, nowNanos, Find(image.Id, generation).OnlyByOsdsSince ?? nowNanos));
        _ = _heardByOsds.Add(image.Id.Value);
    }

    /// <summary>Returns the living writers that have long reached only OSDs: longer than an election of the monitors
    /// takes.</summary>
    public IEnumerable<(ImageId Image, ulong Generation)> HeardOnlyByOsds(long nowNanos)
    {
        _ = _heardByOsds.RemoveWhere(
            id => _renewed.GetValueOrDefault(id)?.Exists(one => one.OnlyByOsdsSince is not null) is not true);
        foreach (ulong id in _heardByOsds)
        {
            foreach ((ulong generation, long at, long? since) in _renewed[id])
            {
                if (at - since >= ttlNanos / 2 && nowNanos - at < ttlNanos) { yield return (new(id), generation); }
            }
        }
    }

    /// <summary>Forgets the writers that this record of the image lacks.</summary>
    public void ForgetEnded(ImageInfo image)
    {
        if (!image.HasWriters) { _ = _renewed.Remove(image.Id.Value); }
        _ = _renewed.GetValueOrDefault(image.Id.Value)?.RemoveAll(one => image.FindWriter(one.Generation) is null);
    }

    /// <summary>Returns the time since a writer was heard; at most since this leadership began.</summary>
    public long RenewedAgoNanos(ImageId image, ulong generation, long nowNanos) =>
        Math.Max(0, nowNanos - Math.Max(Find(image, generation).Nanos, _sinceNanos));

    public bool IsAlive(ImageInfo image, ulong generation, long nowNanos) =>
        RenewedAgoNanos(image.Id, generation, nowNanos) < ttlNanos;

    /// <summary>True if the owner, or any of several writers, was heard in time.</summary>
    public bool IsOwnerAlive(ImageInfo image, long nowNanos) => SilenceOf(image, nowNanos) < ttlNanos;

    /// <summary>True if the owner, or one of several writers, was not heard in time.</summary>
    public bool HasSilentWriter(ImageInfo image, long nowNanos)
    {
        if (image.Owned) { return !IsAlive(image, image.OwnerGeneration, nowNanos); }
        foreach (WriterRecord writer in image.Writers.Open)
        {
            if (!IsAlive(image, writer.Generation, nowNanos)) { return true; }
        }
        return false;
    }

    /// <summary>Says for how long an owner that is not heard again still keeps others away.</summary>
    public string IfItIsDead(ImageInfo image, long nowNanos)
    {
        long left = Math.Max(0, ttlNanos - SilenceOf(image, nowNanos));
        return $"should it be dead, it keeps others away for "
            + $"{(left + Units.NanosPerSecond - 1) / Units.NanosPerSecond} s more";
    }

    /// <summary>Names the owner of an image, or its writers, for people.</summary>
    public static string OwnerOf(ImageInfo image) =>
        image.Writers.Open.Length > 0 ? string.Join(" and ", image.Writers.Open.Select(NameOf))
        : image.OwnerDescription.Length > 0 ? image.OwnerDescription : image.OwnerInstance.ToString();

    public static string NameOf(WriterRecord writer) =>
        writer.Description.Length == 0 && UuidBytes.TryRead(writer.Instance, out Guid id) ? id.ToString()
            : writer.Description;

    private long SilenceOf(ImageInfo image, long nowNanos) => !image.HasWriters ? ttlNanos
        : image.ListWriters().Min(one => RenewedAgoNanos(image.Id, one.Generation, nowNanos));

    private Heard Find(ImageId image, ulong generation)
    {
        foreach (Heard one in CollectionsMarshal.AsSpan(_renewed.GetValueOrDefault(image.Value)))
        {
            if (one.Generation == generation) { return one; }
        }
        return default;
    }

    private void Note(ImageInfo image, Heard heard)
    {
        if (!_renewed.TryGetValue(image.Id.Value, out List<Heard>? all)) { _renewed[image.Id.Value] = all = new(1); }
        for (int i = all.Count - 1; i >= 0; i--)
        {
            ulong other = all[i].Generation;

            // A generation above the record's is being committed. Its owner would count as silent.
            bool hasEnded = other <= image.OwnerGeneration && image.Writers.IndexOf(other) < 0;
            if (other == heard.Generation || hasEnded) { all.RemoveAt(i); }
        }
        all.Add(heard);
    }

    private readonly record struct Heard(ulong Generation, long Nanos, long? OnlyByOsdsSince);

    // ---- readers ----

    /// <summary>Notes a client that has the image open for reading.</summary>
    /// <returns>False if there are too many readers.</returns>
    public bool TryNoteReader(ImageReader reader, TenantPart part)
    {
        Sweep(reader.HeardNanos);
        (ulong, Guid, ulong) key = (reader.Image.Value, reader.Instance, reader.Snapshot);
        if (!_seats.TryTake(key, part)) { return false; }
        _readers.Set(key, reader);
        return true;
    }

    public void ForgetReader(ImageId image, Guid instance, ulong snapshot) => Remove((image.Value, instance, snapshot));

    /// <summary>Returns the readers that were heard within their time to live, by image.</summary>
    public IEnumerable<ImageReader> Readers(long nowNanos) => Living(_readers, nowNanos);

    /// <summary>Returns those of an image, and of its snapshots.</summary>
    public IEnumerable<ImageReader> ReadersOf(ImageId image, long nowNanos) => _readers.Count == 0 ? []
        : Living(_readers.From((image.Value, Guid.Empty, 0)).TakeWhile(one => one.Image == image), nowNanos);

    private IEnumerable<ImageReader> Living(IEnumerable<ImageReader> readers, long nowNanos)
    {
        Sweep(nowNanos);
        return readers.Where(one => IsAlive(one, nowNanos));
    }

    private bool IsAlive(ImageReader reader, long nowNanos) =>
        nowNanos - Math.Max(reader.HeardNanos, _sinceNanos) < ttlNanos;

    private void Sweep(long nowNanos)
    {
        if (nowNanos < _nextSweepNanos) { return; }
        _nextSweepNanos = nowNanos + (ttlNanos / 10);
        foreach (ImageReader reader in _readers)
        {
            if (!IsAlive(reader, nowNanos)) { ForgetReader(reader.Image, reader.Instance, reader.Snapshot); }
        }
    }

    private void Remove((ulong, Guid, ulong) key)
    {
        if (_readers.Remove(key)) { _seats.Free(key); }
    }
}
