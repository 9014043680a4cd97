using System;
using System.Collections.Generic;
using System.Globalization;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.Events;

/// <summary>The events in the monitors' store. Each ring has a fixed number of keys, and a new event replaces its
/// oldest one.</summary>
internal static class EventStore
{
    public const int Rings = 5;

    /// <summary>Events that one ring keeps. Part of the format: it decides the key of an event.</summary>
    public const int Slots = 1024;

    /// <summary>Events in one answer.</summary>
    public const int PageEvents = 512;

    /// <summary>Key of the <see cref="RaisedCodesRecord"/>.</summary>
    public const string RaisedCodes = "event/health";

    private const string NextNumber = "seq/event";

    public static void Append(MonChanges changes, EventRing ring, EventRecord record)
    {
        record.Number = changes.Take(NextNumber, first: 1);
        changes.Put(KeyOf((int)ring, changes.Take(CounterOf((int)ring), first: 0)), record.ToByteArray());
    }

    /// <summary>Merges the rings from their newest events backwards. A reader that is up to date costs one look at
    /// each.</summary>
    /// <param name="view">What the caller may see. Only administrators learn the names of keys.</param>
    public static async ReactorTask<EventsResult> ListAsync(MonFacts facts, EventsRequest request, MapView view)
    {
        EventsResult result = new() { Newest = Math.Max(1, facts.Store.Counter(NextNumber)) - 1 };
        List<Cursor> cursors = [];
        for (int ring = 0; ring < Rings; ring++)
        {
            if (view.SeesAll || ring < (int)EventRing.Admin) { cursors.Add(new Cursor(facts.Store, ring)); }
        }
        uint count = request.Count is > 0 and < PageEvents ? request.Count : PageEvents;
        while (true)
        {
            Cursor newest = cursors[0];
            foreach (Cursor cursor in cursors) { newest = cursor.Event.Number > newest.Event.Number ? cursor : newest; }
            EventRecord record = newest.Event;
            result.More = record.Number > request.After;
            if (!result.More || result.Events.Count == count) { return result; }
            newest.Back();
            if (facts.Steps.IsDue()) { await facts.Steps.RestAsync(); }
            if ((request.Before > 0 && record.Number >= request.Before) || record.AtMs < request.SinceMs
                || (!view.SeesAll && IsSettingOfImage(record))
                || (record.Image > 0 && !view.Sees(new PoolId(record.Pool), new ImageId(record.Image))))
            {
                continue;
            }
            if (!view.SeesAll) { record.By = ""; }
            result.Events.Add(record);
        }
    }

    private static string CounterOf(int ring) => $"{NextNumber}/{ring}";

    private static string KeyOf(int ring, ulong position) =>
        $"event/{ring}/{(position % Slots).ToString("x4", CultureInfo.InvariantCulture)}";

    /// <summary>True for a setting of an NBD server, whose name has that of its image.</summary>
    private static bool IsSettingOfImage(EventRecord record) =>
        record.Code is "CONFIG_SET" or "CONFIG_UNSET" && record.Text.Contains('/', StringComparison.Ordinal);

    /// <summary>Reads one ring backwards.</summary>
    private sealed class Cursor
    {
        private readonly MonStore _store;
        private readonly int _ring;
        private readonly ulong _oldest;
        private ulong _position;

        public Cursor(MonStore store, int ring)
        {
            (_store, _ring, _position) = (store, ring, store.Counter(CounterOf(ring)));
            _oldest = _position > Slots ? _position - Slots : 0;
            Back();
        }

        /// <summary>The event at the cursor; one with number 0 after the oldest.</summary>
        public EventRecord Event { get; private set; } = new();

        public void Back()
        {
            while (_position > _oldest)
            {
                if (_store.TryGet(KeyOf(_ring, --_position), out StoreValue value)
                    && ProtoReader.TryParse(EventRecord.Parser, value.Bytes, out EventRecord record))
                {
                    Event = record;
                    return;
                }
            }
            Event = new EventRecord();
        }
    }
}
