using System;
using System.Diagnostics;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Http;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: an OSD in a shared process starts, fails and ends alone. Method: three processes with two OSDs each,
/// under a verifying load.</summary>
public sealed class SharedProcessTests : IDisposable
{
    private readonly VstartCluster _cluster =
        VstartCluster.Start("--osds", "6", "--osds-per-host", "2", "--shards", "2", "--size", "512M");

    public void Dispose() => _cluster.Dispose();

    [Needs("fio")]
    public void An_osd_stops_and_grows_beside_its_neighbour_and_leaves_nothing_behind()
    {
        Assert.Equal(3, Enumerable.Range(0, 6).Select(osd => ProcessOf($"osd.{osd}")).Distinct().Count());
        ProcessId shared = ProcessOf("osd.0"), neighbour = _cluster.ProcessOf("osd.0");
        using NbdServerProcess nbd = StartExport();
        using FioLoad load = FioLoad.Start(nbd.Uri, 64, 300);
        int files = FilesOf(shared);
        foreach (int signal in (int[])[ChildProcess.SIGTERM, ChildProcess.SIGKILL])
        {
            Stop("osd.1", signal);
            _cluster.StartMissing();
            _cluster.UntilClean();
        }
        using (FileStream device = File.OpenWrite(DeviceOf("osd.1"))) { device.SetLength(Units.GiB); }
        Assert.True(_cluster.Cli("osd", "grow", "1", "--json").Json().GetProperty("grown").GetBoolean());
        _cluster.Signal("osd.1", 1);
        Shell.Until("the reload", () => LogOf("osd.1").Contains("was read again", StringComparison.Ordinal));
        Assert.DoesNotContain("was read again", LogOf("osd.0"), StringComparison.Ordinal);

        CommandResult twice = Shell.Run(Binary.Path, CommandOf("osd.1")[1..]);
        Assert.Equal(1, twice.Code); // units repeat no start that ends with 5
        Assert.Contains("is in use", twice.Error, StringComparison.Ordinal);

        Assert.Equal((shared, neighbour), (ProcessOf("osd.1"), _cluster.ProcessOf("osd.0")));
        Shell.Until("the rings and devices of ended OSDs to be closed", () => FilesOf(shared) <= files);
        _ = load.Finish(_cluster);
        nbd.Process.Kill(); // without a cluster it would be slow to stop
        _cluster.Stop();
        Shell.Until("the process to end with its last OSD", () => !ChildProcess.IsAlive(shared));
    }

    [Needs("fio")]
    public void Osds_come_back_after_a_crash_and_move_to_a_new_executable_one_by_one()
    {
        using NbdServerProcess nbd = StartExport();
        using FioLoad load = FioLoad.Start(nbd.Uri, 64, 300);
        Restart("osd.2", () => Assert.True(ChildProcess.TrySignal(ProcessOf("osd.2"), ChildProcess.SIGKILL)));
        Assert.Matches("the shared process [0-9]+ has died", LogOf("osd.2"));
        Shell.Until("its neighbour to run alone, too", () =>
            _cluster.Cli("doctor").Output.Contains("process lacks osd.2 and osd.3:", StringComparison.Ordinal));

        ProcessId old = ProcessOf("osd.0");
        string newer = Path.Combine(_cluster.Root, "fastblock");
        File.Copy(Binary.Path, newer);
        foreach (string osd in (string[])["osd.0", "osd.1"])
        {
            string[] command = CommandOf(osd);
            Assert.True(ChildProcess.IsAlive(old));
            Stop(osd);
            Restart(osd, () => _cluster.Run(osd, [newer, .. command[1..]]));
        }
        Assert.Equal(ProcessOf("osd.0"), ProcessOf("osd.1"));
        Shell.Until("the old process to end", () => !ChildProcess.IsAlive(old));

        // A folder that others can enter is not used.
        string[] last = CommandOf("osd.5");
        Stop("osd.5");
        _ = Shell.Run("chmod", "770", Path.Combine(_cluster.Root, "host2")).Ok();
        Restart("osd.5", () => _cluster.Run("osd.5", last));
        Assert.Matches("a process of its own: .* mode 0700", LogOf("osd.5"));
        _ = load.Finish(_cluster);
    }

