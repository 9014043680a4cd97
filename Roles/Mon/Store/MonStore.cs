using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf.Collections;

namespace Fastblock.Roles.Mon.Store;

/// <summary>The replicated state of the monitors: an ordered map from keys to values, versioned by revision. The parts
/// under "map/", "auth/" and "snap/" also exist as typed records. Only committed transactions change the store, which
/// is the same on every monitor. It lives in memory; the owner makes it durable.</summary>
internal sealed class MonStore
{
    private readonly SortedDictionary<string, StoreValue> _values = new(StringComparer.Ordinal);
    private readonly Dictionary<(Guid, ulong, string Caller), byte[]> _outcomes = []; // looked up only
    private readonly Queue<Step> _history = new();
    private int _historyKeys;
    private ulong _historyFrom;

    /// <summary>The keys that one revision changed, but for outcomes, which nobody watches.</summary>
    /// <param name="Before">For records that concern images, where these may differ since: the images before the
    /// change.</param>
    private readonly record struct Step(ulong Revision, string[] Keys, Dictionary<string, ImageOf[]>? Before);

    /// <summary>Number of the last transaction. Grows by one with each, unless a
    /// transaction raises it further.</summary>
    public ulong Revision { get; private set; }

    /// <summary>First revision after which all changes are known.</summary>
    public ulong HistoryFrom => _historyFrom;

    /// <summary>Revision of the last change of any client's keys or rights, or of the cluster's own record.</summary>
    public ulong RightsRevision { get; private set; }

    public ClusterMap Map { get; private set; } = new();

    /// <summary>Leader: the changes that the present decision will join. Its counters go on from theirs.</summary>
    public MonChanges? Earlier { get; set; }

    public PoolLedger Ledger { get; private set; } = new();

    public MappedImages Mapped { get; private set; } = new();

    public NameMask Names => field ??= new NameMask(this);

    public BackupTable Backups { get; private set; } = new();

    /// <summary>All keys and their values, in order of the keys.</summary>
    public IEnumerable<KeyValuePair<string, StoreValue>> Values => _values;

    public int Count => _values.Count;

    public bool TryGet(string key, out StoreValue value) => _values.TryGetValue(key, out value);

    /// <summary>Reads the record of a client, with those of its fields that only a newer version knows.</summary>
    public bool TryGetClient(string name, out AuthRecord record)
    {
        record = new AuthRecord();
        return TryGet(MapKeys.Client(name), out StoreValue value)
            && ProtoReader.TryParse(AuthRecord.Parser, value.Bytes, out record);
    }

    /// <summary>Returns a copy of the labels of a snapshot, or with 0 of the image.</summary>
    public MapField<string, string> LabelsOf(ulong image, ulong snapshot = 0) =>
        TryGet(StoreKeys.Labels(image, snapshot), out StoreValue value)
            && ProtoReader.TryParse(LabelRecord.Parser, value.Bytes, out LabelRecord record) ? record.Labels : [];

    /// <summary>Returns the next number of a counter; 0 if none was ever given out.</summary>
    public ulong Counter(string key) =>
        _values.TryGetValue(key, out StoreValue value) && value.Bytes.Length == 8
            ? BitConverter.ToUInt64(value.Bytes) : 0;

    /// <summary>Finds the outcome of a command that was done before. Others can know the uuid of a process, and cannot
    /// take the place of its outcomes.</summary>
    /// <param name="caller">Name of the key that asks; empty = none. It may have had no key when it asked
    /// first.</param>
    public bool TryGetOutcome(Guid instance, ulong sequence, string caller, out byte[] reply)
    {
        bool isFound = _outcomes.TryGetValue((instance, sequence, caller), out byte[]? known)
            || _outcomes.TryGetValue((instance, sequence, ""), out known);
        reply = known ?? [];
        return isFound;
    }

    /// <summary>Applies a committed transaction as a whole.</summary>
    /// <returns>False if another transaction was applied first. Then nothing changes, neither here nor on any other
    /// monitor.</returns>
    public bool TryApply(StoreTransaction transaction)
    {
        if (transaction.BaseRevision != Revision) { return false; }
        Revision = Math.Max(Revision + 1, transaction.RaiseTo);
        string[] keys = new string[transaction.Changes.Count];
        Dictionary<string, ImageOf[]>? before = null; // looked up only
        for (int i = 0; i < keys.Length; i++)
        {
            StoreChange change = transaction.Changes[i];
            keys[i] = change.Key;
            bool areRights = change.Key == MapKeys.Cluster || IsClient(change.Key);
            if (areRights) { RightsRevision = Revision; }
            bool mayDiffer = change.Delete || MapKeys.TryParseSubsystem(change.Key, out _);
            if (mayDiffer && ImageOf.Find(Map, change.Key) is [_, ..] images)
            {
                (before ??= [])[change.Key] = images;
            }
            if (change.Delete) { Remove(change.Key); }
            else { Put(change.Key, new StoreValue(change.Value.ToByteArray(), Revision)); }
        }
        Map.Advance(new Epoch(Revision));
        if (Revision > transaction.BaseRevision + 1) { ForgetHistory(); } else { Remember(keys, before); }
        return true;
    }

    /// <summary>Takes over a value from disk or from another monitor, at start-up or in a state transfer.</summary>
    /// <returns>False if this version cannot read the record; nothing was changed.</returns>
    public bool TryLoad(string key, StoreValue value)
    {
        ImageInfo? before = ImageAt(key);
        if (IsOfMap(key) && !Map.TryPut(key, value.Bytes, new Epoch(value.Revision))) { return false; }
        Mapped.Replace(before, ImageAt(key));
        if (!Backups.TryPut(key, value.Bytes)) { return false; }
        if (_values.TryGetValue(key, out StoreValue old)) { Forget(key, old); }
        Ledger.Count(key, value.Bytes, 1);
        if (key.StartsWith(StoreKeys.Requests, StringComparison.Ordinal)
            && TryReadOutcome(value.Bytes, out (Guid, ulong, string) identity, out byte[] outcome))
        {
            _outcomes[identity] = outcome;
        }
        _values[key] = value;
        return true;
    }

