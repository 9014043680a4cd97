using System;
using System.Collections.Generic;
using System.IO;
using System.Net;
using Fastblock.Native.Linux;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.Access.KeyFiles;

/// <summary>Where a command looks for its key. A key that the user names is used in any case. One that lies in a usual
/// place is used only if it fits the monitors that the command talks to: a key of another cluster must not break a
/// command that works without one. docs/operate/access.md lists the places.</summary>
internal sealed class KeyPlaces
{
    /// <summary>Name of the file in the usual places.</summary>
    public const string FileName = "fastblock.key";

    /// <summary>Instead of a file: connect without a key.</summary>
    public const string None = "none";

    /// <summary>Name of the file with the key that a host gets when it joins.</summary>
    public const string HostFileName = "host.key";

    public const string SystemFile = "/etc/fastblock/" + FileName;
    public const string Variable = "FASTBLOCK_KEY";

    private const ushort MonPort = 7300;
    private const int MaxHomeFiles = 64;

    private bool? _isOfOther;
    private FoundKey? _given;
    private IReadOnlyList<FoundKey>? _first;

    /// <summary>File that --key, the variable or the setting names; null = none of them does.</summary>
    public string? Named { get; init; }

    /// <summary>Configuration file in use; null = none.</summary>
    public string? ConfigFile { get; init; }

    /// <summary>True if <see cref="ConfigFile"/> lies in the working folder, and the user has not named it.</summary>
    public bool WasConfigFound { get; init; }

    /// <summary>Monitors that --mon or the configuration file names; null = neither does.</summary>
    public IReadOnlyList<string>? Mons { get; init; }

    /// <summary>True if <see cref="Mons"/> are those of the configuration file.</summary>
    public bool AreMonsOfConfig { get; init; }

    /// <summary>True if the command line names the key, but not the configuration.</summary>
    public bool MayLeaveConfig { get; init; }

    /// <summary>Monitors without any configuration.</summary>
    public IReadOnlyList<string> UsualMons { get; init; } = [];

    /// <summary>Folder of the user's own keys; null = none.</summary>
    public string? Home { get; init; } = Environment.GetEnvironmentVariable("HOME") is { Length: > 0 } home
        ? Path.Combine(home, ".fastblock") : null;

    /// <summary>A file that every user of the machine can read, or empty.</summary>
    public string Open { get; private set; } = "";

    /// <summary>A key file of another user that was passed over, or empty.</summary>
    public string Foreign { get; private set; } = "";

    /// <summary>Keys for this command, best first. The first call reads the files, and others return the
    /// same.</summary>
    public IReadOnlyList<FoundKey> Keys => _first ??= Find();

    /// <summary>Monitors of the command.</summary>
    public IReadOnlyList<string> EffectiveMons => IsOfOtherCluster ? Keys[0].File.Mons
        : Mons ?? (Keys.Count > 0 && Keys[0].File.Mons.Count > 0 ? Keys[0].File.Mons : UsualMons);

    /// <summary>True if the named key is of another cluster than the keys beside the configuration, whose monitors
    /// would refuse it. Other addresses alone show nothing: those of a key may be out of date.</summary>
    public bool IsOfOtherCluster => _isOfOther ??= MayLeaveConfig && AreMonsOfConfig && ConfigFile is not null
        && Keys is [{ IsNamed: true, File: { Mons.Count: > 0 } key }]
        && (ClusterOf(Beside(ConfigFile, HostFileName)) ?? ClusterOf(Beside(ConfigFile, FileName))) is { } own
        && own != key.Cluster;

    /// <summary>True if the user's monitors all run on this machine.</summary>
    public bool AreMonsLocal => AreLocal(EffectiveMons);

    /// <summary>Returns the same with a key that this process has made.</summary>
    public KeyPlaces With(FoundKey key) =>
        new() { Mons = EffectiveMons, AreMonsOfConfig = AreMonsOfConfig, UsualMons = UsualMons, _given = key };

    /// <summary>Reads the files again.</summary>
    /// <exception cref="OperatorException">The user has named a key that cannot be used.</exception>
    public IReadOnlyList<FoundKey> Find()
    {
        if (_given is not null) { return [_given]; }
        if (Named == None) { return []; }
        if (Named is { } named) { return [ReadNamed(named)]; }
        List<FoundKey> found = [];
        if (ConfigFile is not null)
        {
            Add(found, Beside(ConfigFile, FileName), AreMonsOfConfig || Mons is null ? null : Mons, WasConfigFound);
        }
        Add(found, FileName, Mons, isHere: true);
        Add(found, Path.Combine("fastblock-data", FileName), Mons ?? UsualMons, isHere: true);
        foreach (string file in HomeFiles()) { Add(found, file, Mons ?? UsualMons); }
        Add(found, SystemFile, Mons);
        if (ConfigFile is not null)
        {
            Add(found, Beside(ConfigFile, HostFileName), AreMonsOfConfig || Mons is null ? null : Mons,
                WasConfigFound);
        }
        // A configuration names its cluster only by addresses, which another cluster may have taken since.
        List<Guid> own = found.FindAll(IsOfConfig).ConvertAll(key => key.File.Cluster);
        return own.Count == 0 ? found : found.FindAll(key => own.Contains(key.File.Cluster));
    }

