using System;
using System.Diagnostics;
using System.IO;
using Fastblock.Native.Linux;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Unit.Config;
using Xunit;

namespace Fastblock.Tests.E2e.Platforms;

/// <summary>Runs map_stand_in.py: the map service of one host, on loop devices. Tests that use it need python3,
/// nbdfuse and losetup.</summary>
internal sealed class MapStandIn : IDisposable
{
    private readonly string _folder;
    private readonly Process _process;

    /// <exception cref="Xunit.Sdk.SkipException">This machine refuses mounts, FUSE or loop devices.</exception>
    public MapStandIn(VstartCluster cluster, string host)
    {
        Shell.RequireMounts();
        Shell.RunOrSkip("unshare", "--uts", "sh", "-c",
            "[ -c /dev/fuse ] && : <> /dev/fuse && loop=$(losetup --find) && [ -b $loop ] && : <> $loop");
        _folder = Directory.CreateTempSubdirectory("fbm").FullName;
        _process = Shell.Start("python3", RepositoryFiles.PathOf("tests", "e2e", "Platforms", "map_stand_in.py"),
            "--socket", Socket, "--host", host, "--links", Links, "--", Binary.Path, "--config",
            Path.Combine(cluster.Root, "fastblock.toml"), "--timeout", "120");
        System.Threading.Tasks.Task<string> errors = _process.StandardError.ReadToEndAsync();
        Shell.Until($"the map service of {host}", () => _process.HasExited || File.Exists(Socket));
        if (_process.HasExited) { Assert.Fail(errors.Result); }
    }

    public string Socket => Path.Combine(_folder, "map.sock");

    /// <summary>The folder with the links POOL/IMAGE.</summary>
    public string Links => Path.Combine(_folder, "links");

    public void Dispose()
    {
        if (!_process.HasExited) { _ = Libc.kill(_process.Id, ChildProcess.SIGTERM); }
        if (!_process.WaitForExit(TimeSpan.FromMinutes(2))) { _process.Kill(entireProcessTree: true); }
        _process.Dispose();
        Directory.Delete(_folder, recursive: true);
    }
}
