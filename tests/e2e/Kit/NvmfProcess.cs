using System;
using System.Diagnostics;
using System.IO;
using System.Text.RegularExpressions;
using Fastblock.Native.Linux;
using Xunit;

namespace Fastblock.Tests.E2e.Kit;

/// <summary>A `fastblock nvmf` of the test's own, with a port of its own.</summary>
internal sealed class NvmfProcess : IDisposable
{
    private readonly VstartCluster _cluster;
    private readonly string _starter;
    private readonly string _options;
    private readonly string _log = Path.GetTempFileName();
    private Process _process;

    /// <param name="name">Name of the gateway.</param>
    /// <param name="options">Further options.</param>
    public NvmfProcess(VstartCluster cluster, string name, params string[] options)
        : this("", cluster, name, options)
    {
    }

    private NvmfProcess(string starter, VstartCluster cluster, string name, string[] options)
    {
        Port = TestPorts.Next();
        (_starter, _cluster) = (starter, cluster);
        _options = $"--name {name} --listen 127.0.0.1:{Port} --metrics 127.0.0.1:0 {string.Join(' ', options)}";
        _process = Start();
    }

    /// <inheritdoc cref="VhostProcess.By"/>
    public static NvmfProcess By(string starter, VstartCluster cluster, string name, params string[] options) =>
        new(starter, cluster, name, options);

    public int Port { get; }

    /// <summary>What its logs say, those of killed ones too.</summary>
    public string Log => File.ReadAllText(_log);

    public int Pid => _process.Id;

    /// <summary>Its /metrics page.</summary>
    public Uri Metrics => new(Regex.Matches(Log, "metrics at (\\S+)")[^1].Groups[1].Value);

    public void Kill()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    /// <summary>The same command again, after <see cref="Kill"/>.</summary>
    public void StartAgain() => _process = Start();

    public void Signal(int signal) => Assert.Equal(0, Libc.kill(_process.Id, signal));

    /// <summary>Bytes of memory that the process uses.</summary>
    public long UsedBytes() => long.Parse(Regex.Match(File.ReadAllText($"/proc/{Pid}/status"), "VmRSS:\\s+(\\d+)")
        .Groups[1].Value, System.Globalization.CultureInfo.InvariantCulture) * 1024;

    public void Dispose()
    {
        if (!_process.HasExited)
        {
            _ = Libc.kill(_process.Id, Faults.SIGCONT);
            _ = Libc.kill(_process.Id, ChildProcess.SIGTERM);
            if (!_process.WaitForExit(20_000)) { _process.Kill(); }
        }
        _process.Dispose();
        File.Delete(_log);
    }

    private Process Start()
    {
        int before = Log.Length;
        Process process = Shell.Start("sh", "-c",
            $"exec {_starter} '{Binary.Path}' nvmf {_options} "
                + $"--config '{Path.Combine(_cluster.Root, "fastblock.toml")}' 2>> '{_log}'");
        Shell.Until("the gateway to listen", () => process.HasExited
            || Log.IndexOf("listening at", before, StringComparison.Ordinal) >= 0);
        return process.HasExited ? throw new InvalidOperationException(Log) : process;
    }
}
