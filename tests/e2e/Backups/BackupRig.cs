using System;
using System.Diagnostics;
using System.IO;
using System.Linq;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Backups;

/// <summary>A small cluster for all tests of a class, and a shell in which <c>fastblock</c> talks to it.</summary>
public sealed class BackupRig : IDisposable
{
    public BackupRig() : this(osds: 1) { }

    internal BackupRig(int osds)
    {
        Cluster = VstartCluster.Start("--osds", $"{osds}", "--size", "2G", "--pgs", "4");
        Directory.CreateDirectory(PathOf("bin"));
        File.CreateSymbolicLink(PathOf("bin/fastblock"), Path.GetFullPath(Binary.Path));
    }

    internal VstartCluster Cluster { get; }

    public void Dispose() => Cluster.Dispose();

    internal string PathOf(string name) => Path.Combine(Cluster.Root, name);

    internal CommandResult Try(string script) => Shell.Run("bash", Arguments(script));

    internal Process Start(string script) => Shell.Start("bash", Arguments(script));

    /// <summary>Runs lines that must all succeed, and returns their output.</summary>
    internal string Run(string script) => Try(script).Ok().Output;

    /// <summary>Makes a sparse file with random data in some ranges.</summary>
    internal void MakeDisk(string name, long size, params (long Offset, int Length)[] ranges)
    {
        using FileStream file = File.Create(PathOf(name));
        file.SetLength(size);
        Random random = new(name.Sum(letter => letter));
        foreach ((long offset, int length) in ranges)
        {
            file.Position = offset;
            file.Write(random.GetItems("0123456789abcdef"u8, length)); // which can be compressed
        }
    }

    /// <summary>Gives the same commands of qemu-io to an image and to the raw file that is its model.</summary>
    internal void Change(string image, string model, params string[] commands)
    {
        using NbdServerProcess server = NbdServerProcess.Start(Cluster, image);
        string all = string.Concat(commands.Select(command => $" -c '{command}'"));
        Run($"qemu-io -f raw -d unmap{all} '{server.Uri}'; qemu-io -f raw{all} {model}");
    }

    /// <summary>Requires an image or a snapshot to have the size and the contents of a raw file.</summary>
    internal void Same(string image, string model) => Run($"""
        fastblock image export {image} found.raw --force
        test $(stat -c %s found.raw) = $(stat -c %s {model})
        qemu-img compare -f raw -F raw found.raw {model}
        """);

    /// <summary>Runs a command slowly, and kills it when it has stored its first offset.</summary>
    /// <param name="target">The image or the file that it writes.</param>
    internal void Kill(string command, string target) => During(command, target, process => process.Kill());

    /// <summary>Runs a command slowly, and does something when it has stored its first offset.</summary>
    internal CommandResult During(string command, string target, Action<Process> meanwhile)
    {
        string[] arguments = Arguments($"exec fastblock {command} --rate 2M");
        using Process process = Shell.Start("bash", arguments);
        try
        {
            Shell.Until($"{command} to store an offset", () => process.HasExited || HasProgress(target));
            if (process.HasExited) { Assert.Fail($"{command} has ended: {process.StandardError.ReadToEnd()}"); }
            meanwhile(process);
            return Shell.Finish(process, "bash", arguments);
        }
        finally { process.Kill(); }
    }

    /// <summary>Runs a command, and returns the offset at which it went on.</summary>
    internal long Repeat(string command) =>
        Try($"fastblock {command} --json").Json().GetProperty("resumed_at_bytes").GetInt64();

    private bool HasProgress(string target) => !target.Contains('/', StringComparison.Ordinal)
        ? File.Exists(PathOf(target + ".partial.state"))
        : Try($"fastblock image info {target} | grep 'has done [1-9]'").Code == 0;

    private string[] Arguments(string script) =>
        ["-ec", $"set -o pipefail; cd '{Cluster.Root}'; PATH=$PWD/bin:$PATH\n{script}"];
}