    /// <summary>True for a key beside the configuration that has named the monitors. It tells which cluster that
    /// configuration means.</summary>
    public bool IsOfConfig(FoundKey key) => AreMonsOfConfig && ConfigFile is not null
        && (key.Place == Beside(ConfigFile, FileName) || key.Place == Beside(ConfigFile, HostFileName));

    private static string Beside(string file, string name) =>
        Path.Combine(Path.GetDirectoryName(Path.GetFullPath(file))!, name);

    /// <returns>Null if the file is missing, or not for this user.</returns>
    private static Guid? ClusterOf(string path)
    {
        try { return File.Exists(path) ? KeyReader.Read(path, out _).Cluster : null; }
        catch (OperatorException) { return null; }
    }

    private FoundKey ReadNamed(string named)
    {
        if (!KeyText.IsKey(named))
        {
            KeyFile file = KeyReader.Read(named, out bool isOpen);
            if (isOpen) { Open = named; }
            return new FoundKey(file, named, IsNamed: true);
        }
        if (named != Environment.GetEnvironmentVariable(Variable))
        {
            throw new OperatorException(ExitCode.Usage,
                $"--key: name a file. A key in the arguments can be seen by every user of this machine; "
                    + $"${Variable} may hold the key itself");
        }
        return KeyText.TryRead(System.Text.Encoding.UTF8.GetBytes(named), out KeyFile? key, out string whyNot)
            ? new FoundKey(key, "$" + Variable, IsNamed: true)
            : throw new OperatorException(ExitCode.Usage, $"${Variable}: {whyNot}");
    }

    /// <summary>Adds the key of a file if there is one for these monitors.</summary>
    /// <param name="mons">Monitors of which the key must know one; null = it belongs to the command in any
    /// case.</param>
    /// <param name="isHere">True for a place in the working folder. The key of another user there would lead the
    /// command to that user's cluster.</param>
    private void Add(List<FoundKey> found, string path, IReadOnlyList<string>? mons, bool isHere = false)
    {
        if (!File.Exists(path)) { return; }
        if (isHere && FileOwner.IsForeign(path))
        {
            Foreign = path;
            return;
        }
        try
        {
            KeyFile key = KeyReader.Read(path, out bool isOpen);
            if (mons is not null && !Knows(key, mons)) { return; }
            if (found.Exists(other => other.File.Secret.AsSpan().SequenceEqual(key.Secret))) { return; }
            found.Add(new FoundKey(key, path, IsNamed: false));
            if (isOpen && Open.Length == 0) { Open = path; }
        }
        catch (OperatorException)
        {
            return; // nobody has asked for this file
        }
    }

    private string[] HomeFiles()
    {
        try
        {
            string[] files = Home is null || !Directory.Exists(Home) ? [] : Directory.GetFiles(Home, "*.key");
            Array.Sort(files, StringComparer.Ordinal);
            return files.Length > MaxHomeFiles ? files[..MaxHomeFiles] : files;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    /// <summary>True if a key is for one of these monitors. A host name may be that of any of them, but not of one that
    /// the key knows by a loopback address.</summary>
    private static bool Knows(KeyFile key, IReadOnlyList<string> mons)
    {
        foreach (string text in mons)
        {
            if (AddressOf(text) is not { } address)
            {
                if (!AreLocal(key.Mons)) { return true; }
                continue;
            }
            foreach (string known in key.Mons)
            {
                if (AddressOf(known) == address) { return true; }
            }
        }
        return false;
    }

    private static bool AreLocal(IReadOnlyList<string> mons)
    {
        foreach (string mon in mons)
        {
            if (AddressOf(mon) is not { } address || !IPAddress.IsLoopback(address.Address)) { return false; }
        }
        return true;
    }

    /// <returns>Null if the monitor is given by the name of its host.</returns>
    private static NetAddress? AddressOf(string mon)
    {
        string text = mon.Trim();
        if (text.StartsWith("localhost", StringComparison.OrdinalIgnoreCase)) { text = "127.0.0.1" + text[9..]; }
        return NetAddress.TryParse(text, MonPort, out NetAddress? address) ? address : null;
    }
}
