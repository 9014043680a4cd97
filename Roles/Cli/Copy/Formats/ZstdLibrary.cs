using System;
using Fastblock.Native.Linux;
using Fastblock.Roles.Cli.Copy.Files;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Unpacks clusters with the host's libzstd. Its errors are numbers above any length.</summary>
internal sealed unsafe class ZstdLibrary
{
    private readonly delegate* unmanaged<byte*, nuint, nuint> _frameBytes;
    private readonly delegate* unmanaged<byte*, nuint, byte*, nuint, nuint> _unpack;

    public ZstdLibrary(InputFile file)
    {
        SharedLibrary? library = SharedLibrary.TryOpen("libzstd.so.1", out _);
        if (library is not null)
        {
            _frameBytes = (delegate* unmanaged<byte*, nuint, nuint>)library.Find("ZSTD_findFrameCompressedSize");
            _unpack = (delegate* unmanaged<byte*, nuint, byte*, nuint, nuint>)library.Find("ZSTD_decompress");
        }
        if (library is not { Missing: null })
        {
            throw file.Refusal("needs libzstd.so.1: install the package libzstd1 (RPM: libzstd)");
        }
    }

    /// <summary>Fills a whole cluster from one frame or several. Other bytes may follow them.</summary>
    public bool TryUnpack(ReadOnlySpan<byte> packed, Span<byte> cluster)
    {
        while (!cluster.IsEmpty && !packed.IsEmpty)
        {
            fixed (byte* from = packed, to = cluster)
            {
                nuint used = _frameBytes(from, (nuint)packed.Length);
                if (used == 0 || used > (nuint)packed.Length) { return false; }
                nuint made = _unpack(to, (nuint)cluster.Length, from, used);
                if (made > (nuint)cluster.Length) { return false; }
                packed = packed[(int)used..];
                cluster = cluster[(int)made..];
            }
        }
        return cluster.IsEmpty;
    }
}
