using System;
using System.Globalization;

namespace Fastblock.Native.Linux;

/// <summary>Decides whether a file that was found in the working folder may be obeyed. Another user may have put it
/// there, and a configuration can name a program.</summary>
internal static class FileOwner
{
    /// <summary>True if the name, or the file that it leads to, belongs to a user who is not trusted.</summary>
    public static bool IsForeign(string path) =>
        (Libc.lstat(path, out FileStatus name) == 0 && !IsTrusted(name.Owner))
        || (Libc.stat(path, out FileStatus file) == 0 && !IsTrusted(file.Owner));

    /// <summary>True for the user of this process, for root, and for the caller of sudo.</summary>
    public static bool IsTrusted(uint owner) =>
        IsTrusted(owner, Libc.geteuid(), Environment.GetEnvironmentVariable("SUDO_UID"));

    internal static bool IsTrusted(uint owner, uint user, string? sudoCaller) =>
        owner == 0 || owner == user || sudoCaller == owner.ToString(CultureInfo.InvariantCulture);
}