    [Fact]
    public void An_osd_outlasts_a_pause_of_its_process_and_can_be_stopped_meanwhile()
    {
        ProcessId shared = ProcessOf("osd.0"), standIn = _cluster.ProcessOf("osd.0");
        Assert.True(ChildProcess.TrySignal(shared, Faults.SIGSTOP));
        try
        {
            Shell.Until("the report",
                () => LogOf("osd.0").Contains($"process {shared.Pid} does not answer", StringComparison.Ordinal));
            Stop("osd.1");
        }
        finally { _ = ChildProcess.TrySignal(shared, Faults.SIGCONT); }
        Shell.Until("osd.1 to close its device", () =>
            !Shell.Run("ls", "-l", $"/proc/{shared.Pid}/fd").Output.Contains("osd.1.img", StringComparison.Ordinal));
        Restart("osd.1", _cluster.StartMissing);
        Assert.Equal((shared, standIn), (ProcessOf("osd.1"), _cluster.ProcessOf("osd.0")));
    }

    [Fact]
    public void A_stop_that_runs_out_of_time_is_no_crash()
    {
        ProcessId shared = ProcessOf("osd.0");
        ProcessId[] others = [ProcessOf("osd.2"), ProcessOf("osd.4"), _cluster.ProcessOf("mon.0")];
        Array.ForEach(others, other => Assert.True(ChildProcess.TrySignal(other, Faults.SIGSTOP)));
        try
        {
            // Its OSDs wait in vain to hand over their PGs and to say goodbye.
            Assert.True(ChildProcess.TrySignal(shared, ChildProcess.SIGTERM));
            Shell.Until("the stop to begin", () => LogOf("osd.0").Contains("stopping", StringComparison.Ordinal));
            _ = ChildProcess.TrySignal(shared, Faults.SIGSTOP); // on a stalled machine, it may be gone
            Thread.Sleep(TimeSpan.FromSeconds(11));
        }
        finally { Array.ForEach([shared, .. others], one => _ = ChildProcess.TrySignal(one, Faults.SIGCONT)); }
        foreach (string osd in (string[])["osd.0", "osd.1"])
        {
            Shell.Until($"{osd} to end", () => !_cluster.IsRunning(osd), _cluster.Logs);
            Assert.DoesNotContain("has died", LogOf(osd), StringComparison.Ordinal);
        }
    }

    [Needs("strace")]
    public void A_hung_shared_thread_is_reported_and_takes_no_osd()
    {
        Shell.RequireMounts(); // only root may trace a process that is not its child
        ProcessId shared = ProcessOf("osd.0");
        string thread = Directory.GetDirectories($"/proc/{shared.Pid}/task")
            .First(task => File.ReadAllText($"{task}/comm") == "osd-0\n");
        string[] command = CommandOf("osd.1");
        Stop("osd.1");
        string trace = Path.Combine(_cluster.Root, "trace");
        using Process tracer = Shell.Start("strace", "-o", trace, "-p", Path.GetFileName(thread),
            "-e", "trace=io_uring_enter", "-e", "inject=io_uring_enter:delay_enter=600s");
        try
        {
            Shell.Until("the hang", () => new FileInfo(trace) is { Exists: true, Length: > 0 });
            _cluster.Run("osd.1", command);
            Shell.Until("the report",
                () => LogOf("osd.0").Contains($"process {shared.Pid} does not answer", StringComparison.Ordinal));
            Shell.Until("osd.1 to run alone",
                () => LogOf("osd.1").Contains("no shared process has taken it", StringComparison.Ordinal));
            string url = Regex.Match(LogOf("osd.0"), @"(?<=metrics at )\S+").Value.Replace("/metrics", "/health");
            using HttpClient http = new();
            Shell.Until("/health to fail", () =>
            {
                using HttpRequestMessage request = new(HttpMethod.Get, url);
                using HttpResponseMessage answer = http.Send(request);
                return answer.StatusCode is HttpStatusCode.ServiceUnavailable;
            });
        }
        finally { tracer.Kill(); }
        _cluster.UntilClean();
        Stop("osd.1");
        Restart("osd.1", _cluster.StartMissing);
        Assert.Equal(shared, ProcessOf("osd.1"));
    }

