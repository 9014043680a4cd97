using System;
using System.Collections.Generic;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Decisions.Common;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Google.Protobuf;
using static Fastblock.Roles.Mon.Decisions.Common.MonVerdict;

namespace Fastblock.Roles.Mon.Decisions.Cluster;

/// <summary>Hands out the whole store as it was at one revision, in pages. It keeps one such view at a time. Values
/// are immutable, so a view copies none.</summary>
internal sealed class MonBackupPages(MonFacts facts)
{
    private List<KeyValuePair<string, StoreValue>> _values = [];
    private ulong _revision;

    public MonVerdict Page(MonBackupRequest request, long wallMillis)
    {
        if (request.Revision == 0)
        {
            _values = [.. facts.Store.Values];
            _revision = facts.Store.Revision;
        }
        else if (request.Revision != _revision || request.From >= _values.Count)
        {
            return Refuse(ControlStatus.StatusWrongState,
                "another backup has begun, or another monitor leads now: repeat the command");
        }
        MonBackup page = new() { Revision = _revision, CreatedMs = wallMillis };
        if (request.Revision == 0)
        {
            (uint id, byte[] secret) = facts.Self();
            page.MonId = id;
            page.MonSecret = ByteString.CopyFrom(secret);
        }
        int at = request.Revision == 0 ? 0 : (int)request.From;
        for (int bytes = 0; at < _values.Count && bytes < MonLimits.PushBytes; at++)
        {
            (string key, StoreValue value) = _values[at];
            if (key.StartsWith(StoreKeys.Requests, StringComparison.Ordinal)) { continue; }
            if (key is StoreKeys.Turn or StoreKeys.Restored) { continue; }
            bytes += key.Length + value.Bytes.Length + 16;
            page.Entries.Add(new MapEntry
            {
                Key = key,
                Value = UnsafeByteOperations.UnsafeWrap(value.Bytes),
                Revision = value.Revision,
            });
        }
        page.Next = at < _values.Count ? (uint)at : 0;
        return Answer(new ControlReply { MonBackup = page });
    }
}
