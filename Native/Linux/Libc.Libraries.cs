using System.Runtime.InteropServices;

namespace Fastblock.Native.Linux;

/// <summary>Shared libraries.</summary>
internal static unsafe partial class Libc
{
    public const int RTLD_LAZY = 1;
    public const int RTLD_GLOBAL = 0x100;

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    public static partial void* dlopen(string name, int flags);

    [LibraryImport("libc", StringMarshalling = StringMarshalling.Utf8)]
    public static partial void* dlsym(void* library, string name);

    /// <summary>Text of the last failure of this thread; null = none.</summary>
    [LibraryImport("libc")]
    public static partial byte* dlerror();

    /// <summary>Formats the message of a library's callback.</summary>
    [LibraryImport("libc")]
    public static partial int vsnprintf(byte* text, nuint bytes, byte* format, void* arguments);
}
