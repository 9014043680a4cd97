using System;
using System.Diagnostics;
using System.IO;
using System.Threading;
using System.Threading.Tasks;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>The executable of this process, for commands that run others.</summary>
internal static class OwnExecutable
{
    /// <summary>The link /proc/self/exe would name the child when the child opens it.</summary>
    public static string Path => Environment.ProcessPath
        ?? throw new OperatorException(ExitCode.Failed, "the path of this executable is not known (is /proc mounted?)");

    /// <summary>True if the file has been replaced or deleted since this process started, as by an upgrade of the
    /// package.</summary>
    public static bool IsReplaced
    {
        get
        {
            try
            {
                string path = new FileInfo("/proc/self/exe").LinkTarget ?? "";
                return path.EndsWith(" (deleted)", StringComparison.Ordinal);
            }
            catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
            {
                return false;
            }
        }
    }

    /// <summary>Runs a command with its outputs captured.</summary>
    public static (int Code, string Output, string Error) Run(params string[] arguments) =>
        Run(Timeout.InfiniteTimeSpan, arguments);

    /// <summary>The same, but a command that takes longer than <paramref name="limit"/> is killed, and has the code of
    /// a time-out.</summary>
    public static (int Code, string Output, string Error) Run(TimeSpan limit, string[] arguments)
    {
        // Process.RunAndCaptureText would lose the messages of a command that is killed.
        using Process process = Process.Start(new ProcessStartInfo(Path, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        Task<string> error = process.StandardError.ReadToEndAsync(), output = process.StandardOutput.ReadToEndAsync();
        ProcessExitStatus status = process.SafeHandle.WaitForExitOrKillOnTimeout(limit);
        return (status.Canceled ? (int)ExitCode.Timeout : status.ExitCode, output.Result, error.Result);
    }
}
