using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.Store;

/// <summary>A change of the map, or the whole map, as sent to watchers. Each part is encoded once for all watchers,
/// when the first of them reaches it. The contents are fixed as references to immutable values.</summary>
/// <param name="prefixes">Prefixes of the wanted keys, in one text.</param>
/// <param name="signature">Equal for watchers that may see the same part of it.</param>
/// <param name="from">Revision that the watcher has; 0 = none, and this is the whole map.</param>
/// <param name="isOpen">True for the first half of a whole map.</param>
/// <param name="first">The first half, which is sent before this one; null = this is everything.</param>
/// <param name="view">The view that a whole map shows; null = all.</param>
internal sealed class EncodedChange(string prefixes, string signature, ulong from,
    ulong revision, List<(string Key, StoreValue? Value)> entries, bool isOpen = false, EncodedChange? first = null,
    MapView? view = null)
{
    private readonly List<byte[]> _parts = [];
    private int _encoded;

    /// <summary>Makes the visible part of a value when it is encoded; null = the values are final.</summary>
    public Func<string, StoreValue, StoreValue>? Show { get; init; }

    public string Prefixes => prefixes;
    public string Signature => signature;
    public ulong From => from;
    public ulong Revision => revision;
    public int Count => entries.Count;
    public bool IsWhole => from == 0;

    /// <summary>Returns serialized ControlPush number <paramref name="part"/>. Parts are asked for in order.</summary>
    /// <param name="isLast">True if no part follows.</param>
    public ReadOnlySpan<byte> PartAt(int part, out bool isLast)
    {
        if (first is not null)
        {
            if (part < first._parts.Count || !first.IsEncoded)
            {
                isLast = false;
                return first.PartAt(part, out _);
            }
            part -= first._parts.Count;
        }
        Invariant.Require(part <= _parts.Count);
        if (part == _parts.Count) { _parts.Add(Encode()); }
        isLast = part == _parts.Count - 1 && IsEncoded;
        return _parts[part];
    }

    private bool IsEncoded => _parts.Count > 0 && _encoded == entries.Count;

    private byte[] Encode()
    {
        MapChange change = new() { Revision = revision, Full = IsWhole && first is null && _parts.Count == 0 };
        for (int bytes = 0; _encoded < entries.Count && bytes < MonLimits.PushBytes; _encoded++)
        {
            (string key, StoreValue? value) = entries[_encoded];
            if (Show is not null && value is { } whole) { value = Show(key, whole); }
            change.Entries.Add(value is { } put
                ? new MapEntry
                {
                    Key = key,
                    Value = UnsafeByteOperations.UnsafeWrap(put.Bytes),
                    Revision = put.Revision,
                }
                : new MapEntry { Key = key, Deleted = true, Revision = revision });
            bytes += key.Length + (value?.Bytes.Length ?? 0) + 16;
        }
        change.More = isOpen || _encoded < entries.Count;
        if (!change.More && view is not null)
        {
            change.View = view.Number;
            change.WholePools.Add(view.WholePools);
        }
        return new ControlPush { MapChange = change }.ToByteArray();
    }
}
