using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.Settings;

/// <summary>The monitors as the operator names them. Hosts are looked up on separate threads, never on a reactor's.
/// They are looked up again when no monitor answers: one may have moved. Known addresses stay in use while DNS does not
/// answer.</summary>
internal sealed class MonNames
{
    /// <summary>Port of a monitor address that names none.</summary>
    public const ushort PortDefault = 7300;

    /// <summary>Maximum time that a start waits for the other names after it knows one address.</summary>
    private const int PatienceMillis = 1_000;

    /// <summary>Minimum time between two look-ups of a name.</summary>
    private const int AgainMillis = 5_000;

    /// <summary>The servers of one process use the same draft of the file.</summary>
    private static readonly Lock Writing = new();

    private readonly object _lock = new();
    private readonly Func<string, IPAddress[]> _resolve;
    private readonly List<Name> _names = [];
    private readonly int _againMillis;
    private volatile List<NetAddress> _addresses = [];
    private long _lastMillis;
    private int _underWay;

    /// <summary>The host's <see cref="MonsFile"/>; empty = none.</summary>
    private readonly string _file = "";

    /// <summary>The monitors that the file has, or is about to get.</summary>
    private string _noted = "";
    private NetAddress[] _ofFile = [];
    private bool _isReadingFile;

    /// <summary>Looks up all names. Waits for the first address, and a moment for the others.</summary>
    /// <exception cref="OperatorException">An entry is neither an address nor a name,
    /// or no name has an address.</exception>
    public MonNames(FastblockConfig config)
        : this(config.Cluster.Mons, Dns.GetHostAddresses, waits: !config.Cluster.StartsWithoutDns)
    {
        // With --mon, the cluster may be another one than that of the file.
        _file = config.Cluster.KeyPlaces is { AreMonsOfConfig: true } ? config.Cluster.MonsFile : "";
        _noted = _file.Length > 0 ? string.Join(',', MonsFile.Read(_file)) : "";
    }

    internal MonNames(IReadOnlyList<string> texts, Func<string, IPAddress[]> resolve, int againMillis = AgainMillis,
        bool waits = true)
    {
        _againMillis = againMillis;
        _resolve = resolve;
        foreach (string text in texts) { _names.Add(NameOf(text.Trim())); }
        if (_names.Count == 0)
        {
            throw new OperatorException(ExitCode.Usage,
                "no monitor is known: give --mon HOST:PORT, or set mons in section [cluster] of fastblock.toml");
        }
        Gather();
        LookUp();
        if (!waits) { return; }
        Wait();
        if (_addresses.Count == 0) { throw new OperatorException(ExitCode.Usage, $"monitor address: {Unknown}"); }
    }

    /// <summary>The known addresses: at least one, unless <see cref="ClusterConfig.StartsWithoutDns"/> is set. A change
    /// replaces the list. From any thread.</summary>
    public IReadOnlyList<NetAddress> Addresses => _addresses;

    /// <summary>Names without an address, for a user whom no monitor serves; empty = none.</summary>
    public string Unknown
    {
        get
        {
            lock (_lock)
            {
                List<string> unknown = [];
                foreach (Name name in _names)
                {
                    if (name.Found.Length == 0)
                    {
                        unknown.Add($"'{name.Text}' is not an address, and no host of that name is known");
                    }
                }
                return string.Join("; ", unknown);
            }
        }
    }

    /// <summary>Told why the host's list of monitors cannot be written; null = a command of a user, who may well lack
    /// the right.</summary>
    public Action<string>? OnUnwritable { get; set; }

    /// <summary>Keeps the host's list up to date, with the monitors of a map that has just arrived. Does not wait for
    /// the file; the process does before it ends.</summary>
    public void Note(ClusterInfo cluster)
    {
        if (_file.Length == 0) { return; }
        string mons = string.Join(',', MonsFile.MembersOf(cluster));
        if (Interlocked.Exchange(ref _noted, mons) != mons) { new Thread(WriteFile) { Name = "mons" }.Start(); }
    }

    private void WriteFile()
    {
        try
        {
            lock (Writing) { MonsFile.Write(_file, Volatile.Read(ref _noted).Split(',')); }
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or OperatorException)
        {
            OnUnwritable?.Invoke(failure.Message);
        }
    }

    /// <summary>Reads the host's list again: 'fastblock join --mon' may have corrected it.</summary>
    private void ReadFile()
    {
        NetAddress[] mons = [.. MonsFile.Read(_file).ConvertAll(text => NameOf(text).Found[0])];
        lock (_lock)
        {
            (_ofFile, _isReadingFile) = (mons, false);
            Gather();
        }
    }

