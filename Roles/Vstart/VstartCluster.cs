using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Runtime.InteropServices;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Vstart;

/// <summary>One run of `fastblock vstart`, from an empty or known folder to a cluster in the foreground. The steps are
/// monitors, OSDs, pool and image, a verified benchmark, the NBD export, the worker, and the wait for Ctrl-C. Every
/// step first checks whether it has been done, so the same sequence repairs a cluster with dead servers.</summary>
internal sealed class VstartCluster : IDisposable
{
    public const string PoolName = "vol";
    private const string ImageName = "demo";
    private const string ScratchName = "vstart-bench";

    /// <summary>Image for NVMe hosts: the first one belongs to the NBD export.</summary>
    private const string NvmfImageName = "nvme";
    private const int NvmfPortFirst = 4420;

    /// <summary>Preferred metrics port of the first server. Each further server prefers the next port.</summary>
    private const int MetricsPortFirst = 9700;

    private readonly VstartOptions _options;
    private readonly VstartDirectory _directory;
    private readonly VstartServers _servers;
    private readonly ManualResetEventSlim _stop = new();
    private readonly FreePorts _ports = new();
    private VstartSettings _settings = new();
    private VstartAdmin _admin = null!;
    private VstartLock? _lock;

    public VstartCluster(VstartOptions options)
    {
        _options = options;
        _directory = new VstartDirectory(options.Directory);
        _servers = new VstartServers(_directory);
    }

    private IReadOnlyList<string> Mons => _settings.MonAddresses;

    private string MonList => string.Join(",", Mons);

    /// <summary>Options with which a command reaches the cluster.</summary>
    private string[] Access => ["--mon", MonList, .. Key];

    private string[] Key => VstartKeys.Options(_settings, _directory);

    public void Dispose()
    {
        _lock?.Dispose();
        _ports.Dispose();
        _stop.Dispose();
    }

    public ExitCode Run()
    {
        using EndSignals signals = new(OnSignal, hasTerminal: true);
        LockFolder();
        bool hadServers = Plan();
        _settings = VstartPlan.Save(_settings, _options.Mons, _directory, _ports);
        FastblockConfig config = ConfigReader.Load(_directory.Config);
        _admin = new VstartAdmin(() => VstartKeys.With(config, _settings, _directory), _options.StepTime, _stop,
            RequireServers, Path.Combine(_directory.Root, "logs"));
        try
        {
            Start();
        }
        catch (Exception failure) when (!hadServers && failure is (OperatorException or IOException))
        {
            _ = _servers.StopAll(); // a half-started cluster is useless; its folder and logs stay
            throw;
        }
        finally
        {
            _ports.Dispose(); // the servers listen on all chosen ports now
        }
        if (_stop.IsSet) { return StopCleanly(); }
        _lock?.Dispose();
        _lock = null;
        if (_options.Detach)
        {
            Say(
                $"the cluster continues in the background; end it with: {VstartReport.Command} vstart stop --dir "
                    + $"{ShellText.Quote(_options.Directory)}");
            return ExitCode.Ok;
        }
        Say("Ctrl-C stops the cluster.");
        while (!_stop.Wait(200))
        {
            if (_servers.ReportDeaths())
            {
                Say(
                    $"start what is missing with: {VstartReport.Command} vstart --detach --no-bench --dir "
                        + $"{ShellText.Quote(_options.Directory)}");
            }
        }
        return StopCleanly();
    }

    /// <summary>Takes the folder's lock. A new folder is created only after the settings have been checked.</summary>
    private void LockFolder()
    {
        if (!File.Exists(_directory.LockFile))
        {
            _ = Plan();
            _directory.Create();
        }
        _lock = VstartLock.Take(_directory.LockFile, TimeSpan.Zero, _ => { });
        _directory.Create();
    }

    /// <summary>Decides the settings of the cluster and refuses impossible ones, before anything is changed.</summary>
    /// <returns>True if servers of the cluster run.</returns>
    private bool Plan()
    {
        bool hasServers = _directory.Servers().Exists(_servers.IsRunning);
        _settings = VstartPlan.Decide(_options, _directory, hasServers);
        VstartKeys.Check(_settings, _directory);
        VstartMemory.Require(_settings, Math.Max(Mons.Count, _options.Mons ?? 1), MemoryLimit.Own);
        RequireFreeNbdPort();
        return hasServers;
    }

