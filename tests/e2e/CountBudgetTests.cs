using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json;
using Fastblock.Native.Base;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration;
using Xunit;

namespace Fastblock.Tests.E2e;

/// <summary>Goal: no change adds system calls or disk requests to an I/O unseen. Method: <c>bench rw</c> counts them on
/// vstart's sparse files. These lie on an ext4 of their own, since the kernel counts whole disks. docs/performance.md
/// explains the budgets.</summary>
[Collection("kernel")]
public sealed class CountBudgetTests(ITestOutputHelper output) : IDisposable
{
    /// <summary>Runs of a load, of which one must keep all budgets. Work that is done only once, such as prewriting
    /// the log, takes more of them on a slow machine.</summary>
    private const int MostRuns = 15;

    private static readonly string[] Counts = ["sends", "ring_entries", "disk_reads", "disk_writes", "disk_flushes"];

    private readonly TempDirectory _directory = new();
    private readonly Stack<string> _mounts = new();

    public void Dispose()
    {
        while (_mounts.TryPop(out string? mount)) { _ = Shell.Run("umount", "--lazy", mount); }
        _directory.Dispose();
    }

    [Needs("mount", "umount", "mkfs.ext4")]
    public void Small_reads_and_writes_keep_their_budgets()
    {
        string image = Path.Combine(Mount("memory", "-t", "tmpfs", "none"), "image");
        using (FileStream made = File.Create(image)) { made.SetLength(4 * Units.GiB); }
        Shell.Run("mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", image).Ok();
        string folder = Path.Combine(Mount("disk", "-o", "loop", image), "fb");
        using VstartCluster cluster = VstartCluster.StartIn(Directory.CreateDirectory(folder), "--size", "1G");
        cluster.Cli("image", "create", "vol/load", "--size", "512M").Ok();
        cluster.UntilClean();
        // Writes to 512 MiB go on taking fresh units. Each replica writes page and record, and asks for a flush.
        Check(cluster, ["--rw", "randwrite", "--qd", "1"], least: [4, 4, 0, 6, 1], most: [6.5, 26, 0.1, 9.5, 3.2]);
        Check(cluster, ["--rw", "randwrite", "--qd", "128"], least: [], most: [0.7, 0.9, 0.1, 1.0, 0.15]);
        Check(cluster, ["--rw", "randread", "--qd", "1", "--range", "16M", "--fill"], least: [2, 2, 1],
            most: [2.1, 8, 1.05, 0.05, 0.02]);
        Check(cluster, ["--rw", "randread", "--qd", "128", "--range", "16M"], least: [],
            most: [0.4, 0.6, 1.05, 0.01, 0.01]);
    }

    [Fact]
    public void Twelve_osds_in_three_processes_send_no_more_than_three_osds()
    {
        using VstartCluster cluster = VstartCluster.Start(
            "--osds", "12", "--osds-per-host", "4", "--pgs", "64", "--device", "mem", "--size", "256M");
        cluster.Cli("image", "create", "vol/load", "--size", "256M").Ok();
        cluster.UntilClean();
        Check(cluster, ["--rw", "randwrite", "--qd", "1"], least: [4], most: [6.5]);
        Check(cluster, ["--rw", "randwrite", "--qd", "128"], least: [], most: [0.5, 0.9]);
    }

    /// <param name="least">Lower bounds of the first <see cref="Counts"/>, which show that these are counted.</param>
    private void Check(VstartCluster cluster, string[] load, double[] least, double[] most)
    {
        List<string> runs = [];
        while (runs.Count < MostRuns)
        {
            JsonElement found = cluster.Cli(["bench", "rw", "vol/load", .. load, "--time", "1", "--json"]).Json()
                .GetProperty("kernel_per_op");
            double[] each = [.. Counts[..most.Length].Select(name => found.GetProperty(name).GetDouble())];
            runs.Add(string.Join(", ", each));
            output.WriteLine($"{string.Join(' ', load)}: {runs[^1]}");
            if (each.Index().All(one => one.Item <= most[one.Index] && one.Item >= least.ElementAtOrDefault(one.Index)))
            {
                return;
            }
        }
        Assert.Fail($"{string.Join(' ', load)}: {string.Join(", ", Counts)} have the budgets "
            + $"{string.Join(", ", most)}, and were {string.Join("; ", runs)}");
    }

    private string Mount(string name, params string[] arguments)
    {
        string folder = Directory.CreateDirectory(_directory.File(name)).FullName;
        Shell.RunOrSkip("mount", [.. arguments, folder]);
        _mounts.Push(folder);
        return folder;
    }
}