    /// <summary>Splits a host and its port, as in "mon1.example:7300". A name whose last part is a number is not
    /// accepted: 7300 is a port without a host.</summary>
    public static bool TrySplit(string text, out string host, out ushort port)
    {
        string[] parts = text.Split(':');
        (host, port) = (parts[0], MonNames.PortDefault);
        string last = host.TrimEnd('.')[(host.TrimEnd('.').LastIndexOf('.') + 1)..];
        return parts.Length <= 2 && Uri.CheckHostName(host) is UriHostNameType.Dns
            && last.AsSpan().ContainsAnyExceptInRange('0', '9')
            && (parts.Length == 1
                || (ushort.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out port) && port > 0));
    }

    /// <summary>Returns the usage error for a text that is not an address.</summary>
    public static OperatorException NoAddress(string text, string what) =>
        new(ExitCode.Usage, $"{what}: '{text}' is not an address (write 127.0.0.1:7300 or [::1]:7300)");

    /// <summary>Replaces the monitors; the next connection uses the new ones. Does not wait for their names.</summary>
    /// <exception cref="OperatorException">The list is empty, or an entry is neither an address nor a
    /// name. Nothing has changed.</exception>
    public void Change(IReadOnlyList<string> texts)
    {
        if (texts.Count == 0)
        {
            throw new OperatorException(ExitCode.Usage, "cluster.mons: must name at least one monitor");
        }
        lock (_lock)
        {
            List<Name> names = [];
            foreach (string text in texts)
            {
                names.Add(_names.Find(known => known.Text == text.Trim()) ?? NameOf(text.Trim()));
            }
            _names.Clear();
            _names.AddRange(names);
            Gather();
        }
        LookUp();
    }

    /// <summary>Starts another look-up of the names, unless one was made a moment ago. Does
    /// not wait: <see cref="Addresses"/> changes later.</summary>
    public void LookUpAgain()
    {
        if (Environment.TickCount64 - Volatile.Read(ref _lastMillis) >= _againMillis) { LookUp(); }
    }

    internal void LookUp()
    {
        lock (_lock)
        {
            Volatile.Write(ref _lastMillis, Environment.TickCount64);
            if (_file.Length > 0 && !_isReadingFile)
            {
                _isReadingFile = true;
                new Thread(ReadFile) { IsBackground = true, Name = "mons" }.Start();
            }
            foreach (Name name in _names)
            {
                if (name.Host.Length == 0 || name.IsAsked) { continue; }
                name.IsAsked = true;
                _underWay++;
                new Thread(() => Resolve(name)) { IsBackground = true, Name = "dns" }.Start();
            }
        }
    }

    private void Wait()
    {
        long end = Environment.TickCount64 + PatienceMillis;
        lock (_lock)
        {
            while (_underWay > 0 && (_addresses.Count == 0 || Environment.TickCount64 < end))
            {
                _ = Monitor.Wait(_lock, PatienceMillis / 10);
            }
        }
    }

    private void Resolve(Name name)
    {
        IPAddress[] found = [];
        try
        {
            found = _resolve(name.Host);
        }
        // the latter: too long for DNS
        catch (Exception failure) when (failure is SocketException or ArgumentException)
        {
            // The name is unknown, or DNS does not answer: the known addresses stay.
        }
        IPAddress[] v4 = Array.FindAll(found, address => address.AddressFamily is AddressFamily.InterNetwork);
        lock (_lock)
        {
            if (found.Length > 0)
            {
                name.Found = Array.ConvertAll(v4.Length > 0 ? v4 : found,
                    address => new NetAddress(address, name.Port));
            }
            Gather();
            name.IsAsked = false;
            _underWay--;
            Monitor.PulseAll(_lock);
        }
    }

    private void Gather()
    {
        List<NetAddress> addresses = [];
        foreach (Name name in _names) { addresses.AddRange(name.Found); }
        addresses.AddRange(Array.FindAll(_ofFile, address => !addresses.Contains(address)));
        bool isSame = addresses.Count == _addresses.Count;
        foreach (NetAddress known in _addresses) { isSame &= addresses.Contains(known); }
        if (!isSame && addresses.Count > 0) { _addresses = addresses; }
    }

    private static Name NameOf(string text)
    {
        if (NetAddress.TryParse(text, MonNames.PortDefault, out NetAddress? address))
        {
            return new Name(text, "", address.Port) { Found = [address] };
        }
        return TrySplit(text, out string host, out ushort port) ? new Name(text, host, port)
            : throw NoAddress(text, "monitor address");
    }

    private sealed class Name(string text, string host, ushort port)
    {
        public string Text { get; } = text;

        /// <summary>Name of the host; empty for an address.</summary>
        public string Host { get; } = host;
        public ushort Port { get; } = port;
        public NetAddress[] Found { get; set; } = [];
        public bool IsAsked { get; set; }
    }
}