    private void Start()
    {
        StartMons();
        StartOsds();
        if (_stop.IsSet) { return; }
        RequireKeys();
        MakePoolAndImage();
        _admin.WaitForLeaders(PoolName);
        _admin.WaitForStatus("the monitors to know of all leaders",
            status => status is not null && status.PgsActive == status.Pgs);
        _admin.GiveTimeToSettle();
        string? bench = _options.NoBench || _stop.IsSet ? null : Bench();
        if (_stop.IsSet) { return; }
        StartNbd();
        if (_stop.IsSet) { return; }
        string? nvmf = _options.Nvmf || _settings.NvmfPort != 0 ? StartNvmf() : null;
        if (_stop.IsSet) { return; }
        StartWorker();
        if (_stop.IsSet) { return; }
        Report(bench, nvmf);
    }

    private void Report(string? bench, string? nvmf)
    {
        VstartReport report = new(_directory, _settings, $"{PoolName}/{ImageName}")
        {
            BenchJson = bench,
            NvmfCommand = nvmf,
        };
        if (_options.Json)
        {
            (int code, string status) = VstartServers.Query(["status", "--json", .. Access]);
            report.PrintJson(code == 0 ? status : "null");
            JsonResult.Print();
            return;
        }
        _ = VstartServers.CommandInForeground(["status", .. Access]);
        report.PrintText();
    }

    private ExitCode StopCleanly()
    {
        // Another vstart may be starting missing servers. It ends by itself, and a second signal ends this wait.
        _lock ??= VstartLock.Take(_directory.LockFile, TimeSpan.MaxValue, who => Say($"{who}: waiting for it"));
        Say("stopping");
        int stopped = _servers.StopAll();
        VstartKeys.Withdraw(_directory);
        Say($"{stopped} servers stopped; the data stays in {_directory.Root}");
        return ExitCode.Ok;
    }

    private void OnSignal(PosixSignalContext context)
    {
        if (_stop.IsSet) { return; } // a second signal ends this process at once
        context.Cancel = true;
        _stop.Set();
    }

    /// <summary>Reports a busy port before any server is started.</summary>
    private void RequireFreeNbdPort()
    {
        int port = _options.NbdPort ?? _settings.NbdPort;
        if (port == 0 || _servers.IsRunning("nbd") || FreePorts.IsFree(port)) { return; }
        throw new OperatorException(ExitCode.WrongState, $"port {port} of 127.0.0.1 is in use (another NBD server or "
            + "vstart?): stop that, or choose another with --nbd-port (0 = any free one)");
    }

    /// <summary>The first monitor of a new cluster is made with keys, and takes the others in. Monitors that are made
    /// together would obey anybody until they have keys.</summary>
    private void StartMons()
    {
        List<int> later = [];
        bool hasAny = Enumerable.Range(0, Mons.Count).Any(id => File.Exists(_directory.MonDevice(id)));
        if (!hasAny && _settings.Keys is VstartKeys.Required)
        {
            throw new OperatorException(ExitCode.NotFound, $"{_directory.MonDevice(0)} is gone: put it back, or see "
                + "'All monitors are lost' in docs/operate/recover.md");
        }
        for (int id = 0; id < Mons.Count; id++)
        {
            bool isMade = File.Exists(_directory.MonDevice(id));
            if (!isMade && hasAny && _settings.Keys is VstartKeys.Made or VstartKeys.Required)
            {
                later.Add(id);
                continue;
            }
            if (!isMade) { MakeDevice(_directory.MonDevice(id), path => FormatMon(id, path)); }
            StartMon(id);
            hasAny = true;
        }
        _admin.WaitForStatus("the monitors to answer", status => status is not null);
        foreach (int id in later)
        {
            if (_stop.IsSet) { return; }
            AddMon(id);
        }
        if (Mons.Count > 1 && _settings.Keys is VstartKeys.Made && !_stop.IsSet) { NameMonsInKey(); }
    }

    private void StartMon(int id)
    {
        if (TryStart($"mon.{id}", "mon", "--device", _directory.MonDevice(id), "--config", _directory.Config))
        {
            Say($"mon.{id} started at {Mons[id]}");
        }
    }