    [Needs("strace")]
    public void A_hung_configuration_file_holds_up_only_its_readers()
    {
        Shell.RequireMounts();
        string[] command = CommandOf("osd.1");
        string config = command[Array.IndexOf(command, "--config") + 1], trace = Path.Combine(_cluster.Root, "trace");
        using (FileStream device = File.OpenWrite(DeviceOf("osd.1"))) { device.SetLength(Units.GiB); }
        using Process tracer = Shell.Start("strace", "-f", "-o", trace, "-p", $"{ProcessOf("osd.1").Pid}", "-P", config,
            "-e", "trace=openat", "-e", "inject=openat:delay_enter=600s");
        try
        {
            Assert.Contains("attached", tracer.StandardError.ReadLine(), StringComparison.Ordinal);
            for (int i = 0; i < 2; i++)
            {
                Shell.Until("the refusal", () => _cluster.Cli("osd", "grow", "1").Error
                    .Contains("its configuration file", StringComparison.Ordinal));
            }
            Assert.Equal(1, Opens());
            _cluster.Signal("osd.1", 1);
            Shell.Until("the reload to hang, too", () => Opens() == 2);
            _ = _cluster.Cli("log", "level", "osd.0", "info").Ok();
            _ = _cluster.Cli("log", "level", "osd.1", "info").Ok();
            Stop("osd.1");
            Assert.DoesNotMatch("its device hangs|process [0-9]+ does not answer", LogOf("osd.1"));
        }
        finally { tracer.Kill(); }

        int Opens() => Regex.Count(File.ReadAllText(trace), Regex.Escape(config));
    }

    [Fact]
    public void An_osd_that_falls_back_is_tried_again_and_gets_its_watchdog()
    {
        string[] command = [.. CommandOf("osd.1"), "--fallback"];
        CommandResult early = Shell.Run(Binary.Path, command[1..]);
        Assert.Equal(1, early.Code);
        Assert.Contains("is in use", early.Error, StringComparison.Ordinal);

        // Another shared process has the same patience. A folder below a file leaves the OSD alone.
        string[] other = CommandOf("osd.1")[1..];
        int folder = Array.IndexOf(other, "--shared-dir") + 1;
        foreach ((string parent, string words) in ((string, string)[])
            [(_cluster.Root, "runs in the shared process"), (DeviceOf("osd.1"), "a part of its path is not a folder")])
        {
            other[folder] = Path.Combine(parent, "other");
            CommandResult again = Shell.Run(Binary.Path, other);
            Assert.Equal(1, again.Code);
            Assert.Matches($"(?s){words}.*is in use", again.Error);
        }

        Stop("osd.1");
        string path = Path.Combine(_cluster.Root, "notify");
        using Socket manager = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        manager.ReceiveTimeout = 120_000;
        manager.Bind(new UnixDomainSocketEndPoint(path));
        _cluster.Run("osd.1", ["/usr/bin/env", $"NOTIFY_SOCKET={path}", "WATCHDOG_USEC=60000000", .. command]);
        byte[] first = new byte[Units.KiB];
        Assert.Equal("WATCHDOG_USEC=60000000\n", Encoding.UTF8.GetString(first, 0, manager.Receive(first)));
    }

