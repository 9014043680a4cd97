using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;

namespace Fastblock.Roles.Mon.State;

/// <summary>The reports of servers about their versions and settings. Only the leading monitor keeps them: a new
/// leader hears them again.</summary>
/// <param name="partOf">Returns the part of the table for the name of a key.</param>
internal sealed class ServersSeen(Func<string, TenantPart> partOf)
{
    /// <summary>Reports per second that the leader asks of all servers together.</summary>
    private const int ReportsPerSecond = 1000;

    /// <summary>Time for which a client counts as running after its next report was due.</summary>
    private const long PatienceNanos = 10 * Units.NanosPerSecond;

    private readonly Dictionary<string, Entry> _nodes = []; // looked up only
    private readonly SortedDictionary<string, Entry> _clients = new(StringComparer.Ordinal);
    private readonly TenantSeats<string> _seats = new(MonLimits.ClientsListed);
    private long _sweptNanos;

    /// <summary>Time between two reports of a server.</summary>
    public uint IntervalMillis => (uint)Math.Max(1000, (_nodes.Count + _clients.Count) * 1000 / ReportsPerSecond);

    /// <inheritdoc cref="MonFacts.Reset"/>
    public void Reset()
    {
        _nodes.Clear();
        _clients.Clear();
        _seats.Clear();
    }

    /// <summary>Returns the report of a monitor or an OSD, as "osd.3"; null = there is none.</summary>
    public ServerReport? OfNode(string name) => _nodes.GetValueOrDefault(name)?.Report;

    /// <returns>Null if the client has not been heard.</returns>
    public string? VersionOf(Guid instance, string keyName) =>
        _clients.GetValueOrDefault(KeyOf(instance, keyName))?.Report.Version;

    public void ForgetNode(string name) => _ = _nodes.Remove(name);

    public void ForgetClient(Guid instance, string keyName) => Remove(KeyOf(instance, keyName));

    /// <summary>Returns the front ends and other clients that were heard lately.</summary>
    public List<ServerReport> Clients(long nowNanos)
    {
        Sweep(nowNanos);
        List<ServerReport> reports = new(_clients.Count);
        foreach (Entry entry in _clients.Values) { reports.Add(entry.Report); }
        return reports;
    }

    /// <summary>Keeps a report. One that lists no settings has those of the one before.</summary>
    /// <param name="client">The process of a front end; null for a monitor or an OSD.</param>
    /// <returns>False if the settings are missing.</returns>
    public bool Take(ServerReport report, Guid? client, long nowNanos)
    {
        string key = client is { } instance ? KeyOf(instance, report.KeyName) : report.Name;
        Entry? entry = client is null ? _nodes.GetValueOrDefault(key) : _clients.GetValueOrDefault(key);
        if (report.Settings.Count == 0)
        {
            if (entry is null || entry.Report.Settings.Count == 0 || entry.Report.Stamp != report.Stamp)
            {
                return false;
            }
            report.Settings.AddRange(entry.Report.Settings);
        }
        Entry heard = new(report) { HeardNanos = nowNanos };
        if (client is null) { _nodes[key] = heard; }
        else if (entry is not null || TrySeat(key, report.KeyName, nowNanos)) { _clients[key] = heard; }
        return true;
    }

    /// <summary>Notes a client that has renewed an image or a gateway. A report of its own says more.</summary>
    /// <param name="version">As the request gives it: empty from a version that tells none.</param>
    public void Saw(Guid client, string keyName, string name, string host, string version, long nowNanos)
    {
        string key = KeyOf(client, keyName);
        if (!_clients.TryGetValue(key, out Entry? entry))
        {
            if (!TrySeat(key, keyName, nowNanos)) { return; }
            _clients[key] = entry =
                new Entry(new ServerReport { Name = name, Host = host, Version = Clean(version), KeyName = keyName });
        }
        else if (entry.Report.Name == "client" && name != "client")
        {
            (entry.Report.Name, entry.Report.Host) = (name, host);
        }
        entry.HeardNanos = nowNanos;
    }

    /// <summary>Returns a version from a request in a form that may be kept and printed.</summary>
    public static string Clean(string version)
    {
        foreach (char c in version)
        {
            if (c is <= ' ' or > '~') { return "invalid"; }
        }
        return version[..Math.Min(version.Length, ProductVersion.MaxChars)];
    }

    /// <summary>A client chooses its own uuid. With the name of its key it reaches no entry of another key.</summary>
    private static string KeyOf(Guid instance, string keyName) => $"{instance} {keyName}";

    private void Remove(string key)
    {
        if (_clients.Remove(key)) { _seats.Free(key); }
    }

    private bool TrySeat(string key, string keyName, long nowNanos)
    {
        if (nowNanos - _sweptNanos >= PatienceNanos) { Sweep(nowNanos); }
        return _seats.TryTake(key, partOf(keyName));
    }

    private void Sweep(long nowNanos)
    {
        _sweptNanos = nowNanos;
        long oldest = nowNanos - PatienceNanos - (IntervalMillis * Units.NanosPerMilli);
        List<string> gone = [];
        foreach ((string key, Entry entry) in _clients)
        {
            if (entry.HeardNanos < oldest) { gone.Add(key); }
        }
        foreach (string key in gone) { Remove(key); }
    }

    private sealed class Entry(ServerReport report)
    {
        public ServerReport Report { get; } = report;
        public long HeardNanos { get; set; }
    }
}