    private void AddMon(int id)
    {
        // The cluster may list this monitor: its device is lost, or a start was cut short.
        if (_admin.Ask(new() { Status = new() }).StatusResult?.Mons.FirstOrDefault(IsMeant) is { } unmade)
        {
            // No OSD runs yet to vouch for these monitors. But one without a device cannot keep a second map.
            VstartServers.Run($"mon.{id}", ["mon", "rm", Text((int)unmade.Id), "--force", .. Access]);
        }
        MakeDevice(_directory.MonDevice(id), path =>
            VstartServers.Run($"mon.{id}", ["mon", "add", "--device", path, "--address", Mons[id], .. Access]));
        StartMon(id);
        _admin.WaitForStatus($"mon.{id} to join", status => status?.Mons.FirstOrDefault(IsMeant) is { InQuorum: true });

        bool IsMeant(MonStatus mon) => mon.Address == Mons[id];
    }

    /// <summary>The key was made when the cluster had one monitor.</summary>
    private void NameMonsInKey()
    {
        _admin.WaitForStatus("all monitors to join",
            status => status?.Mons.All(mon => mon.State is MonRecordState.MonMember) is true);
        VstartServers.Run("vstart", ["auth", "refresh", _directory.Key, .. Access]);
    }

    private void FormatMon(int id, string path)
    {
        string[] mkfs = ["mon", "mkfs", "--device", path, "--id", Text(id), "--cluster", ClusterUuid(),
            "--shards", Text(_settings.Shards)];
        bool isNew = _settings.Keys is VstartKeys.Wanted or VstartKeys.Made;
        if (!isNew || id > 0)
        {
            // An older version has begun this cluster without keys.
            VstartServers.Run($"mon.{id}", [.. mkfs, "--mons", MonList, "--auth", "optional"]);
            return;
        }
        // A start that was cut short may have left a key without its monitor.
        NoteKeys(VstartKeys.Wanted);
        File.Delete(_directory.Key);
        VstartServers.Run($"mon.{id}", [.. mkfs, "--mons", Mons[0], "--out", _directory.Key]);
        NoteKeys(VstartKeys.Made);
    }

    private void NoteKeys(string step)
    {
        _settings = _settings with { Keys = step };
        _settings.Save(_directory.Settings);
    }

    /// <summary>Returns the cluster's uuid, with which all its monitors are created.</summary>
    private string ClusterUuid()
    {
        string path = Path.Combine(_directory.Root, "cluster.uuid");
        if (!File.Exists(path)) { VstartDirectory.Write(path, Guid.NewGuid().ToString()); }
        return SmallFile.ReadText(path, VstartDirectory.NoteBytesMax).Trim();
    }

    /// <summary>Creates a device under a temporary name, and renames it when it is complete. The next start
    /// replaces an unfinished device.</summary>
    private static void MakeDevice(string path, Action<string> format)
    {
        string unfinished = VstartDirectory.Unfinished(path);
        File.Delete(unfinished);
        format(unfinished);
        VstartDirectory.Rename(unfinished, path);
    }

    /// <summary>Creates the device of an OSD. The OSD gets its id during that step, so an unfinished device is
    /// completed under the id that it has.</summary>
    private void MakeOsdDevice(string server, string path)
    {
        string unfinished = VstartDirectory.Unfinished(path);
        bool isThere = File.Exists(unfinished) && new FileInfo(unfinished).Length == _settings.SizeBytes;
        if (!isThere) { File.Delete(unfinished); }
        string[] size = isThere ? [] : ["--size", SizeText.FormatExact(_settings.SizeBytes)];
        (int code, string _, string error) = OwnExecutable.Run(
            ["osd", "mkfs", "--device", unfinished, .. Access, .. size]);
        bool isComplete = code == (int)ExitCode.Ok || (isThere && code == (int)ExitCode.Exists);
        if (!isComplete) { throw new OperatorException((ExitCode)code, $"{server}: {error.Trim()}"); }
        VstartDirectory.Rename(unfinished, path);
    }

