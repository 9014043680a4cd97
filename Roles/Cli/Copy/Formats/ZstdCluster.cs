using System;
using System.Buffers;
using System.IO;
using System.IO.Compression;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Unpacks a qcow2 cluster that is compressed with zstd.</summary>
internal static class ZstdCluster
{
    /// <summary>A frame that does not state its length makes the decoder allocate the window that it names. The limit
    /// is 8 MiB, four times the largest cluster.</summary>
    private const int MaxWindowLog2 = 23;

    /// <summary>Fills a whole cluster from one frame or several. Other bytes may follow them.</summary>
    public static bool TryUnpack(ReadOnlySpan<byte> packed, Span<byte> cluster)
    {
        // TryDecompress would take the bytes after the last frame for a damaged one.
        using ZstandardDecoder decoder = new(MaxWindowLog2);
        try
        {
            while (!cluster.IsEmpty)
            {
                OperationStatus status = decoder.Decompress(packed, cluster, out int used, out int made);
                if (status is not OperationStatus.Done) { return false; }
                packed = packed[used..];
                cluster = cluster[made..];
                decoder.Reset();
            }
            return true;
        }
        catch (Exception refusal) when (refusal is IOException or InvalidDataException)
        {
            return false; // the frame asks for a larger window, or for a dictionary
        }
    }
}
