using System;
using System.Diagnostics;
using System.Globalization;
using System.IO;
using System.Text.Json;
using System.Threading.Tasks;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Runner;

/// <summary>A process of this program that simulates, seen from outside.</summary>
internal sealed class WorkerProcess : IDisposable
{
    private readonly RunnerOptions _options;
    private Process _process;

    public WorkerProcess(RunnerOptions options)
    {
        _options = options;
        _process = Start();
    }

    /// <summary>Runs one seed there. A worker that dies or does not come back has failed it, and is replaced.</summary>
    public SeedRun Run(string scenario, ulong seed)
    {
        long start = Stopwatch.GetTimestamp();
        string? answer = null;
        bool isLate = false;
        try
        {
            _process.StandardInput.WriteLine($"{scenario} {seed}");
            _process.StandardInput.Flush();
            Task<string?> line = _process.StandardOutput.ReadLineAsync();
            isLate = !line.Wait(TimeSpan.FromMinutes(_options.SeedMinutes));
            answer = isLate ? null : line.Result;
        }
        catch (IOException) { } // it is gone
        if (answer != null) { return JsonSerializer.Deserialize<SeedRun>(answer)!; }
        Dispose();
        int code = _process.HasExited && !isLate ? _process.ExitCode : 0;
        _process = Start();
        string failure = isLate ? $"not done within {_options.SeedMinutes} minutes of real time"
            : $"the process ended with {code}";
        string replay = $"--scenario {scenario} --seeds {seed}{_options.OfSeed.Arguments}";
        return new SeedRun
        {
            Scenario = scenario,
            Seed = seed,
            Failure = failure,
            Report = $"seed {seed} of scenario '{scenario}': {failure}{Environment.NewLine}commit: "
                + $"{SimRunner.Commit}{Environment.NewLine}replay: dotnet run --project tests -- {replay}",
            CpuSeconds = Stopwatch.GetElapsedTime(start).TotalSeconds,
        };
    }

    public void Dispose()
    {
        try
        {
            _process.StandardInput.Close();
            if (!_process.WaitForExit(TimeSpan.FromSeconds(1))) { _process.Kill(); }
            _process.WaitForExit();
        }
        catch (Exception error) when (error is IOException or InvalidOperationException) { } // it has ended by itself
    }

    private Process Start()
    {
        string program = Environment.ProcessPath!;
        var start = new ProcessStartInfo(program) { RedirectStandardInput = true, RedirectStandardOutput = true };
        if (Path.GetFileNameWithoutExtension(program) == "dotnet")
        {
            start.ArgumentList.Add(typeof(WorkerProcess).Assembly.Location);
        }
        start.ArgumentList.Add("--worker");
        if (_options.TroubleSeconds > 0)
        {
            Add("--virtual-seconds", _options.TroubleSeconds.ToString(CultureInfo.InvariantCulture));
        }
        if (_options.Sabotage != 0) { Add("--sabotage", _options.Sabotage.ToString()); }
        if (_options.HasBands) { start.ArgumentList.Add("--bands"); }
        if (_options.HasOwnShards) { start.ArgumentList.Add("--own-shards"); }
        if (_options.IsRoomShort) { start.ArgumentList.Add("--full"); }
        if (_options.IsTraced) { start.ArgumentList.Add("--trace"); }
        // One thread does all the work: collect its garbage there, too, and seldom.
        start.Environment["DOTNET_gcServer"] = "0";
        start.Environment["DOTNET_gcConcurrent"] = "0";
        // It lives for the whole run. So methods are compiled again with what their first calls have shown (which
        // types come by, which branches are taken), as soon as that is known: a third less work per event than
        // code that was compiled once.
        start.Environment["DOTNET_TC_CallCountingDelayMs"] = "0";
        start.Environment["DOTNET_EnableWriteXorExecute"] = "0"; // makes compiling dear, and protects nothing here
        start.Environment["DOTNET_GCgen0size"] = "0x4000000";
        start.Environment["DOTNET_GCLOHThreshold"] = "0x1000000"; // large arrays live as short as small ones
        // What a run frees serves the next one, instead of going to the kernel and coming back page by page.
        start.Environment["DOTNET_GCRetainVM"] = "1";
        // Blocks are copied with vector instructions: some processors are slow at `rep movsb` between places that
        // lie alike in their pages.
        start.Environment["GLIBC_TUNABLES"] =
            "glibc.malloc.mmap_threshold=1073741824:glibc.malloc.trim_threshold=4294967296"
            + ":glibc.cpu.x86_rep_movsb_threshold=268435456:glibc.cpu.x86_rep_stosb_threshold=268435456";
        return Process.Start(start)!;

        void Add(string name, string value)
        {
            start.ArgumentList.Add(name);
            start.ArgumentList.Add(value);
        }
    }
}
