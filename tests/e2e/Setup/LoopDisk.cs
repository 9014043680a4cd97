using System;
using System.IO;
using Fastblock.Tests.E2e.Kit;

namespace Fastblock.Tests.E2e.Setup;

/// <summary>A block device on a new file.</summary>
internal sealed class LoopDisk : IDisposable
{
    private readonly string _file;

    public LoopDisk(string file, long bytes)
    {
        _file = file;
        Shell.RunOrSkip("losetup", "--find");
        SetLength(bytes);
        Path = Shell.Run("losetup", "--find", "--show", file).Ok().Output.Trim();
    }

    public string Path { get; }

    public void Enlarge(long bytes)
    {
        SetLength(bytes);
        _ = Shell.Run("losetup", "--set-capacity", Path).Ok();
    }

    /// <summary>The kernel frees the device when its last user has ended.</summary>
    public void Dispose() => _ = Shell.Run("losetup", "--detach", Path);

    private void SetLength(long bytes)
    {
        using FileStream stream = File.OpenWrite(_file);
        stream.SetLength(bytes);
    }
}
