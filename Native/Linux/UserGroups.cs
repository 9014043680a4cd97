using System.Globalization;
using System.Runtime.InteropServices;

namespace Fastblock.Native.Linux;

/// <summary>The groups of users that this machine knows.</summary>
internal static unsafe partial class UserGroups
{
    /// <summary>The beginning of struct group.</summary>
    [StructLayout(LayoutKind.Sequential)]
    private struct Entry
    {
        public nint Name;
        public nint Password;
        public uint Id;
    }

    /// <summary>Finds a group by its name or number. Not for two threads at once.</summary>
    /// <returns>Null if there is none.</returns>
    public static uint? IdOf(string name)
    {
        Entry* entry = getgrnam(name);
        if (entry is not null) { return entry->Id; }
        // The highest number tells chown to keep the group.
        bool isNumber = uint.TryParse(name, NumberStyles.None, CultureInfo.InvariantCulture, out uint id);
        return isNumber && id != uint.MaxValue ? id : null;
    }

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    private static partial Entry* getgrnam(string name);
}