    /// <summary>True if every change of the transaction fits on the device, and every record of the map can be read
    /// back. Any other change, once committed, would crash every monitor.</summary>
    public static async ReactorTask<bool> IsReadableAsync(StoreTransaction transaction, WorkSteps steps)
    {
        ClusterMap scratch = new();
        BackupTable backups = new();
        foreach (StoreChange change in transaction.Changes)
        {
            if (steps.IsDue()) { await steps.RestAsync(); }
            if (!MonDisk.CanHold(change)) { return false; }
            if (!change.Delete && !backups.TryPut(change.Key, change.Value.Span)) { return false; }
            bool isMap = !change.Delete && IsOfMap(change.Key);
            if (isMap && !scratch.TryPut(change.Key, change.Value.Span, default)) { return false; }
        }
        return true;
    }

    /// <summary>Ends the loading, at start-up or in a state transfer. The store is now complete, as of
    /// <paramref name="revision"/>.</summary>
    public void EndLoad(ulong revision)
    {
        Revision = RightsRevision = revision;
        _historyFrom = revision;
        Map.Advance(new Epoch(revision));
    }

    /// <summary>Forgets everything, before a whole state is received.</summary>
    public void Clear()
    {
        _values.Clear();
        _outcomes.Clear();
        _history.Clear();
        _historyKeys = 0;
        (Map, Ledger, Backups, Mapped) = (new ClusterMap(), new PoolLedger(), new BackupTable(), new MappedImages());
        Revision = 0;
    }

    /// <summary>Collects the keys that changed after <paramref name="revision"/>, each once, in order. With each come
    /// the images that its record was about before, if these may differ since.</summary>
    /// <returns>Null if the history does not reach back that far.</returns>
    public SortedDictionary<string, List<ImageOf>?>? ChangesSince(ulong revision)
    {
        if (revision < _historyFrom) { return null; }
        SortedDictionary<string, List<ImageOf>?> changes = new(StringComparer.Ordinal);
        foreach (Step step in _history)
        {
            if (step.Revision <= revision) { continue; }
            foreach (string key in step.Keys)
            {
                ImageOf[]? images = null;
                if (step.Before?.TryGetValue(key, out images) != true) { _ = changes.TryAdd(key, null); }
                else if (changes.GetValueOrDefault(key) is { } earlier) { earlier.AddRange(images!); }
                else { changes[key] = [.. images!]; }
            }
        }
        return changes;
    }

    /// <summary>True for records that also exist as typed ones.</summary>
    private static bool IsOfMap(string key) =>
        key.StartsWith(MapKeys.Prefix, StringComparison.Ordinal) || IsClient(key) || MapKeys.IsSnap(key);

    private static bool IsClient(string key) => key.StartsWith(MapKeys.Clients, StringComparison.Ordinal);

    /// <summary>Applies a committed value. Only this program proposes records, so one
    /// that it cannot read is a bug.</summary>
    private void Put(string key, StoreValue value) => Invariant.Require(TryLoad(key, value));

    private void Remove(string key)
    {
        if (!_values.Remove(key, out StoreValue old)) { return; }
        Mapped.Replace(ImageAt(key), null);
        if (IsOfMap(key)) { Map.Remove(key, new Epoch(Revision)); }
        Backups.Remove(key);
        Forget(key, old);
    }

    private ImageInfo? ImageAt(string key) =>
        MapKeys.TryParseImage(key, out ImageId id) && Map.TryGetImage(id, out ImageInfo? image) ? image : null;

    private void Forget(string key, StoreValue old)
    {
        Ledger.Count(key, old.Bytes, -1);
        if (key.StartsWith(StoreKeys.Requests, StringComparison.Ordinal)
            && TryReadOutcome(old.Bytes, out (Guid, ulong, string) identity, out _))
        {
            _outcomes.Remove(identity);
        }
    }

    /// <summary>Forgets the history after revisions were skipped. A watcher with one of those revisions got it from
    /// another store, and is sent everything.</summary>
    private void ForgetHistory()
    {
        _history.Clear();
        (_historyKeys, _historyFrom) = (0, Revision);
    }

    private void Remember(string[] keys, Dictionary<string, ImageOf[]>? before)
    {
        keys = Array.FindAll(keys, static key => !key.StartsWith(StoreKeys.Requests, StringComparison.Ordinal));
        _history.Enqueue(new Step(Revision, keys, before));
        _historyKeys += keys.Length;
        // A large map takes seconds to send, and its receivers then need the changes of that time.
        while (_history.Count > Math.Max(MonLimits.HistoryRevisions, Map.ImageCount / 16)
            || (_historyKeys > MonLimits.HistoryKeys && _history.Count > 1))
        {
            Step oldest = _history.Dequeue();
            _historyKeys -= oldest.Keys.Length;
            _historyFrom = oldest.Revision;
        }
    }

    private static bool TryReadOutcome(byte[] bytes, out (Guid, ulong, string) identity, out byte[] reply)
    {
        (identity, reply) = (default, []);
        if (!ProtoReader.TryParse(RequestOutcome.Parser, bytes, out RequestOutcome record)) { return false; }
        if (!UuidBytes.TryRead(record.ClientInstance, out Guid instance)) { return false; }
        identity = (instance, record.ClientSequence, record.Asker);
        reply = record.Reply.ToByteArray();
        return true;
    }
}
