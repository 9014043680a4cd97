using System;
using System.Runtime.InteropServices;
using System.Text;
using Fastblock.Native.Linux;

namespace Fastblock.Native.Spdk;

/// <summary>Writes SPDK's errors to standard error as whole lines. Some of its messages lack their newline, and would
/// run into the next line of the log.</summary>
internal static unsafe class SpdkLog
{
    private const int Error = 0, MaxBytes = 1024;

    /// <summary>Fails without privileges. It listens for new disks, which this process never takes.</summary>
    private const string Harmless = "spdk_pci_event_listen";

    /// <summary>The argument of spdk_log_open.</summary>
    public static void* Callback => (delegate* unmanaged<int, byte*, int, byte*, byte*, void*, void>)&OnMessage;

    /// <summary>Takes each line, on any thread.</summary>
    public static Action<string> Output { get; set; } =
        line => _ = StandardStreams.Write(StandardStreams.Error, Encoding.UTF8.GetBytes(line), waits: false);

    /// <param name="arguments">A va_list, which x86-64 and arm64 both pass by its address.</param>
    [UnmanagedCallersOnly]
    private static void OnMessage(int level, byte* file, int line, byte* function, byte* format, void* arguments)
    {
        if (level != Error) { return; }
        string? place = Marshal.PtrToStringUTF8((nint)function);
        byte* bytes = stackalloc byte[MaxBytes];
        if (place == Harmless || Libc.vsnprintf(bytes, MaxBytes, format, arguments) < 0) { return; }
        string text = Marshal.PtrToStringUTF8((nint)bytes)!.TrimEnd();
        Output($"SPDK *ERROR*: {(place is null ? "" : $"{place}: ")}{text}\n");
    }
}
