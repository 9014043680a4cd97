using System;
using System.ComponentModel;
using System.Diagnostics;
using System.IO;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Nvmf.Local.Kernel;

/// <summary>Makes a call in which the kernel waits for the map service, in a child process. A killed service with a
/// thread in such a call could not end, and would keep its port from its successor.</summary>
internal static class KernelCall
{
    public const string Connect = "connect", Delete = "delete", Use = "use";
    public const string Fabrics = "/dev/nvme-fabrics";

    /// <summary>First argument of the child.</summary>
    private const string Mark = "--kernel-call";

    /// <summary>Runs a call in a child, and returns its result.</summary>
    /// <param name="doing">Begins the text of a failure.</param>
    public static string Run(string doing, TimeSpan limit, params string[] call)
    {
        // This path also leads to an executable that an upgrade has replaced.
        string said = RunProgram("/proc/self/exe", [Mark, .. call], limit)
            ?? throw new OperatorException(ExitCode.Timeout, $"{doing}: no answer within {limit.TotalSeconds} s");
        return said.StartsWith('+') ? said[1..].Trim()
            : throw new OperatorException(ExitCode.Failed, $"{doing}: {said}");
    }

    /// <returns>The short output of a program, or the reason why it did not start; null if it is late.</returns>
    public static string? RunProgram(string path, string[] arguments, TimeSpan limit)
    {
        try
        {
            // Process.Run would wait for the killed child, which may stay in the kernel.
            using Process child =
                Process.Start(new ProcessStartInfo(path, arguments) { RedirectStandardOutput = true })!;
            using StreamReader output = child.StandardOutput;
            if (child.WaitForExit(limit)) { return output.ReadToEnd(); }
            child.Kill();
            return null;
        }
        catch (Win32Exception failure) { return failure.Message; }
    }

    /// <summary>Acts as the child, if the arguments ask for it. Prints a plus and the result, or an error.</summary>
    public static bool TryServe(string[] args)
    {
        if (args is not [Mark, .. { } call]) { return false; }
        try
        {
            Console.Out.Write(call switch
            {
                [Connect, string options] => "+" + Write(Fabrics, options, hasAnswer: true),
                [Delete, string controller, string nqn] => "+" + DeleteHere(controller, nqn),
                [Use, string disk] => "+" + new DeviceUsers(disk).Describe(),
                _ => "unknown call",
            });
        }
        catch (Exception failure) when (failure is OperatorException or IOException)
        {
            Console.Out.Write(failure.Message);
        }
        return true;
    }

    /// <summary>Deletes a controller from this process, unless its number has gone to another one.</summary>
    public static string DeleteHere(string controller, string nqn)
    {
        NvmeSysfs sysfs = new();
        try
        {
            return IsThere() ? Write(sysfs.PathOf(controller, "delete_controller"), "1", hasAnswer: false) : "";
        }
        catch (OperatorException gone) when (gone.Code is ExitCode.NotFound || !IsThere()) { return ""; }

        bool IsThere() => sysfs.SubsystemOf(controller) == nqn;
    }

    private static unsafe string Write(string path, string text, bool hasAnswer)
    {
        int fd = Libc.open(path, (hasAnswer ? Libc.O_RDWR : Libc.O_WRONLY) | Libc.O_CLOEXEC, 0);
        if (fd < 0) { throw OperatorException.FromErrno(Libc.LastErrno, path); }
        byte[] bytes = Encoding.ASCII.GetBytes(text);
        // SAFETY: both calls stay within the array, and have ended when they return.
        fixed (byte* start = bytes)
        {
            nint read = Libc.write(fd, start, (nuint)bytes.Length) < 0 ? -1
                : hasAnswer ? Libc.read(fd, start, (nuint)bytes.Length) : 0;
            Errno error = Libc.LastErrno;
            _ = Libc.close(fd);
            return read < 0 ? throw OperatorException.FromErrno(error, path)
                : Encoding.ASCII.GetString(start, (int)read);
        }
    }
}
