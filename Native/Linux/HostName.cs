using System;
using System.IO;

namespace Fastblock.Native.Linux;

/// <summary>The full name of this machine. Environment.MachineName ends at the first dot, but store.a.example and
/// store.b.example are two machines.</summary>
internal static class HostName
{
    public static string Full { get; } = Read();

    private static string Read()
    {
        try
        {
            string name = File.ReadAllText("/proc/sys/kernel/hostname").Trim();
            return name.Length > 0 ? name : Environment.MachineName;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            return Environment.MachineName;
        }
    }

    /// <summary>True if a failure domain was named after this machine: by its full name, or by the part before the
    /// first dot, as in older records.</summary>
    public static bool IsNameOf(string host, string machine)
    {
        int dot = machine.IndexOf('.', StringComparison.Ordinal);
        return host == machine || (dot > 0 && host.AsSpan().SequenceEqual(machine.AsSpan(0, dot)));
    }

    /// <summary>True if either name stands for the other, in any case of letters.</summary>
    public static bool MayBeSame(string one, string other)
    {
        (one, other) = (one.ToUpperInvariant(), other.ToUpperInvariant());
        return IsNameOf(one, other) || IsNameOf(other, one);
    }
}
