using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Threading;
using System.Threading.Tasks;
using Xunit;

namespace Fastblock.Tests.E2e.Kit;

/// <summary>Runs other people's programs, and ours, with a time limit.</summary>
internal static class Shell
{
    /// <summary>At least ten times what anything here takes on a quiet machine: only what will
    /// never happen is given up.</summary>
    private static readonly TimeSpan TimeMax = TimeSpan.FromMinutes(5);

    /// <summary>Adds the folders that only root's PATH has: tests run mkfs and the like on files.</summary>
    static Shell() =>
        Environment.SetEnvironmentVariable("PATH", Environment.GetEnvironmentVariable("PATH") + ":/usr/sbin:/sbin");

    public static CommandResult Fastblock(params string[] arguments) => Run(Binary.Path, arguments);

    /// <summary>Tries something for which a user, or a container, may lack the right; the test is
    /// skipped where it is refused.</summary>
    /// <exception cref="Xunit.Sdk.SkipException">It was refused.</exception>
    public static void RunOrSkip(string program, params string[] arguments)
    {
        CommandResult result = Run(program, arguments);
        Assert.SkipWhen(result.Code != 0, $"{result.Line}: {result.Error.Trim()}");
    }

    /// <summary>Skips the test where nothing may be mounted: tried in a mount namespace that ends at once.</summary>
    public static void RequireMounts() =>
        RunOrSkip("unshare", "--mount", "mount", "-t", "tmpfs", "none", Path.GetTempPath());

    public static CommandResult Run(string program, params string[] arguments) => Run(TimeMax, program, arguments);

    public static CommandResult Run(TimeSpan limit, string program, params string[] arguments)
    {
        using Process process = Start(program, arguments);
        return Finish(process, program, arguments, limit);
    }

    /// <summary>Starts without waiting; outputs are read by <see cref="Finish"/>.</summary>
    public static Process Start(string program, params IReadOnlyList<string> arguments) =>
        Process.Start(new ProcessStartInfo(program, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            RedirectStandardInput = true,
        }) ?? throw new InvalidOperationException(program);

    public static CommandResult Finish(Process process, string program, IReadOnlyList<string> arguments,
        TimeSpan? limit = null)
    {
        string line = $"{Path.GetFileName(program)} {string.Join(' ', arguments)}";
        process.StandardInput.Close();
        // The process leaves these pipes to their finalizers.
        using StreamReader outputPipe = process.StandardOutput, errorPipe = process.StandardError;
        Task<string> output = outputPipe.ReadToEndAsync(), error = errorPipe.ReadToEndAsync();
        if (!process.WaitForExit(limit ?? TimeMax))
        {
            process.Kill(entireProcessTree: true);
            Assert.Fail($"{line}: still running after {limit ?? TimeMax}\n{output.Result}{error.Result}");
        }
        return new CommandResult(line, process.ExitCode, output.Result, error.Result);
    }

    /// <summary>Waits until something holds; never for a fixed time.</summary>
    /// <param name="state">Describes what is there instead, for the failure.</param>
    public static void Until(string what, Func<bool> reached, Func<string>? state = null)
    {
        Stopwatch watch = Stopwatch.StartNew();
        while (!reached())
        {
            if (watch.Elapsed >= TimeMax) { Assert.Fail($"waited {TimeMax} for {what}\n{state?.Invoke()}"); }
            // Most looks start a process, and a long wait must not take a core from the servers.
            Thread.Sleep((int)Math.Clamp(watch.ElapsedMilliseconds / 10, 20, 150));
        }
    }

    /// <summary>Begins blocking work on a thread of its own. The pool may have none free for seconds.</summary>
    public static Task<T> Begin<T>(Func<T> work) =>
        Task.Factory.StartNew(work, default, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    public static bool Has(string program)
    {
        foreach (string folder in (Environment.GetEnvironmentVariable("PATH") ?? "").Split(':'))
        {
            if (File.Exists(Path.Combine(folder, program))) { return true; }
        }
        return false;
    }
}
