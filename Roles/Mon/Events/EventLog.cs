using System;
using System.Collections.Generic;
using System.Text.Unicode;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.Events;

/// <summary>
/// Writes the cluster's event log, on the leading monitor (docs/design/monitors.md, "Events"). An event is part of the
/// transaction that it describes.
/// <code>
///   transaction ──► RecordEvents, CommandEvents ──► rate of the subject ──► rate of the ring ──► EventStore
///                                                     │ too many              │ too many
///                                                     ▼                       ▼
///                                  the last one waits, and counts the others  a count, told as EVENTS_LEFT_OUT
/// </code>
/// </summary>
internal sealed class EventLog(MonStore store)
{
    public const int TextBytes = 256;

    /// <summary>Events of one ring that may come at once, such as all OSDs of a rack. Then one a second.</summary>
    public const int RingBurst = 256;

    /// <summary>Events of one subject that may come at once. Then one a minute.</summary>
    public const int SubjectBurst = 20;

    private const long SubjectNanos = 60 * Units.NanosPerSecond;

    /// <summary>Time between two counts of the events that a ring has left out.</summary>
    private const long LeftOutNanos = 10 * Units.NanosPerSecond;

    /// <summary>Subjects that are remembered. Further ones have only the rate of their ring.</summary>
    private const int MaxSubjects = 4096;

    private static readonly string[] RingNames = ["servers and health", "the cluster", "images", "keys and commands"];

    private readonly RingState[] _rings = [new(), new(), new(), new()];
    private readonly Dictionary<string, SubjectState> _subjects = [];

    /// <summary>The subjects again, in an order that is the same in every run.</summary>
    private readonly List<SubjectState> _order = [];

    /// <summary>The backups since the last review, one for each client.</summary>
    private readonly List<EventRecord> _backups = [];

    /// <summary>Adds the events of a transaction to it.</summary>
    /// <param name="request">The command, and its sender; null for the leader's own work.</param>
    public void Note(MonChanges changes, ControlRequest? request, Caller? caller, MonId leader, long nowNanos,
        long wallMillis)
    {
        List<NewEvent> events;
        if (store.Counter(StoreKeys.Behind) > 0)
        {
            // 'mon recover' replaces the whole map in several steps. Its records are no news, administrators aside.
            CommandEvents.AddOfKeys(events = [], store, changes, isAsked: true);
            _ = events.RemoveAll(one => one.Ring is not EventRing.Administrators);
            if (changes.Entries.TryGetValue(StoreKeys.Behind, out byte[]? mark) && mark is null)
            {
                events.Add(new NewEvent(EventRing.Cluster, "MON_RECOVERED",
                    "the monitors took the map over from the OSDs; newer events are lost", HealthLevel.HealthWarn));
            }
        }
        else
        {
            events = new RecordEvents(store.Map, request).Find(changes, leader);
            SnapshotEvents.Add(events, store.Map, changes, request);
            new BackupEvents(store, request, events).Add(changes);
            MirrorEvents.Add(events, store, changes, request);
            CommandEvents.AddOfKeys(events, store, changes, isAsked: request is not null);
            if (events.Count == 0 && request is not null && CommandEvents.Of(request, store.Map) is { } other)
            {
                events.Add(other);
            }
        }
        string by = caller is { Role: PeerRole.Client } ? caller.Name : "";
        _ = store.Map.Clients.TryGet(by, out ClientInfo? key);
        TenantPart asker = TenantPart.OfKey(store.Map, key);
        foreach (NewEvent one in events)
        {
            EventRecord record = RecordOf(one, one.By ?? by, wallMillis);
            if (one.Ring is EventRing.Administrators)
            {
                EventStore.Append(changes, one.Ring, record);
                continue;
            }
            // An administrator's deeds stay where no tenant can displace them.
            TenantPart part = one.Image is { } image && key is not { IsAdmin: true }
                ? TenantPart.OfPool(store.Map, image.Pool) : asker;
            if (part.IsTenant && !changes.Deletes(MapKeys.Pool(part.Pool)))
            {
                EventStore.Append(changes, part.Pool, record);
                continue;
            }
            SubjectState? subject = SubjectOf(one.Subject);
            record.LeftOut = subject?.Waiting is { } replaced ? replaced.LeftOut + 1 : 0;
            if (TryAppend(changes, one.Ring, subject, record, nowNanos)) { continue; }
            if (subject is null) { _rings[(int)one.Ring].LeftOut++; }
            else { (subject.Ring, subject.Waiting) = (one.Ring, record); }
        }
    }

    /// <summary>Notes that the store was handed out. That changes nothing, so the event waits for the next
    /// review.</summary>
    public void NoteBackup(Caller? caller, long wallMillis)
    {
        string by = caller?.Name ?? "";
        if (_backups.Count == SubjectBurst || _backups.Exists(one => one.By == by)) { return; }
        NewEvent backup = new(EventRing.Admin, "MON_BACKUP", "the store was saved, with the cluster's secrets");
        _backups.Add(RecordOf(backup, by, wallMillis));
    }

