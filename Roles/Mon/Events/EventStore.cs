using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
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

    /// <summary>Events that the ring of a tenant keeps. Part of the format, too.</summary>
    public const int TenantSlots = 256;

    public const string Prefix = "event/";

    private const string NextNumber = "seq/event";

    public static void Append(MonChanges changes, EventRing ring, EventRecord record) =>
        Append(changes, Ring.Common((int)ring), record);

    /// <summary>Adds an event to the ring of a tenant, where it displaces no event of others.</summary>
    public static void Append(MonChanges changes, PoolId tenant, EventRecord record) =>
        Append(changes, Ring.Of(tenant), record);

    private static void Append(MonChanges changes, Ring ring, EventRecord record)
    {
        record.Number = changes.Take(NextNumber, first: 1);
        changes.Put(ring.KeyOf(changes.Take(ring.Counter, first: 0)), record.ToByteArray());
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
            if (view.SeesAll || ring < (int)EventRing.Admin) { cursors.Add(new(facts.Store, Ring.Common(ring))); }
        }
        int common = cursors.Count;
        cursors.AddRange(facts.Map.Pools.Select(pool => new Cursor(facts.Store, Ring.Of(pool.Id)))
            .Where(cursor => cursor.Event.Number > 0));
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
                || (!view.SeesAll && record.Image == 0 && cursors.IndexOf(newest) >= common)
                || (record.Image > 0 && !view.Sees(new PoolId(record.Pool), new ImageId(record.Image))))
            {
                continue;
            }
            if (!view.SeesAll) { record.By = ""; }
            result.Events.Add(record);
        }
    }

    private readonly record struct Ring(string Counter, string Keys, ulong Size)
    {
        public static Ring Common(int number) => new($"{NextNumber}/{number}", $"{Prefix}{number}/", Slots);

        public static Ring Of(PoolId tenant) => new(StoreKeys.OfTenant(StoreKeys.Counters, tenant) + "event",
            StoreKeys.OfTenant(Prefix, tenant), TenantSlots);

        public string KeyOf(ulong position) => Keys + (position % Size).ToString("x4", CultureInfo.InvariantCulture);
    }

    /// <summary>True for a setting of an NBD server, whose name has that of its image.</summary>
    private static bool IsSettingOfImage(EventRecord record) =>
        record.Code is "CONFIG_SET" or "CONFIG_UNSET" && record.Text.Contains('/', StringComparison.Ordinal);

    /// <summary>Reads one ring backwards.</summary>
    private sealed class Cursor
    {
        private readonly MonStore _store;
        private readonly Ring _ring;
        private readonly ulong _oldest;
        private ulong _position;

        public Cursor(MonStore store, Ring ring)
        {
            (_store, _ring, _position) = (store, ring, store.Counter(ring.Counter));
            _oldest = _position > ring.Size ? _position - ring.Size : 0;
            Back();
        }

        /// <summary>The event at the cursor; one with number 0 after the oldest.</summary>
        public EventRecord Event { get; private set; } = new();

        public void Back()
        {
            while (_position > _oldest)
            {
                if (_store.TryGet(_ring.KeyOf(--_position), out StoreValue value)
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