    [Needs("python3", "losetup", "umount")]
    public void A_hung_disk_does_not_hold_up_its_neighbour()
    {
        Shell.RequireMounts();
        Shell.RunOrSkip("test", "-w", "/dev/fuse");
        using TempDirectory mount = new();
        string device = DeviceOf("osd.1");
        string slow = mount.File(Path.GetFileName(device));
        using Process server = Shell.Start("python3",
            RepositoryFiles.PathOf("tests", "soak", "slowfs.py"), Path.GetDirectoryName(device)!, mount.File(""));
        try
        {
            Shell.Until("the mount", () => File.Exists(slow));
            MoveToDisk("osd.1", slow);
            Assert.NotEqual(ProcessOf("osd.0"), ProcessOf("osd.1")); // a file shares no thread with a disk
            MoveToDisk("osd.0", DeviceOf("osd.0"));
            Assert.Equal(ProcessOf("osd.0"), ProcessOf("osd.1"));
            _ = _cluster.Cli("image", "create", "vol/load", "--size", "128M").Ok();

            File.WriteAllText(device + ".delay", "-1");
            RequireWritesAtNeighbour();
            Stop("osd.1");
            Assert.Contains("its device hangs", LogOf("osd.1"), StringComparison.Ordinal);
            _ = Assert.Throws<AggregateException>(() => _cluster.Metric("osd.1", "fastblock_osd_pgs"));
            RequireWritesAtNeighbour();
            MoveToDisk("osd.0", Path.Combine(_cluster.Root, "osd.0.img"));
            Assert.NotEqual(ProcessOf("osd.0").Pid, ProcessOf("osd.1").Pid);

            File.WriteAllText(device + ".delay", "0");
            Shell.Until("the disk to be closed", () => Shell.Run("losetup", "--associated", slow).Output.Length == 0);
            Restart("osd.1", _cluster.StartMissing);
            _ = _cluster.Cli("fsck", "--compare", "--timeout", "120").Ok();
        }
        finally
        {
            _ = Shell.Run("umount", "--lazy", mount.File(""));
            server.Kill();
        }
    }

    private NbdServerProcess StartExport()
    {
        _cluster.Cli("image", "create", "vol/load", "--size", "64M").Ok();
        return NbdServerProcess.Start(_cluster, "vol/load", FioLoad.ServerOptions);
    }

    /// <summary>Counts descriptors, except those that come and go.</summary>
    private static int FilesOf(ProcessId process) => Regex.Count(
        Shell.Run("ls", "-l", $"/proc/{process.Pid}/fd").Output, @"io_uring|eventfd|\.img");

    private void MoveToDisk(string osd, string file)
    {
        string[] command = CommandOf(osd);
        Stop(osd);
        Shell.RunOrSkip("losetup", "--find");
        string loop = Shell.Run("losetup", "--find", "--show", file).Ok().Output.Trim();
        command[Array.IndexOf(command, "--device") + 1] = loop;
        try { Restart(osd, () => _cluster.Run(osd, command)); }
        finally { _ = Shell.Run("losetup", "--detach", loop); } // takes effect at its last close
    }

    private void RequireWritesAtNeighbour()
    {
        const string Written = "fastblock_osd_device_written_bytes_total";
        double enough = _cluster.Metric("osd.0", Written) + (16 * Units.MiB);
        Shell.Until("osd.0 to write", () =>
        {
            _ = _cluster.Cli("bench", "rw", "vol/load", "--rw", "randwrite", "--bs", "64k", "--qd", "64", "--time", "1",
                "--verify").Ok();
            return _cluster.Metric("osd.0", Written) > enough;
        });
    }

    private void Stop(string osd, int signal = ChildProcess.SIGTERM)
    {
        _cluster.Signal(osd, signal);
        Shell.Until($"{osd} to end", () => !_cluster.IsRunning(osd));
    }

    private void Restart(string osd, Action start)
    {
        int before = LogOf(osd).Length;
        start();
        Shell.Until($"{osd} to serve",
            () => LogOf(osd)[before..].Contains(" serves ", StringComparison.Ordinal), _cluster.Logs);
        if (_cluster.Servers().All(_cluster.IsRunning)) { _cluster.UntilClean(); }
    }

    private string LogOf(string osd) => File.ReadAllText(Path.Combine(_cluster.Root, "logs", $"{osd}.log"));

    private string[] CommandOf(string osd) =>
        File.ReadAllText($"/proc/{_cluster.ProcessOf(osd).Pid}/cmdline").TrimEnd('\0').Split('\0');

    private string DeviceOf(string osd) => CommandOf(osd).SkipWhile(word => word != "--device").ElementAt(1);

    private ProcessId ProcessOf(string osd)
    {
        int pid = int.Parse(Regex.Matches(LogOf(osd), "(?<=runs in the shared process )[0-9]+")[^1].Value,
            CultureInfo.InvariantCulture);
        return new ProcessId(pid, ChildProcess.StartTimeOf(pid));
    }
}
