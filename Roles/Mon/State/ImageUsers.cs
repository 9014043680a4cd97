using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.State;

/// <summary>Notes when the owners and readers of images were last heard. Only the leading monitor keeps these times: a
/// new leader learns of each client at its next renewal.</summary>
/// <param name="ttlNanos">Time for which a client counts as alive after it was heard.</param>
internal sealed class ImageUsers(long ttlNanos)
{
    private readonly SortedDictionary<ulong, long> _renewed = [];

    /// <summary>Owners that only OSDs have heard since their last renewal, and when that began.</summary>
    private readonly SortedDictionary<ulong, long> _withoutMonitors = [];

    private readonly SortedDictionary<(ulong Image, Guid Instance, ulong Snapshot), ImageReader> _readers = [];
    private long _sinceNanos;

    /// <inheritdoc cref="MonFacts.Reset"/>
    public void Reset(long nowNanos)
    {
        _renewed.Clear();
        _withoutMonitors.Clear();
        _readers.Clear();
        _sinceNanos = nowNanos;
    }

    /// <inheritdoc cref="MonFacts.ExtendGrace"/>
    public void ExtendGrace(long nowNanos) => _sinceNanos = nowNanos;

    // ---- owners ----

    /// <summary>Notes that the owner of an image was heard.</summary>
    public void Renewed(ImageId image, long nowNanos)
    {
        _renewed[image.Value] = nowNanos;
        _ = _withoutMonitors.Remove(image.Value);
    }

    /// <summary>Notes that an OSD has heard the owner of an image, whose renewals do not get through.</summary>
    public void HeardByOsd(ImageId image, long nowNanos)
    {
        _renewed[image.Value] = nowNanos;
        _ = _withoutMonitors.TryAdd(image.Value, nowNanos);
    }

    /// <summary>Returns the images whose living owners have long reached only OSDs: longer than an election of the
    /// monitors takes.</summary>
    public IEnumerable<ImageId> HeardOnlyByOsds(long nowNanos)
    {
        foreach ((ulong id, long since) in _withoutMonitors)
        {
            if (_renewed[id] - since >= ttlNanos / 2 && nowNanos - _renewed[id] < ttlNanos) { yield return new(id); }
        }
    }

    public void Forget(ImageId image)
    {
        _ = _renewed.Remove(image.Value);
        _ = _withoutMonitors.Remove(image.Value);
    }

    /// <summary>Returns the time since an image's owner was heard; at most since this leadership began.</summary>
    public long RenewedAgoNanos(ImageId image, long nowNanos)
    {
        long heard = _renewed.TryGetValue(image.Value, out long at) ? Math.Max(at, _sinceNanos) : _sinceNanos;
        return Math.Max(0, nowNanos - heard);
    }

    public bool IsOwnerAlive(ImageInfo image, long nowNanos) =>
        image.Owned && RenewedAgoNanos(image.Id, nowNanos) < ttlNanos;

    /// <summary>Says for how long an owner that is not heard again still keeps others away.</summary>
    public string IfItIsDead(ImageInfo image, long nowNanos)
    {
        long left = Math.Max(0, ttlNanos - RenewedAgoNanos(image.Id, nowNanos));
        return $"should it be dead, it keeps others away for "
            + $"{(left + Units.NanosPerSecond - 1) / Units.NanosPerSecond} s more";
    }

    /// <summary>Names the owner of an image for people.</summary>
    public static string OwnerOf(ImageInfo image) =>
        image.OwnerDescription.Length > 0 ? image.OwnerDescription : image.OwnerInstance.ToString();

    // ---- readers ----

    /// <summary>Notes a client that has the image open for reading.</summary>
    /// <returns>False if there are too many readers.</returns>
    public bool TryNoteReader(ImageId image, Guid instance, string description, long nowNanos, ulong snapshot)
    {
        bool isKnown = _readers.ContainsKey((image.Value, instance, snapshot));
        if (!isKnown && _readers.Count >= MonLimits.Readers) { ForgetReaders(nowNanos); }
        if (!isKnown && _readers.Count >= MonLimits.Readers) { return false; }
        _readers[(image.Value, instance, snapshot)] = new ImageReader(image, instance, description, nowNanos, snapshot);
        return true;
    }

    public void ForgetReader(ImageId image, Guid instance, ulong snapshot) =>
        _ = _readers.Remove((image.Value, instance, snapshot));

    /// <summary>Returns the readers that were heard within their time to live, by image.</summary>
    public IReadOnlyCollection<ImageReader> Readers(long nowNanos)
    {
        ForgetReaders(nowNanos);
        return _readers.Values;
    }

    private void ForgetReaders(long nowNanos)
    {
        List<(ulong, Guid, ulong)>? gone = null;
        foreach (((ulong, Guid, ulong) key, ImageReader reader) in _readers)
        {
            if (nowNanos - Math.Max(reader.HeardNanos, _sinceNanos) >= ttlNanos) { (gone ??= []).Add(key); }
        }
        foreach ((ulong, Guid, ulong) key in gone ?? []) { _ = _readers.Remove(key); }
    }
}
