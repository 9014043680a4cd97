using System;
using System.ComponentModel;
using System.Diagnostics;
using System.IO;
using System.Threading.Tasks;
using Fastblock.Roles.Csi.Calls;
using Grpc.Core;

namespace Fastblock.Roles.Csi.Node;

/// <summary>Runs the programs for file systems. They have no time limit: a device waits for its cluster.</summary>
internal static class Tool
{
    /// <summary>Length of each output that is kept.</summary>
    private const int MaxChars = 400;

    /// <summary>Runs a program to its end. A failure does not quote the arguments: mount options may be
    /// secret.</summary>
    /// <param name="worstCode">Highest exit code that means success.</param>
    /// <param name="advice">Ends the message of a failure.</param>
    /// <returns>The beginning of stdout.</returns>
    public static string Run(string program, string[] arguments, int worstCode = 0, string advice = "")
    {
        using Process process = new();
        process.StartInfo = new ProcessStartInfo(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        try { process.Start(); }
        catch (Win32Exception error) { throw Refusal.WrongState($"the driver needs {program}: {error.Message}"); }
        process.StandardInput.Close();
        Task<string> errors = Task.Factory.StartNew(() => Drain(process.StandardError), default,
            TaskCreationOptions.LongRunning, TaskScheduler.Default);
        string output = Drain(process.StandardOutput), said = $"{errors.Result} {output}".Trim();
        process.WaitForExit();
        return process.ExitCode <= worstCode ? output
            : throw Refusal.Of(StatusCode.Internal, $"{program} ended with {process.ExitCode}: {said}{advice}");
    }

    private static string Drain(StreamReader reader)
    {
        using (reader)
        {
            Span<char> text = stackalloc char[MaxChars];
            int length = reader.ReadBlock(text);
            reader.BaseStream.CopyTo(Stream.Null);
            return text[..length].Trim().ToString();
        }
    }
}
