using System;
using System.Collections.Generic;
using System.CommandLine;
using System.Runtime.InteropServices;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>The settings of a server: its file, read again on SIGHUP, over those that the monitors keep. Settings that
/// can change in a running server take effect; the log names the others. A server creates this before anything else:
/// until then the signal ends the process.</summary>
internal sealed class ConfigReload : IDisposable
{
    /// <summary>Length at which a value is cut in a report.</summary>
    private const int ReportedChars = 200;

    /// <summary>Held while the file is read. Reactors never take it: they must not wait for a disk.</summary>
    private readonly Lock _reading = new();
    private readonly Lock _lock = new();
    private readonly PosixSignalRegistration _registration;
    private readonly Func<FastblockConfig> _read;
    private readonly string[] _sections;
    private readonly Dictionary<string, Action<FastblockConfig>> _live = [];

    /// <summary>Values from the command line, and from 'fastblock log level'; by the setting's name.</summary>
    private readonly Dictionary<string, string> _options = [], _commands = [];

    private Dictionary<string, Setting> _cluster = [];
    private FastblockConfig _file;
    private FastblockConfig _last;
    private List<Setting> _used = [];
    private (uint Taken, uint Used) _stamps;
    private ulong _revision;
    private Log? _log;
    private bool _isAsked, _isDisposed;

    /// <summary>Calls of <see cref="BeginReadAgain"/> that no finished read has followed.</summary>
    private int _wantedReads;

    /// <param name="role">The command that runs the server, as "osd".</param>
    public ConfigReload(ParseResult parsed, string role) : this(ReaderOf(parsed), role) =>
        _options = SettingOptions.Of(parsed, role);

    internal ConfigReload(Func<FastblockConfig> read, string role = "osd")
    {
        _read = read;
        _sections = RunTimeSettings.SectionsOf(role);
        EndSignals.TakeHangUps();
        _registration = PosixSignalRegistration.Create(PosixSignal.SIGHUP, context =>
        {
            context.Cancel = true;
            ReadAgain();
        });
        try
        {
            AtStart = _file = _last = read();
        }
        catch
        {
            _registration.Dispose();
            throw;
        }
    }

    /// <summary>Settings with which the server started.</summary>
    public FastblockConfig AtStart { get; }

    /// <summary>Lets the signal take effect. A signal that came earlier takes effect now.</summary>
    /// <param name="live">Further settings, besides the log level, that can change in a running server. Each has a name
    /// such as "osd.poll" and the code that applies it, which is called from any thread.</param>
    public void Follow(Log log, params (string Name, Action<FastblockConfig> Apply)[] live)
    {
        bool isAsked;
        lock (_lock)
        {
            _log = log;
            _live.Add("log.level", config => log.Level = config.Log.Level);
            foreach ((string name, Action<FastblockConfig> apply) in live) { _live.Add(name, apply); }
            ListUsed();
            isAsked = _isAsked;
        }
        if (isAsked) { ReadAgain(); }
    }

    /// <summary>The same for a server that talks to the monitors. Its next connection goes to the monitors that the
    /// file names by then.</summary>
    public void Follow(Log log, MonNames mons, params (string Name, Action<FastblockConfig> Apply)[] live)
    {
        if (mons.Unknown is { Length: > 0 } unknown)
        {
            log.Warn($"monitors are left out until their names are known: {unknown}");
        }
        Follow(log, [("cluster.mons", config => mons.Change(config.Cluster.Mons)), .. live]);
    }

    /// <summary>Returns rows for <c>Follow</c>: several settings that the same code applies.</summary>
    public static (string Name, Action<FastblockConfig> Apply)[] Each(string[] names, Action<FastblockConfig> apply) =>
        Array.ConvertAll(names, name => (name, apply));

    /// <summary>Reads the settings again, as the signal does; from any thread.</summary>
    internal void ReadAgain()
    {
        lock (_reading)
        {
            lock (_lock)
            {
                _isAsked = true;
                if (_log is null) { return; }
            }
            try
            {
                TakeFile(_read(), _log);
            }
            catch (OperatorException mistake)
            {
                _log.Warn($"the configuration is wrong, and all settings stay as they are: {mistake.Message}");
            }
        }
    }

    /// <summary>Like <see cref="ReadAgain"/>, for a caller that must not hang with the file. One thread serves all
    /// calls.</summary>
    internal void BeginReadAgain()
    {
        if (Interlocked.Increment(ref _wantedReads) > 1) { return; }
        try { new Thread(ReadWhileWanted) { Name = "reload", IsBackground = true }.Start(); }
        catch (OutOfMemoryException) { ReadWhileWanted(); }
    }

    /// <summary>Applies the settings that the monitors keep for this server; after <c>Follow</c>.</summary>
    /// <param name="settings">Of two with the same name the later one counts.</param>
    /// <param name="revision">Revision of the store that they come from. An older one has no effect.</param>
    /// <returns>True if they differ from the last ones.</returns>
    public bool TakeFromCluster(IEnumerable<Setting> settings, ulong revision)
    {
        uint stamp = RunTimeSettings.StampOf(settings);
        lock (_lock)
        {
            if (revision < _revision) { return false; }
            _revision = revision;
            if (stamp == _stamps.Taken) { return false; }
            Dictionary<string, Setting> before = _cluster;
            (_cluster, _stamps.Taken) = ([], stamp);
            foreach (Setting setting in settings) { _cluster[setting.Name] = setting; }
            List<string> changed = Apply(before);
            if (changed.Count > 0) { _log!.Info($"changed by the cluster's settings: {string.Join(", ", changed)}"); }
            return true;
        }
    }

