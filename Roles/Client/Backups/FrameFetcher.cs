using System;
using System.Buffers;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Backups.Format;

namespace Fastblock.Roles.Client.Backups;

/// <summary>Downloads and checks frames. Neighbours in a pack share a request.</summary>
internal sealed class FrameFetcher(Repository repo, SeriesFolder folder, WorkMeter meter)
{
    /// <summary>Most bytes of one request, both stored and plain.</summary>
    private const int SpanBytes = (int)(4 * Units.MiB);

    /// <summary>Most unwanted bytes between two frames of one request.</summary>
    private const int GapBytes = (int)(64 * Units.KiB);

    private const int AtOnce = 4;

    public long DownloadedBytes { get; private set; }

    /// <param name="frames">Of this layer, ascending.</param>
    /// <param name="take">Gets the frames of each request, in order. Their data is valid until it has ended.</param>
    public ReactorTask FetchAsync(LayerRef layer, IEnumerable<LayerFrame> frames,
        Func<List<FetchedFrame>, ReactorTask> take) =>
        Pipeline.RunAsync(SpansOf(frames), AtOnce, span => FetchSpanAsync(layer, span), async fetched =>
        {
            await take(fetched.Frames);
            ArrayPool<byte>.Shared.Return(fetched.Buffer);
        });

    private static long EndOf(LayerFrame frame) => frame.Blob.Offset + frame.Blob.Length;

    private static IEnumerable<List<LayerFrame>> SpansOf(IEnumerable<LayerFrame> frames)
    {
        (List<LayerFrame> span, int plainBytes) = ([], 0);
        foreach (LayerFrame frame in frames)
        {
            if (span is [.., LayerFrame last] && (frame.Blob.Pack != last.Blob.Pack
                || frame.Blob.Offset - EndOf(last) is < 0 or > GapBytes
                || Math.Max(plainBytes + frame.PlainBytes, EndOf(frame) - span[0].Blob.Offset) > SpanBytes))
            {
                yield return span;
                (span, plainBytes) = ([], 0);
            }
            span.Add(frame);
            plainBytes += frame.PlainBytes;
        }
        if (span.Count > 0) { yield return span; }
    }

    private async ReactorTask<(List<FetchedFrame> Frames, byte[] Buffer)> FetchSpanAsync(LayerRef layer,
        List<LayerFrame> span)
    {
        (string path, long start) = (Repository.PathOf(folder, layer, span[0].Blob), span[0].Blob.Offset);
        foreach (LayerFrame frame in span) { await meter.PayAsync(frame.PlainBytes); }
        byte[] stored;
        try { stored = await repo.GetAsync(path, start, (int)(EndOf(span[^1]) - start)); }
        catch (DamageException damage) { return (span.ConvertAll(one => new FetchedFrame(one, default, damage)), []); }
        DownloadedBytes += stored.Length;
        byte[] buffer = ArrayPool<byte>.Shared.Rent(span.Sum(frame => frame.PlainBytes));
        return (await repo.ComputeAsync(() => Open(layer, span, stored, buffer)), buffer);
    }

    private List<FetchedFrame> Open(LayerRef layer, List<LayerFrame> span, byte[] stored, Memory<byte> free)
    {
        string path = Repository.PathOf(folder, layer, span[0].Blob);
        FileCipher cipher = repo.CipherOf(folder, layer, span[0].Blob);
        List<FetchedFrame> frames = [];
        foreach (LayerFrame frame in span)
        {
            (int at, int length) = ((int)(frame.Blob.Offset - span[0].Blob.Offset), (int)frame.Blob.Length);
            Memory<byte> plain = free[..frame.PlainBytes];
            free = free[frame.PlainBytes..];
            string? fault = at + length > stored.Length ? "truncated"
                : cipher.Open(frame.Blob.Offset, stored.AsSpan(at, length), plain.Span) != plain.Length
                    || !Blobs.Matches(frame.Blob, plain.Span) ? $"corrupt at byte {frame.Blob.Offset}" : null;
            frames.Add(fault is null ? new(frame, plain, null) : new(frame, default, new DamageException(path, fault)));
        }
        return frames;
    }
}
