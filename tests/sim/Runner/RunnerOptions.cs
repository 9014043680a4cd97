using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Runner;

/// <summary>What the command line of the runner asks for.</summary>
internal sealed record RunnerOptions
{
    public const string Help = """
        Runs many seeds of the simulator, several at a time.

          --scenario NAME,...   some of the scenarios, or all (default: cluster)
          --seeds A..B          the seeds of each scenario (default: 1..1000000); A alone for one
          --minutes N           stop after so many minutes of real time (default: when the seeds are done)
          --jobs N              processes that simulate (default: one for each core)
          --virtual-seconds N   trouble lasts so long in every seed, e.g. 300 (default: some seconds, as the seed says)
          --bands               in half of the seeds, images have bands and clients narrow watches
          --own-shards          each OSD has one to four shards
          --full                the devices of OSDs are nearly full, and no write may be refused for that
          --sabotage KIND       with this deliberate defect; seeds that notice it are then no failures
          --seed-minutes N      a seed that takes longer in real time has failed (default: 10)
          --log FILE            reports of failed seeds are added to it (default: fastblock-sim-failures.log in the temporary directory)
          --hashes FILE         the hash of each seed's trace is added to it; the text of log lines does not count
          --trace               every event of each seed goes to a file; for few seeds

        Ends with 0 when every seed held, 1 when one failed, and 2 when the command line is wrong.

        With 300 virtual seconds or more, it also ends with 1 unless:
          - each seed of `mixed`, `cluster` and `three` completes 3,000 operations, with 3 faults on average;
          - 1,000 seeds of `mixed` reach the coverage marks that they can (10,000: the rare ones, too).
        """;

    /// <summary>Of each seed of a long run: fewer say too little.</summary>
    public const long LeastOperations = 3_000;

    /// <summary>Of a long run's seeds, on average.</summary>
    public const int LeastFaults = 3;

    /// <summary>A run of which so much is asked.</summary>
    private const int LongSeconds = 300;

    public IReadOnlyList<string> Scenarios { get; private init; } = ["cluster"];
    public ulong First { get; private init; } = 1;
    public ulong Last { get; private init; } = 1_000_000;
    public double Minutes { get; private init; } = double.PositiveInfinity;
    public int Jobs { get; private init; } = Environment.ProcessorCount;
    public int TroubleSeconds { get; private init; }
    public SabotageKind Sabotage { get; private init; }
    public double SeedMinutes { get; private init; } = 10;
    public string LogPath { get; private init; } = Path.Combine(Path.GetTempPath(), "fastblock-sim-failures.log");
    public string? HashPath { get; private init; }
    public bool IsTraced { get; private init; }
    public bool IsRoomShort { get; private init; }

    /// <summary>True if OSDs differ in their number of shards.</summary>
    public bool HasOwnShards { get; private init; }

    /// <inheritdoc cref="SimOptions.HasBands"/>
    public bool HasBands { get; private init; }

    /// <summary>Options of each seed, without its trace.</summary>
    public SimOptions OfSeed => new()
    {
        Sabotage = Sabotage,
        TroubleSeconds = TroubleSeconds,
        IsRoomShort = IsRoomShort,
        HasOwnShards = HasOwnShards,
        HasBands = HasBands,
    };

    /// <summary>Its seeds are clusters that live long.</summary>
    public bool IsLong => TroubleSeconds >= LongSeconds && Scenarios is ["mixed" or "cluster" or "three"];

    public bool IsMixed => Scenarios is ["mixed"];

    /// <summary>This process simulates what it is told on its standard input.</summary>
    public bool IsWorker { get; private init; }

    /// <summary>Null when the arguments make no sense; <paramref name="wrong"/> says why.</summary>
    public static RunnerOptions? Parse(IReadOnlyList<string> arguments, out string wrong)
    {
        var options = new RunnerOptions();
        wrong = "";
        for (int i = 0; i < arguments.Count; i++)
        {
            string name = arguments[i];
            bool isFlag = name is "--trace" or "--full" or "--own-shards" or "--bands" or "--worker";
            if (!isFlag && i + 1 == arguments.Count)
            {
                wrong = $"{name} needs a value";
                return null;
            }
            string value = isFlag ? "" : arguments[++i];
            RunnerOptions? with = options.With(name, value);
            if (with == null)
            {
                wrong = $"{name} {value}: not understood";
                return null;
            }
            options = with;
        }
        return options;
    }

    private RunnerOptions? With(string name, string value) => name switch
    {
        "--scenario" when value == "all" => this with { Scenarios = [.. FixedSeeds.Names] },
        "--scenario" when value.Split(',') is var names && Array.TrueForAll(names, FixedSeeds.IsKnown) =>
            this with { Scenarios = names },
        "--seeds" when TryRange(value, out ulong first, out ulong last) => this with { First = first, Last = last },
        "--minutes" when TryNumber(value, out double minutes) => this with { Minutes = minutes },
        "--jobs" when TryNumber(value, out double jobs) && jobs >= 1 => this with { Jobs = (int)jobs },
        "--virtual-seconds" when TryNumber(value, out double seconds) => this with { TroubleSeconds = (int)seconds },
        "--sabotage" when Enum.TryParse(value, out SabotageKind kind) => this with { Sabotage = kind },
        "--seed-minutes" when TryNumber(value, out double minutes) => this with { SeedMinutes = minutes },
        "--log" => this with { LogPath = value },
        "--hashes" => this with { HashPath = value },
        "--trace" => this with { IsTraced = true },
        "--bands" => this with { HasBands = true },
        "--own-shards" => this with { HasOwnShards = true },
        "--full" => this with { IsRoomShort = true },
        "--worker" => this with { IsWorker = true },
        _ => null,
    };

    private static bool TryNumber(string text, out double number) =>
        double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out number) && number > 0;

    private static bool TryRange(string text, out ulong first, out ulong last)
    {
        string[] ends = text.Split("..");
        last = 0;
        return ulong.TryParse(ends[0], CultureInfo.InvariantCulture, out first)
            && ulong.TryParse(ends[^1], CultureInfo.InvariantCulture, out last) && ends.Length <= 2 && first <= last;
    }
}
