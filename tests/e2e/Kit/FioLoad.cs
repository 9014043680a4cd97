using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Text.Json;
using System.Threading;
using System.Threading.Tasks;
using Xunit;

namespace Fastblock.Tests.E2e.Kit;

/// <summary>A verifying fio over an NBD export that works until the test has done all its harm to the cluster,
/// however long a slow machine takes for it. A round writes another slice of every object, each 4 KiB block
/// once and in random order, reads it again and compares the CRC-32C in each; when the slices are used up it
/// begins again with the first. In the end everything is read once more: what was acknowledged long before the
/// harm must have outlived it, too.</summary>
internal sealed class FioLoad : IDisposable
{
    /// <summary>ENOSPC.</summary>
    private const int NoSpace = 28;

    private const int BlockKib = 4;
    private const int ObjectMib = 4;
    private const int ObjectBlocks = ObjectMib * 1024 / BlockKib;

    /// <summary>How long a test waits at most for the last round, and seldom sees fio start.</summary>
    private const int RoundSeconds = 4;

    /// <summary>Options that the export needs: each object is written over a connection of its own.</summary>
    public static readonly string[] ServerOptions = ["--writing-connections", "256"];

    private readonly string _folder = Directory.CreateTempSubdirectory("fbl").FullName;
    private readonly CancellationTokenSource _end = new();
    private readonly List<(string Name, long Millis)> _phases = [];
    private readonly string _uri;
    private readonly int _objects;
    private readonly int _perSecond;
    private readonly bool _mayBeFull;
    private readonly int _sliceBlocks;
    private readonly Task _work;
    private volatile bool _isEnough;

    private FioLoad(string uri, int mib, int perSecond, bool mayBeFull)
    {
        _uri = uri;
        _objects = mib / ObjectMib;
        _perSecond = perSecond;
        _mayBeFull = mayBeFull;
        // What was refused only the round itself knows: there, one round has all.
        _sliceBlocks = mayBeFull ? ObjectBlocks : Math.Clamp(perSecond * RoundSeconds / _objects, 1, ObjectBlocks);
        _work = Task.Factory.StartNew(Work, CancellationToken.None, TaskCreationOptions.LongRunning,
            TaskScheduler.Default);
    }

    /// <summary>How many writes were refused; once it has finished.</summary>
    public long Refused { get; private set; }

    /// <summary>How many writes were not; once it has finished.</summary>
    public long Accepted { get; private set; }

    /// <param name="uri">The export.</param>
    /// <param name="mib">How much of it is used, from the beginning: whole objects.</param>
    /// <param name="perSecond">So many blocks are written at most: the machine belongs
    /// to the test's servers, too.</param>
    /// <param name="mayBeFull">A write that is refused for want of room is no failure, and is not compared.</param>
    public static FioLoad Start(string uri, int mib, int perSecond, bool mayBeFull = false) =>
        new(uri, mib, perSecond, mayBeFull);

    /// <summary>From now on the load's I/O belongs to a part of the test that has a
    /// stall of its own in <see cref="Stalls"/>.</summary>
    public void Phase(string name) => _phases.Add((name, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()));

    /// <summary>Fails when an I/O has failed, or something was read that was not written.</summary>
    public void RequireSuccess(VstartCluster cluster)
    {
        if (_work.Exception is { } failure) { Assert.Fail(failure.InnerException!.Message + cluster.Logs()); }
    }

    /// <summary>Ends the load after the present round, and requires that not one I/O failed and nothing was
    /// read that was not written.</summary>
    /// <returns>Milliseconds that the slowest I/O took: the longest time in which the cluster did not answer.</returns>
    public double Finish(VstartCluster cluster)
    {
        _isEnough = true;
        Task.WhenAny(_work).Wait();
        RequireSuccess(cluster);
        double slowest = 0;
        foreach ((_, double latency) in Samples()) { slowest = Math.Max(slowest, latency); }
        return slowest;
    }

