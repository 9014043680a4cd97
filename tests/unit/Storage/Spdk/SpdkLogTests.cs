using System;
using System.Collections.Generic;
using System.IO;
using System.Runtime.InteropServices;
using Fastblock.Native.Spdk;
using Fastblock.Tests.E2e.Kit;
using Fastblock.Tests.Integration;
using Xunit;

namespace Fastblock.Tests.Unit.Storage.Spdk;

/// <summary>Only C can make a va_list, so a small library stands in for SPDK.</summary>
public sealed class SpdkLogTests
{
    private const string Source = """
        #include <stdarg.h>
        static void (*sink)(int, const char *, int, const char *, const char *, va_list);
        static void say(int level, const char *function, const char *format, ...) {
            va_list arguments;
            va_start(arguments, format);
            sink(level, "file.c", 1, function, format, arguments);
            va_end(arguments);
        }
        void run(void *callback) {
            sink = callback;
            say(0, "attach", "%s has %d queues\n", "disk", 3);
            say(0, 0, "no newline");
            say(2, "attach", "a notice\n");
            say(0, "spdk_pci_event_listen", "too small");
            say(0, "long", "%2000d", 1);
        }
        """;

    [Needs("gcc")]
    public unsafe void Each_error_is_one_whole_line()
    {
        using TempDirectory folder = new();
        File.WriteAllText(folder.File("log.c"), Source);
        _ = Shell.Run("gcc", "-shared", "-fPIC", "-o", folder.File("log.so"), folder.File("log.c")).Ok();
        nint run = NativeLibrary.GetExport(NativeLibrary.Load(folder.File("log.so")), "run");
        List<string> lines = [];
        Action<string> before = SpdkLog.Output;
        SpdkLog.Output = lines.Add;
        ((delegate* unmanaged<void*, void>)run)(SpdkLog.Callback);
        SpdkLog.Output = before;
        Assert.Equal(
            ["SPDK *ERROR*: attach: disk has 3 queues\n", "SPDK *ERROR*: no newline\n", "SPDK *ERROR*: long: \n"],
            lines);
    }
}