    private void StartOsds()
    {
        for (int index = 0; index < _settings.Osds; index++)
        {
            string server = $"osd.{index}";
            string device = _settings.InMemory ? $"mem:{SizeText.FormatExact(_settings.SizeBytes)}"
                : _directory.OsdDevice(index);
            if (_servers.IsRunning(server)) { continue; }
            uint known = _settings.InMemory ? KnownOsds() : 0;
            if (_stop.IsSet) { return; }
            // An OSD that never joined (the monitors know fewer OSDs) had no data.
            if (_settings.InMemory && _directory.ProcessOf(server).Pid > 0 && known > index)
            {
                Say(
                    $"{server} had its data in memory and is gone for good; stop the cluster and start it again to "
                        + $"get a new one");
                continue;
            }
            if (!_settings.InMemory && !File.Exists(device))
            {
                MakeOsdDevice(server, device);
            }
            _ = TryStart(server, VstartOsd.ArgumentsOf(_directory, _settings, index, device));
            Say($"{server} started on {device}");
            // An OSD gets the next free number when it joins. So each one must have joined before the next one starts.
            if (_settings.InMemory) { _admin.WaitForStatus($"{server} to join", status => status?.Osds > known); }
        }
        _admin.WaitForStatus("all OSDs to be up", status => status is not null && status.OsdsUp >= AliveOsds());
    }

    private void RequireKeys()
    {
        while (VstartKeys.Step(_settings, _directory, MonList) is var next && next != _settings)
        {
            _settings = next;
            _settings.Save(_directory.Settings);
            if (next.Keys == VstartKeys.Required) { Say("the cluster requires keys from now on"); }
        }
        VstartKeys.Publish(_settings, _directory);
    }

    private uint KnownOsds()
    {
        StatusResult? answer = null;
        _admin.WaitForStatus("the monitors to answer", status => (answer = status) is not null);
        return answer?.Osds ?? 0;
    }

    private uint AliveOsds()
    {
        uint alive = 0;
        for (int index = 0; index < _settings.Osds; index++) { alive += _servers.IsRunning($"osd.{index}") ? 1u : 0; }
        return alive;
    }

    private void MakePoolAndImage()
    {
        bool poolIsNew = _admin.Ensure(new ControlRequest
        {
            PoolCreate = new PoolCreateRequest
            {
                Bands = true,
                Name = PoolName,
                Replicas = (uint)_settings.Replicas,
                AllowLessSafety = true,
                PgCount = (uint)_settings.Pgs,
                FailureDomain = _settings.OsdsPerHost > 1 && _settings.Hosts >= _settings.Replicas
                    ? FailureDomainKind.FailureDomainHost : FailureDomainKind.FailureDomainOsd,
            },
        });
        if (poolIsNew) { Say($"pool {PoolName} made: {_settings.Replicas} replicas, {_settings.Pgs} PGs"); }
        if (_admin.Ensure(ImageRequest(ImageName, ImageBytes())))
        {
            Say($"image {PoolName}/{ImageName} made: {SizeText.Format(ImageBytes())}");
        }
    }

    private static ControlRequest ImageRequest(string name, long bytes) =>
        new() { ImageCreate = new ImageCreateRequest { Pool = PoolName, Name = name, SizeBytes = bytes } };

    /// <summary>Returns half of the pool's capacity, in whole MiB, at most 8 GiB.</summary>
    private long ImageBytes() =>
        Math.Clamp(_settings.SizeBytes * _settings.Osds / _settings.Replicas / 2 / Units.MiB, 1, 8192) * Units.MiB;

    /// <returns>The result as JSON if that is requested. Otherwise null, after the result has been printed.</returns>
    private string? Bench()
    {
        string scratch = $"{PoolName}/{ScratchName}";
        long bytes = Math.Min(ImageBytes() / 4, 256 * Units.MiB);
        _ = _admin.Ensure(ImageRequest(ScratchName, bytes));
        Say($"writing and verifying random 4 KiB blocks for 5 seconds on a scratch image of {SizeText.Format(bytes)}");
        string[] command = ["bench", "rw", scratch, "--rw", "randwrite", "--bs", "4k", "--qd", "32", "--time",
            "5", "--verify", .. Access];
        string? result = null;
        int code;
        if (_options.Json) { (code, result) = VstartServers.Query([.. command, "--json"]); }
        else { code = VstartServers.CommandInForeground(command); }
        _ = _admin.Ask(
            new ControlRequest { ImageRemove = new ImageRemoveRequest { Pool = PoolName, Name = ScratchName } });
        // A signal from the terminal reached the benchmark as well.
        if (code != 0 && !_stop.IsSet)
        {
            throw new OperatorException((ExitCode)code, "the benchmark failed; the cluster does not work as it should");
        }
        return result;
    }

