using System;
using System.Collections.Generic;
using System.CommandLine;
using System.CommandLine.Invocation;
using System.Globalization;
using System.IO;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Net.Proto;
using Fastblock.Roles.Setup.Local;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>The host that a command changes: its files, its servers and its cluster. It holds the host's lock.
/// </summary>
internal sealed class ThisHost : IDisposable
{
    public static readonly Option<string?> RootOption = new("--root")
    {
        Description = "Folder to use instead of /, for etc/fastblock, var/lib/fastblock and all other files of the "
            + "host. Its servers run without systemd.",
        HelpName = "DIR",
    };

    public static readonly Option<bool> YesOption = new("--yes", "-y") { Description = "Do not ask." };

    private readonly ParseResult _parsed;
    private readonly IDisposable _lock;

    /// <param name="patience">Time limit of each wait, unless --timeout is given; null = none.</param>
    public ThisHost(ParseResult parsed, TimeSpan? patience)
    {
        (_parsed, Doing, Files) = (parsed, parsed.CommandResult.Command.Name, FilesOf(parsed));
        Cluster = ClusterCalls.Of(parsed, Doing,
            () => ConfigOf(parsed, Files, File.Exists(Files.HostKey) ? Files.HostKey : null), patience);
        if (Files.IsSystem && !Environment.IsPrivilegedProcess)
        {
            throw new OperatorException(ExitCode.Permission,
                $"{Doing} changes this host: run it as root, or with --root DIR on a folder of your own");
        }
        if (Doing is not ("init" or "join") && !Directory.Exists(Files.Root))
        {
            throw new OperatorException(ExitCode.NotFound, $"--root: {Files.Root} does not exist");
        }
        _lock = Files.Lock();
        State = new HostState(Files);
    }

    /// <summary>The command, for messages.</summary>
    public string Doing { get; }

    public HostLayout Files { get; }
    public HostState State { get; }

    /// <summary>The cluster, reached with the host's key.</summary>
    public ClusterCalls Cluster { get; }

    /// <summary>The monitors that --mon names; null = it is not given.</summary>
    public List<string>? GivenMons => _parsed.GetValue(CommonOptions.Mon) is { } mons ? [.. mons.Split(',')] : null;

    public bool Json => _parsed.GetValue(CommonOptions.Json);

    public HostServers Servers => ServersOf(Files, State);

    public static HostServers ServersOf(HostLayout files, HostState state) =>
        state.IsDetached || !files.IsSystem || !SystemdServers.IsPresent
            ? new DetachedServers(files, state.Host) : new SystemdServers(files);

    public static HostLayout FilesOf(ParseResult parsed)
    {
        string root = parsed.GetValue(RootOption) ?? "/";
        return root.Length > 0 && NoteFile.CanHold(Path.GetFullPath(root)) && !File.Exists(root)
            ? new HostLayout(Path.TrimEndingDirectorySeparator(Path.GetFullPath(root)))
            : throw new OperatorException(ExitCode.Usage, "--root: name a folder, without quotes, \\ or $ in its path");
    }

    /// <summary>Returns the configuration of a host. Its own file wins over one in the working folder.</summary>
    /// <param name="key">Key file to use unless --key names one; null = the usual places.</param>
    public static FastblockConfig ConfigOf(ParseResult parsed, HostLayout files, string? key)
    {
        bool isOwn = parsed.GetValue(CommonOptions.Config) is null && File.Exists(files.Config);
        FastblockConfig config = CommonOptions.ConfigOf(parsed, isOwn ? files.Config : CommonOptions.FileOf(parsed));
        if (key is null || parsed.GetValue(CommonOptions.Key) is not null) { return config; }
        KeyPlaces places = new() { Named = key, Mons = config.Cluster.KeyPlaces!.Mons };
        return config with { Cluster = config.Cluster with { KeyPlaces = places } };
    }

    /// <inheritdoc cref="ClusterCalls.With"/>
    public ClusterCalls ClusterWith(KeyFile key, string place, IReadOnlyList<string> mons) =>
        Cluster.With(key, place, mons);

    /// <summary>Returns the key in a file; null if there is no file.</summary>
    public static KeyFile? KeyIn(string path) => File.Exists(path) ? KeyReader.Read(path, out _) : null;

    /// <summary>Returns the host's key. Makes it, for the cluster of another key, if there is none.</summary>
    public KeyFile EnsureKey(KeyFile other)
    {
        if (KeyIn(Files.HostKey) is { } known && known.Cluster == other.Cluster)
        {
            // The file is renewed once the cluster has accepted the token.
            return known with { Authority = other.Authority };
        }
        SigningKey pair = SigningKey.Create(KernelSecrets.Instance);
        string name = HostClients.NameOf(State.Host);
        KeyFile key = other with
        {
            Name = name,
            Secret = pair.Secret.ToArray(),
            Certificate = ClientKeys.CertificateOf(pair, name).Der,
        };
        HostLayout.Write(Files.HostKey, KeyText.ToPem(key), HostLayout.ForServers);
        return key;
    }

    /// <summary>Keeps a key whose authority is that of a token. After all monitors were lost, it is another one.
    /// </summary>
    public void RenewKey(KeyFile key)
    {
        if (KeyIn(Files.HostKey)?.Authority == key.Authority) { return; }
        HostLayout.Write(Files.HostKey, KeyText.ToPem(key), HostLayout.ForServers);
        Servers.SetFileOwner(Files.HostKey, mayWrite: false);
    }

