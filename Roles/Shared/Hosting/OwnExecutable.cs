using System;
using System.Diagnostics;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>The executable of this process, for commands that run others.</summary>
internal static class OwnExecutable
{
    /// <summary>The link /proc/self/exe would name the child when the child opens it.</summary>
    public static string Path => Environment.ProcessPath
        ?? throw new OperatorException(ExitCode.Failed, "the path of this executable is not known (is /proc mounted?)");

    /// <summary>Runs a command with its outputs captured.</summary>
    public static (int Code, string Output, string Error) Run(params string[] arguments)
    {
        using Process process = Process.Start(new ProcessStartInfo(Path, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        System.Threading.Tasks.Task<string> error = process.StandardError.ReadToEndAsync();
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        return (process.ExitCode, output, error.Result);
    }
}