    private void StartNbd()
    {
        if (_servers.IsRunning("nbd")) { return; }
        // A new cluster has only the default port in its settings, which another process may hold.
        int port = _options.NbdPort == 0 ? _ports.Take(_settings.NbdPort, wasOurs: File.Exists(_directory.Log("nbd")))
            : _options.NbdPort ?? _settings.NbdPort;
        File.Delete(_directory.NbdSocket);
        // The export fences an owner that died without giving the image back: it is the only
        // writer that vstart knows of. It listens before the image is open, and must not give up after vstart has
        // announced it.
        _ = TryStart("nbd", ["nbd", $"{PoolName}/{ImageName}", "--listen", $"127.0.0.1:{port}", "--listen",
            _directory.NbdSocket, "--take-over", "--timeout", "3600", "--config", _directory.Config, .. Key]);
        _admin.WaitForFact("the NBD export", () => !FreePorts.IsFree(port) && File.Exists(_directory.NbdSocket));
        _settings = _settings with { NbdPort = port };
        _settings.Save(_directory.Settings);
    }

    /// <summary>Starts the gateway for NVMe/TCP.</summary>
    /// <returns>The command by which a host connects.</returns>
    private string StartNvmf()
    {
        if (_admin.Ensure(ImageRequest(NvmfImageName, ImageBytes())))
        {
            Say($"image {PoolName}/{NvmfImageName} made: {SizeText.Format(ImageBytes())}");
        }
        bool wasOurs = _settings.NvmfPort != 0;
        int port = _servers.IsRunning("nvmf") && wasOurs ? _settings.NvmfPort
            : _ports.Take(wasOurs ? _settings.NvmfPort : NvmfPortFirst, wasOurs);
        string image = $"{PoolName}/{NvmfImageName}";
        ControlReply found = _admin.Ask(new() { Find = new() { Pool = PoolName, Prefix = NvmfImageName, Limit = 1 } });
        ClusterSession.Require(found, "vstart");
        NamespaceInfo volume = new(1, new ImageId(found.FindResult.Items[0].Image));
        string nqn = Nqns.OfImage(Guid.Parse(ClusterUuid()), image, volume);
        _ = TryStart("nvmf", ["nvmf", image, "--listen", $"127.0.0.1:{port}", "--config", _directory.Config, .. Key]);
        _admin.WaitForFact("the NVMe gateway", () => !FreePorts.IsFree(port));
        _settings = _settings with { NvmfPort = port };
        _settings.Save(_directory.Settings);
        return $"nvme connect -t tcp -a 127.0.0.1 -s {port} -n {ShellText.Quote(nqn)}";
    }

    private void StartWorker()
    {
        if (!TryStart("worker", ["worker", "--config", _directory.Config, .. Key])) { return; }
        _admin.WaitForFact("the worker", () => !FreePorts.IsFree(_settings.MetricsPorts["worker"]));
    }

    /// <summary>Starts a server unless it runs. It keeps its metrics port over restarts if possible.</summary>
    /// <returns>True if it had to be started.</returns>
    private bool TryStart(string server, params string[] arguments)
    {
        if (_servers.IsRunning(server)) { return false; }
        bool wasOurs = _settings.MetricsPorts.TryGetValue(server, out int port);
        port = _ports.Take(wasOurs ? port : MetricsPortFirst + _settings.MetricsPorts.Count, wasOurs);
        _settings = _settings with
        {
            MetricsPorts = new(_settings.MetricsPorts, StringComparer.Ordinal) { [server] = port },
        };
        _settings.Save(_directory.Settings);
        return _servers.Ensure(server, [.. arguments, "--metrics", $"127.0.0.1:{port}"]);
    }

    private void RequireServers()
    {
        if (_servers.ReportDeaths())
        {
            throw new OperatorException(ExitCode.Failed, "a server that vstart needs has ended");
        }
    }

    private static void Say(string text) => VstartServers.Tell($"vstart: {text}");

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