    /// <summary>Forgets the OSDs that the cluster has removed, such as that of a disk that was replaced.</summary>
    public void ForgetRemovedOsds(ClusterMap map)
    {
        HostServers servers = Servers;
        foreach (Server osd in servers.Osds())
        {
            if (!Answers(osd, out DeviceLabel? label)) { continue; }
            bool isOther = label is not null && label.Cluster != map.Cluster!.Uuid;
            // Restored monitors lack the newest OSDs. Ids only grow, so a higher one shows that this one was known.
            bool mayBeNewer = label?.NodeId == osd.Id && map.Osds.Find(one => one.Id.Value > osd.Id) is null;
            if (isOther || mayBeNewer || map.TryGetOsd(new OsdId(osd.Id!.Value), out _)
                || !File.Exists(Files.EnvironmentOf(osd)))
            {
                continue;
            }
            if (map.Osds.Exists(one => one.Predecessor?.Value == osd.Id && one.Boots == 0))
            {
                ClusterCalls.Tell($"{osd.Name} is half remade: repeat 'fastblock osd remake {osd.Id}'");
                continue; // its successor needs the file
            }
            // Without systemd a server goes by its device, which may be that of its successor by now.
            if (servers is SystemdServers || label is null || label.NodeId == osd.Id) { servers.Stop(osd); }
            HostLayout.Delete(Files.EnvironmentOf(osd));
            ClusterCalls.Tell($"{osd.Name} is forgotten: the cluster has removed it");
        }
    }

    /// <summary>Writes the present monitors to the file that the configuration names, if init or join has written
    /// that.</summary>
    public void NoteMonitors(ClusterMap map)
    {
        if (State.Exists && File.Exists(Files.Config)) { MonsFile.Write(Files.Mons, MonsFile.MembersOf(map.Cluster!)); }
    }

    /// <summary>Returns the monitor at this host's address; null = the cluster has none there.</summary>
    public MonInfo? MonitorIn(ClusterMap map)
    {
        foreach (MonInfo mon in map.Cluster!.Mons)
        {
            if (mon.Address.ToString() == State.MonAddress) { return mon; }
        }
        return null;
    }

    /// <summary>Removes this host's monitor from the cluster, and waits until it has left the group.</summary>
    public void RemoveMonitor(MonInfo mon)
    {
        _ = Cluster.Ask(new ControlRequest { MonRemove = new MonRemoveRequest { Id = mon.Id.Value } });
        Cluster.Until($"mon.{mon.Id.Value} to leave", async session =>
        {
            ClusterMap map = await Cluster.MapAsync(session);
            if (MonitorIn(map) is not null) { return "the monitors have not agreed on it yet"; }
            NoteMonitors(map);
            return null;
        });
    }

    /// <summary>Returns the label of a device; null if it has none that can be read.</summary>
    /// <exception cref="OperatorException">The device hangs.</exception>
    public static DeviceLabel? LabelOf(string device) => DiskPatience.Peek(device)?.Label;

    /// <summary>Reads the label on an OSD's device.</summary>
    /// <returns>False, after a message, if the device hangs.</returns>
    public bool Answers(Server osd, out DeviceLabel? label)
    {
        label = null;
        try { label = LabelOf(Servers.DeviceOf(osd)); }
        catch (OperatorException hang) when (hang.Code is ExitCode.Timeout)
        {
            ClusterCalls.Tell($"{osd.Name} is passed over: {hang.Message}");
            return false;
        }
        return true;
    }

    /// <summary>Runs another command, with the host's configuration and without its output. It runs in this process: a
    /// child would outlive a command that is killed, and get in the way of the next one.</summary>
    public void Run(params string[] arguments)
    {
        string seconds = Cluster.Timeout.TotalSeconds.ToString("0.###", CultureInfo.InvariantCulture);
        ParseResult other = _parsed.RootCommandResult.Command.Parse(
            [.. arguments, "--config", Files.Config, "--timeout", seconds], CommandRun.Parser);
        if (other.Errors.Count > 0) { throw new OperatorException(ExitCode.Usage, other.Errors[0].Message); }
        TextWriter output = Console.Out;
        Console.SetOut(TextWriter.Null);
        try
        {
            int code = ((SynchronousCommandLineAction)other.Action!).Invoke(other);
            if (code != 0) { throw new OperatorException((ExitCode)code, $"{arguments[0]} {arguments[1]} has failed"); }
        }
        finally { Console.SetOut(output); }
    }

    /// <summary>Asks the operator, unless --yes is given. Anything but yes ends the command.</summary>
    public void Confirm(string plan)
    {
        ClusterCalls.Tell(plan);
        if (_parsed.GetValue(YesOption)) { return; }
        Console.Error.Write("Go on? [y/N] ");
        Console.Error.Flush();
        string answer = ReadLine();
        if (Console.IsInputRedirected) { Console.Error.WriteLine(); }
        if (answer is "y" or "Y" or "yes" or "Yes" or "YES") { return; }
        throw new OperatorException(ExitCode.Failed, $"{Doing}: nothing was changed; --yes goes on without asking");
    }

    /// <summary>Reads a line of at most 4096 bytes from stdin, and nothing beyond it.</summary>
    public static string ReadLine()
    {
        using Stream input = Console.OpenStandardInput();
        byte[] line = new byte[4096];
        int length = 0;
        while (length < line.Length && input.ReadByte() is >= 0 and not '\n' and int next)
        {
            line[length++] = (byte)next;
        }
        return Encoding.UTF8.GetString(line, 0, length).Trim();
    }

    public void Dispose() => _lock.Dispose();
}
