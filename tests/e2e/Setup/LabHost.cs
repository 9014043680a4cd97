using System;
using System.Diagnostics;
using System.IO;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Roles.Setup.Local;
using Fastblock.Tests.E2e.Kit;

namespace Fastblock.Tests.E2e.Setup;

/// <summary>A host without systemd: a network namespace, and a folder with its files and one free disk.</summary>
internal sealed class LabHost
{
    private readonly string[] _enter;

    public LabHost(NetLab net, string folder, string name)
    {
        (_enter, Name, Address) = (net.Enter(name), name, net.AddressOf(name));
        Files = new HostLayout(Path.Combine(folder, name));
        _ = Directory.CreateDirectory(Path.Combine(Files.Root, "sys/block/vdb/device"));
        File.WriteAllText(Path.Combine(Files.Root, "sys/block/vdb/size"), $"{Units.GiB / Units.SectorBytes}\n");
        _ = Directory.CreateDirectory(Path.GetDirectoryName(Disk)!);
        using FileStream disk = File.Create(Disk);
        disk.SetLength(Units.GiB);
    }

    public string Name { get; }
    public string Address { get; }
    public HostLayout Files { get; }
    public string Disk => Path.Combine(Files.Root, "dev/vdb");

    /// <summary>The options with which init and join take the free disk.</summary>
    public string[] Wishes => ["--host", Name, "--disks", "free", "--yes"];

    /// <summary>Runs any program on this host.</summary>
    public CommandResult Program(params string[] line) => Shell.Run(_enter[0], [.. _enter[1..], .. line]);

    /// <summary>Runs a command with this host's configuration and key.</summary>
    public CommandResult Cli(params string[] arguments) =>
        Program([Binary.Path, .. arguments, "--config", Files.Config]);

    /// <summary>Runs init, join, token, restart or leave.</summary>
    public CommandResult Do(params string[] arguments) => Program([Binary.Path, .. arguments, "--root", Files.Root]);

    /// <summary>Runs such a command on a terminal, and types a line.</summary>
    /// <returns>All that the terminal has shown.</returns>
    public string Type(string line, params string[] arguments)
    {
        const string Script = """
            line=$1; shift; echo "$line" | python3 -c 'import pty, sys; pty.spawn(sys.argv[1:])' "$@"
            """;
        return Program(["sh", "-c", Script, "sh", line, Binary.Path, .. arguments, "--root", Files.Root]).Ok().Output;
    }

    /// <summary>Runs such a command, and kills it as soon as a file has a text.</summary>
    /// <returns>False if the command has succeeded before.</returns>
    public bool Kill(string file, string text, params string[] arguments) => Kill(() => Has(file, text), arguments);

    /// <summary>The same, as soon as a condition holds.</summary>
    public bool Kill(Func<bool> isDue, params string[] arguments)
    {
        string[] line = [.. _enter[1..], Binary.Path, .. arguments, "--root", Files.Root];
        using Process process = Shell.Start(_enter[0], line);
        Stopwatch watch = Stopwatch.StartNew();
        while (!process.HasExited && !isDue() && watch.Elapsed < TimeSpan.FromMinutes(5)) { Thread.Sleep(1); }
        process.Kill();
        CommandResult result = Shell.Finish(process, _enter[0], line);
        bool wasKilled = result.Code == 128 + 9;
        if (!wasKilled) { _ = result.Ok(); }
        return wasKilled;
    }

    private static bool Has(string file, string text)
    {
        try
        {
            return text.Length == 0 ? File.Exists(file)
                : File.ReadAllText(file).Contains(text, StringComparison.Ordinal);
        }
        catch (IOException)
        {
            return false;
        }
    }
}