    /// <summary>Returns the events that belong to no other change: those of health, and those that have
    /// waited.</summary>
    /// <returns>Null if there are none.</returns>
    public MonChanges? Review(HealthResult health, long nowNanos, long wallMillis)
    {
        MonChanges changes = new(store);
        foreach (EventRecord backup in _backups) { EventStore.Append(changes, EventRing.Admin, backup); }
        _backups.Clear();
        foreach (SubjectState subject in _order)
        {
            if (subject.Waiting is { } waiting) { _ = TryAppend(changes, subject.Ring, subject, waiting, nowNanos); }
        }
        _ = _order.RemoveAll(subject =>
            subject.Waiting is null && subject.Rate.IsRested(nowNanos) && _subjects.Remove(subject.Name));
        for (int i = 0; i < _rings.Length; i++)
        {
            RingState ring = _rings[i];
            if (ring.LeftOut == 0 || nowNanos < ring.NextCountAt) { continue; }
            NewEvent count = new((EventRing)i, "EVENTS_LEFT_OUT",
                $"{ring.LeftOut} events about {RingNames[i]} came too fast to be kept");
            EventStore.Append(changes, count.Ring, RecordOf(count, "", wallMillis));
            (ring.LeftOut, ring.NextCountAt) = (0, nowNanos + LeftOutNanos);
        }
        FollowHealth(changes, health, nowNanos, wallMillis);
        return changes.IsEmpty ? null : changes;
    }

    /// <summary>Forgets what has waited. After another leader it may be out of date.</summary>
    public void Reset()
    {
        foreach (SubjectState subject in _order)
        {
            if (subject.Waiting is { } waiting) { _rings[(int)subject.Ring].LeftOut += waiting.LeftOut + 1; }
            subject.Waiting = null;
        }
    }

    /// <summary>Compares the health with the codes that the log has raised. These are stored, so a new leader repeats
    /// none. A change that exceeds the rate is still there at a later review, or is over.</summary>
    private void FollowHealth(MonChanges changes, HealthResult health, long nowNanos, long wallMillis)
    {
        if (!store.TryGet(EventStore.RaisedCodes, out StoreValue value)
            || !ProtoReader.TryParse(RaisedCodesRecord.Parser, value.Bytes, out RaisedCodesRecord raised))
        {
            raised = new RaisedCodesRecord();
        }
        RaisedCodesRecord now = raised.Clone();
        List<string> gone = [.. raised.Codes];
        foreach (HealthItem item in health.Items)
        {
            // The summary has only numbers. Details may name images, which not every reader may see.
            if (!gone.Remove(item.Code) && Tell("HEALTH_RAISED", item.Code, $": {item.Summary}", item.Level))
            {
                now.Codes.Add(item.Code);
            }
        }
        foreach (string code in gone)
        {
            if (Tell("HEALTH_CLEARED", code, " is over", HealthLevel.HealthOk)) { _ = now.Codes.Remove(code); }
        }
        if (!now.Equals(raised)) { changes.Put(EventStore.RaisedCodes, now.ToByteArray()); }

        bool Tell(string code, string subject, string text, HealthLevel level) =>
            TryAppend(changes, EventRing.Servers, SubjectOf(subject),
                RecordOf(new NewEvent(EventRing.Servers, code, subject + text, level), "", wallMillis), nowNanos);
    }

    private bool TryAppend(MonChanges changes, EventRing ring, SubjectState? subject, EventRecord record, long nowNanos)
    {
        EventRate rate = _rings[(int)ring].Rate;
        if (!rate.Allows(nowNanos) || subject?.Rate.Allows(nowNanos) == false) { return false; }
        rate.Charge(nowNanos);
        if (subject is not null)
        {
            subject.Rate.Charge(nowNanos);
            subject.Waiting = null;
        }
        EventStore.Append(changes, ring, record);
        return true;
    }

    private SubjectState? SubjectOf(string name)
    {
        if (_subjects.TryGetValue(name, out SubjectState? subject) || name.Length == 0 || _order.Count >= MaxSubjects)
        {
            return subject;
        }
        _order.Add(_subjects[name] = new SubjectState(name));
        return _order[^1];
    }

    private static EventRecord RecordOf(NewEvent one, string by, long wallMillis)
    {
        Span<byte> text = stackalloc byte[TextBytes];
        _ = Utf8.FromUtf16(one.Text, text, out _, out int length); // whole characters, as many as fit
        return new EventRecord
        {
            AtMs = wallMillis,
            Level = one.Level,
            Code = one.Code,
            Text = PeerText.Printable(text[..length]),
            By = by,
            Pool = one.Image?.Pool.Value ?? 0,
            Image = one.Image?.Id.Value ?? 0,
        };
    }

    private sealed class RingState
    {
        public EventRate Rate { get; } = new(RingBurst, Units.NanosPerSecond);
        public ulong LeftOut { get; set; }
        public long NextCountAt { get; set; }
    }

    private sealed class SubjectState(string name)
    {
        public string Name { get; } = name;
        public EventRate Rate { get; } = new(SubjectBurst, SubjectNanos);

        /// <summary>The newest event that exceeded a rate, and its ring.</summary>
        public EventRecord? Waiting { get; set; }
        public EventRing Ring { get; set; }
    }
}