    /// <summary>Notes a word that 'fastblock log level' has applied. It stays until the setting changes.</summary>
    public void NoteCommand(string name, string word)
    {
        lock (_lock)
        {
            _commands[name] = ConfigKey.Quote(word);
            ListUsed();
        }
    }

    /// <summary>Describes this process for the monitors.</summary>
    /// <param name="name">The server, as in osd.3.</param>
    /// <param name="known">Stamp of the settings that the monitor has; they are not listed again.</param>
    public ServerReport Describe(string name, uint? known = null)
    {
        ServerReport report = new()
        {
            Name = name,
            Host = HostName.Full,
            Version = ThisAssembly.Version,
            Replaced = OwnExecutable.IsReplaced,
        };
        lock (_lock)
        {
            (report.Taken, report.Stamp) = _stamps;
            if (report.Stamp != known) { report.Settings.AddRange(_used); }
        }
        return report;
    }

    public void Dispose()
    {
        _registration.Dispose();
        lock (_lock) { _isDisposed = true; }
    }

    /// <summary>Returns a function that reads the file with which the server started. A missing file is an error: the
    /// settings do not fall back to their defaults.</summary>
    private static Func<FastblockConfig> ReaderOf(ParseResult parsed)
    {
        string? path = CommonOptions.FileOf(parsed);
        return () => CommonOptions.ConfigOf(parsed, path ?? CommonOptions.FileOf(parsed));
    }

    private void ReadWhileWanted()
    {
        for (int wanted = 1; wanted > 0; wanted = Interlocked.Add(ref _wantedReads, -wanted)) { ReadAgain(); }
    }

    private void TakeFile(FastblockConfig file, Log log)
    {
        List<string> changed, waiting = [];
        lock (_lock)
        {
            if (_isDisposed) { return; } // the read has outlasted its server
            _file = file;
            changed = Apply(_cluster);
        }
        foreach (ConfigKey key in ConfigSchema.Keys)
        {
            if (Array.IndexOf(_sections, key.Section) < 0 || _live.ContainsKey(key.FullName)) { continue; }
            if (key.Show(file) != key.Show(AtStart)) { waiting.Add($"{key.FullName} = {key.Show(file)}"); }
        }
        string effect = changed.Count > 0 ? $"changed: {string.Join(", ", changed)}"
            : waiting.Count > 0 ? "its changes need a restart" : "nothing changed";
        log.Info($"the configuration was read again; {effect}");
        if (waiting.Count > 0)
        {
            log.Warn($"these settings count from the next start of this server: {string.Join(", ", waiting)}");
        }
    }

    /// <summary>Applies the changes. A value set by 'fastblock log level' stays until the value in the file changes, or
    /// the cluster's one that counts here.</summary>
    /// <param name="before">The cluster's settings until now.</param>
    private List<string> Apply(Dictionary<string, Setting> before)
    {
        FastblockConfig config = _file;
        foreach (ConfigKey key in ConfigSchema.Keys)
        {
            if (FromCluster(key) is { } setting) { (config, _) = RunTimeSettings.TrySet(key, config, setting.Value); }
        }
        List<string> changed = [];
        foreach (ConfigKey key in ConfigSchema.Keys)
        {
            string name = key.FullName, value = key.Show(config);
            if (_options.ContainsKey(name) || _live.GetValueOrDefault(name) is not { } apply) { continue; }
            bool isSetAgain = _commands.ContainsKey(name) && FromCluster(key) is { } setting
                && !setting.Equals(before.GetValueOrDefault(name));
            if (value == key.Show(_last) && !isSetAgain) { continue; }
            apply(config);
            _ = _commands.Remove(name);
            changed.Add($"{name} = {value}");
        }
        _last = config;
        ListUsed();
        return changed;
    }

    /// <summary>Returns the cluster's value if it counts here. A newer monitor may keep one that this version does not
    /// take.</summary>
    private Setting? FromCluster(ConfigKey key) =>
        _cluster.TryGetValue(key.FullName, out Setting? setting) && RunTimeSettings.Has(key.FullName)
        && _live.ContainsKey(key.FullName) && !_file.IsInFile(key)
        && RunTimeSettings.TrySet(key, _file, setting.Value).WhyNot is null ? setting : null;

    private void ListUsed()
    {
        _used = [];
        foreach (ConfigKey key in ConfigSchema.Keys)
        {
            string name = key.FullName;
            if (Array.IndexOf(_sections, key.Section) < 0 || name == "cluster.key") { continue; } // it may be a secret
            FastblockConfig config = _live.ContainsKey(name) ? _last : AtStart;
            (string value, string source) = _commands.TryGetValue(name, out string? given)
                ? (given, RunTimeSettings.Command)
                : _options.TryGetValue(name, out given) ? (given, RunTimeSettings.Option)
                : FromCluster(key) is { } setting ? (key.Show(config), $"{RunTimeSettings.Cluster} {setting.Source}")
                : (key.Show(config), config.IsInFile(key) ? RunTimeSettings.File : RunTimeSettings.Default);
            value = SecretWords.Hide(value, []);
            value = value.Length > ReportedChars ? $"{value[..ReportedChars]}..." : value;
            _used.Add(new Setting { Name = name, Value = value, Source = source });
        }
        _stamps.Used = RunTimeSettings.StampOf(_used);
    }
}