    /// <summary>The slowest I/O that ended in each phase, in milliseconds; once the load has finished.</summary>
    public IReadOnlyList<(string Name, double Millis)> Stalls()
    {
        double[] slowest = new double[_phases.Count];
        foreach ((long end, double latency) in Samples())
        {
            int phase = _phases.FindLastIndex(phase => phase.Millis <= end);
            if (phase >= 0) { slowest[phase] = Math.Max(slowest[phase], latency); }
        }
        List<(string, double)> result = [];
        for (int i = 0; i < slowest.Length; i++) { result.Add((_phases[i].Name, slowest[i])); }
        return result;
    }

    public void Dispose()
    {
        _isEnough = true;
        _end.Cancel();
        Task.WhenAny(_work).Wait(); // without its exception: that was for Finish
        _end.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private void Work()
    {
        int slices = ObjectBlocks / _sliceBlocks, rounds = 0;
        while (rounds == 0 || !_isEnough)
        {
            Round(rounds, rounds % slices);
            rounds++;
        }
        if (!_mayBeFull) { ReadAll(Math.Min(rounds, slices)); }
    }

    private void Round(int number, int slice)
    {
        JsonElement jobs = Fio(
        [
            "--name=load", "--rw=randwrite", "--randrepeat=0", "--do_verify=1",
            Text($"--offset={slice * _sliceBlocks * BlockKib}k"), Text($"--size={_sliceBlocks * BlockKib}k"),
            Text($"--rate_iops=,{Math.Max(1, _perSecond / _objects)}"), $"--write_lat_log={_folder}/{number}",
            "--log_unix_epoch=1", .. _mayBeFull ? (string[])["--ignore_error=,ENOSPC"] : [],
        ]);
        foreach (JsonElement job in jobs.EnumerateArray())
        {
            int error = job.GetProperty("error").GetInt32();
            Assert.True(error == 0 || (_mayBeFull && error == NoSpace), $"errno {error}");
            long refused = error == 0 ? 0 : job.GetProperty("total_err").GetInt64();
            long accepted = job.GetProperty("write").GetProperty("total_ios").GetInt64() - refused;
            Assert.Equal(accepted, job.GetProperty("read").GetProperty("total_ios").GetInt64());
            Refused += refused;
            Accepted += accepted;
        }
    }

    private void ReadAll(int slices)
    {
        long read = 0;
        foreach (JsonElement job in Fio(
            ["--name=all", "--rw=read", Text($"--size={slices * _sliceBlocks * BlockKib}k")]).EnumerateArray())
        {
            read += job.GetProperty("read").GetProperty("total_ios").GetInt64();
        }
        Assert.Equal((long)slices * _sliceBlocks * _objects, read);
    }

    /// <summary>One fio with a job for each object.</summary>
    /// <returns>What it reports of its jobs.</returns>
    private JsonElement Fio(string[] options)
    {
        string[] all =
        [
            .. options, "--ioengine=nbd", $"--uri={_uri}", "--bs=4k", "--iodepth=2",
            "--thread", Text($"--numjobs={_objects}"), $"--offset_increment={ObjectMib}M",
            "--verify=crc32c", "--verify_fatal=1", "--verify_state_save=0", "--output-format=json",
        ];
        using System.Diagnostics.Process fio = Shell.Start("fio", all);
        using CancellationTokenRegistration kill = _end.Token.Register(fio.Kill);
        CommandResult result = Shell.Finish(fio, "fio", all).Ok();
        using JsonDocument report = JsonDocument.Parse(
            result.Output[result.Output.IndexOf('{', StringComparison.Ordinal)..]);
        return report.RootElement.GetProperty("jobs").Clone();
    }

    /// <summary>When each I/O of the rounds ended, and how many milliseconds it had taken.</summary>
    private IEnumerable<(long End, double Latency)> Samples()
    {
        foreach (string file in Directory.EnumerateFiles(_folder, "*_lat.*.log"))
        {
            foreach (string line in File.ReadLines(file))
            {
                string[] fields = line.Split(',', StringSplitOptions.TrimEntries); // milliseconds, nanoseconds, ...
                yield return (long.Parse(fields[0], CultureInfo.InvariantCulture),
                    double.Parse(fields[1], CultureInfo.InvariantCulture) / 1e6);
            }
        }
    }

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);
}
