using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.Globalization;
using System.IO;
using Fastblock.Native.Linux;
using Xunit;

namespace Fastblock.Tests.E2e.Kit;

/// <summary>One monitor in a folder of its own, the smallest server there is: for what the
/// process does, not the cluster.</summary>
internal sealed class LoneMonitor : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fbmon");
    private Process? _process;

    public LoneMonitor()
    {
        Address = $"127.0.0.1:{TestPorts.Next()}";
        File.WriteAllText(Config, $"[cluster]\nmons = [\"{Address}\"]\n");
        Shell.Fastblock("mon", "mkfs", "--config", Config, "--device", Device, "--mons", Address,
            "--auth", "optional").Ok();
    }

    public string Address { get; }
    public string Device => Path.Combine(_folder.FullName, "mon.img");

    /// <summary>A configuration file that names this monitor; tests write others over it.</summary>
    public string Config => Path.Combine(_folder.FullName, "fb.toml");

    /// <summary>Where <see cref="Start"/> sends standard error, unless its redirections say otherwise.</summary>
    public string LogFile => Path.Combine(_folder.FullName, "log");

    public string LogText => File.Exists(LogFile) ? File.ReadAllText(LogFile) : "";

    /// <summary>Starts it and waits until it answers.</summary>
    /// <param name="redirections">In the shell's words; nothing: only standard error, to the file.</param>
    public void Start(string redirections = "")
    {
        Assert.Null(_process);
        string[] arguments = ["-c", $"exec \"$0\" mon --config \"$1\" --device \"$2\" 2>>\"$3\" {redirections}",
            Binary.Path, Config, Device, LogFile];
        _process = Shell.Start("sh", arguments);
        Shell.Fastblock("mon", "ls", "--mon", Address).Ok();
    }

    public void Signal(int signal) => Assert.Equal(0, Libc.kill(_process!.Id, signal));

    /// <summary>What a descriptor of the process is.</summary>
    public string? Descriptor(int number) =>
        new FileInfo(string.Create(CultureInfo.InvariantCulture, $"/proc/{_process!.Id}/fd/{number}")).LinkTarget;

    /// <summary>Ends it in good order.</summary>
    public void Stop()
    {
        Signal(ChildProcess.SIGTERM);
        Process process = _process!;
        _process = null;
        using (process)
        {
            CommandResult result = Shell.Finish(process, "fastblock", (IReadOnlyList<string>)["mon"]);
            Assert.True(result.Code == 0, $"exit code {result.Code}\n{LogText}");
        }
    }

    public void Dispose()
    {
        _process?.Kill();
        _process?.Dispose();
        _folder.Delete(recursive: true);
    }
}
