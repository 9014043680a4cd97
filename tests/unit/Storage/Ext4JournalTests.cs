using System;
using System.IO;
using Fastblock.Native.Linux;
using Fastblock.Storage.Device;
using Xunit;

namespace Fastblock.Tests.Unit.Storage;

/// <summary>Goal: a file is refused exactly where ext4 skips the flush. A folder stands for proc and sys.</summary>
public sealed class Ext4JournalTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("fbext4").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("6.1.0-37-amd64", "ext4", "<none>", true)]
    [InlineData("6.4-rc1", "ext4", "<none>", true)]
    [InlineData("6.1.0-37-amd64", "ext4", "312", false)]
    [InlineData("6.1.0-37-amd64", "xfs", "<none>", false)]
    [InlineData("6.5.0", "ext4", "<none>", false)]
    [InlineData("6.12.38+deb13", "ext4", "<none>", false)]
    [InlineData("7.0.1", "ext4", "<none>", false)]
    public void Only_an_old_kernel_needs_the_journal(string linux, string type, string journal, bool isRefused)
    {
        string file = Put("osd.img", "");
        _ = Put("proc/sys/kernel/osrelease", linux);
        _ = Put($"sys/fs/{type}/sdb2/journal_task", journal);
        Assert.Equal(0, Libc.stat(file, out FileStatus status));
        _ = Directory.CreateDirectory($"{_root}/sys/dev/block");
        _ = File.CreateSymbolicLink($"{_root}/sys/dev/block/{Ext4Journal.NumberOf(status.Device)}", "../sdb/sdb2");
        string why = Ext4Journal.WhyUnsafe(file, _root) ?? "";
        Assert.Equal(isRefused, why.Contains("tune2fs -j /dev/sdb2", StringComparison.Ordinal));
    }

    private string Put(string name, string text)
    {
        string path = Path.Combine(_root, name);
        _ = Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text + "\n");
        return path;
    }
}
