using System;
using System.Collections.Generic;
using System.IO;
using System.Runtime.InteropServices;
using Fastblock.Native.Linux;
using Microsoft.Win32.SafeHandles;
using Xunit.Runner.InProc.SystemConsole;

namespace Fastblock.Tests.Sim.Runner;

/// <summary>Runs tests in this process, with xunit's own runner.</summary>
internal static partial class TestRun
{
    private const int StandardOutput = 1, StandardError = 2;

    /// <summary>Serves `dotnet test`, which reads the results from the standard output.</summary>
    public static unsafe int ForSdk(string[] arguments)
    {
        // A command or a child that prints into the middle of a result would make that test vanish. So xunit gets
        // the only descriptor of the pipe, and all others print to the standard error.
        int results = Libc.fcntl(StandardOutput, Libc.F_DUPFD_CLOEXEC, null);
        if (results < 0 || dup2(StandardError, StandardOutput) < 0)
        {
            throw new IOException("cannot set the standard output aside for the results");
        }
        FileStream pipe = new(new SafeFileHandle(results, ownsHandle: true), FileAccess.Write, bufferSize: 0);
        return Run(arguments, new StreamWriter(pipe) { AutoFlush = true });
    }

    /// <summary>Runs one test at a time, on a machine without the SDK: tests/soak/arm64.sh.</summary>
    /// <param name="filters">Beginnings of names of classes, such as Unit.Vhost. A minus before one excludes.</param>
    /// <returns>0 if tests ran and none failed.</returns>
    public static int WithoutSdk(string[] filters)
    {
        List<string> arguments = ["-parallelMode", "none", "-noColor"];
        foreach (string filter in filters)
        {
            arguments.Add(filter.StartsWith('-') ? "-method-" : "-method");
            arguments.Add($"Fastblock.Tests.{filter.TrimStart('-')}*");
        }
        return Run([.. arguments], Console.Out);
    }

    private static int Run(string[] arguments, TextWriter results)
    {
        using ConsoleRunner runner = new(arguments);
        int code = runner.EntryPoint(consoleWriter: results).GetAwaiter().GetResult();
        // A return from Main would wait for the threads that a failed test has left behind.
        Environment.Exit(code);
        return code;
    }

    [LibraryImport("libc")]
    private static partial int dup2(int fd, int newFd);
}
