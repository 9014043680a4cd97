using System;
using System.Globalization;
using System.IO;

namespace Fastblock.Roles.Vhost.Session;

/// <summary>Describes the process at the other end of a disk's socket to an operator.</summary>
internal static class GuestProcess
{
    /// <summary>Describes the process from /proc. Too slow for a busy loop.</summary>
    /// <returns>Text such as "guest 'vm1' (qemu-system-x86_64, pid 4711)", without any unknown part.</returns>
    public static string Describe(int pid)
    {
        if (pid <= 0) { return "a guest"; }
        string number = string.Create(CultureInfo.InvariantCulture, $"pid {pid}");
        try
        {
            string[] arguments = File.ReadAllText($"/proc/{pid}/cmdline").Split('\0');
            string program = Path.GetFileName(arguments[0]);
            string who = GuestIn(arguments) is { Length: > 0 } guest ? $"guest '{guest}'" : "a guest";
            return program.Length > 0 ? $"{who} ({program}, {number})" : $"{who} ({number})";
        }
        catch (Exception gone) when (gone is IOException or UnauthorizedAccessException)
        {
            return $"a guest ({number})";
        }
    }

    /// <summary>Finds the guest's name in the arguments of QEMU: "-name vm1" or "-name
    /// guest=vm1,debug-threads=on".</summary>
    private static string? GuestIn(string[] arguments)
    {
        int at = Array.FindIndex(arguments, one => one is "-name" or "--name") + 1;
        if (at == 0 || at == arguments.Length) { return null; }
        foreach (string part in arguments[at].Split(','))
        {
            if (part.StartsWith("guest=", StringComparison.Ordinal)) { return part["guest=".Length..]; }
        }
        string first = arguments[at].Split(',')[0];
        return first.Contains('=', StringComparison.Ordinal) ? null : first;
    }
}
