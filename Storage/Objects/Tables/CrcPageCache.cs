using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects.Tables;

/// <summary>Recently used checksum pages and place pages, found by page number, under a byte limit, outside the managed
/// heap. Second-chance (clock) replacement. Callers copy out what they need at once, so nothing is ever
/// pinned.</summary>
internal sealed unsafe class CrcPageCache : IDisposable
{
    private struct Frame
    {
        public uint Page;
        public bool Used;
        public bool Recent;
    }

    private readonly byte* _memory;
    private readonly Frame[] _frames;
    private readonly UnmanagedMap<U32Key, int> _byPage;
    private readonly Stack<int> _unused = new(256); // frames of forgotten pages: they have their memory already
    private int _hand;

    /// <param name="limitBytes">Memory limit. At least the two pages of one object are kept.</param>
    public CrcPageCache(long limitBytes)
    {
        int frames = (int)Math.Clamp(limitBytes / CrcPageFormat.Bytes, 2, int.MaxValue / 2);
        try
        {
            _memory = (byte*)NativeMemory.AlignedAlloc((nuint)frames * CrcPageFormat.Bytes, CrcPageFormat.Bytes);
        }
        catch (OutOfMemoryException)
        {
            throw new InsufficientMemoryException(
                $"the kernel refuses {limitBytes / Units.MiB} MiB of memory: lower osd.checksum_cache_mib");
        }
        _frames = new Frame[frames];
        _byPage = new UnmanagedMap<U32Key, int>(frames);
        LargeMemory.Advise(_memory, (long)frames * CrcPageFormat.Bytes);
    }

    public long MemoryBytes => (long)_frames.Length * CrcPageFormat.Bytes;
    public long Hits { get; private set; }
    public long Misses { get; private set; }

    /// <returns>The page's checksums, valid until the next call; null = not cached.</returns>
    public uint* TryGet(uint page)
    {
        if (!_byPage.TryGet(new U32Key(page), out int frame))
        {
            Misses++;
            return null;
        }
        Hits++;
        _frames[frame].Recent = true;
        return (uint*)At(frame);
    }

    /// <summary>Stores a copy of the page, in place of an older one.</summary>
    public void Put(uint page, byte* contents)
    {
        if (!_byPage.TryGet(new U32Key(page), out int frame))
        {
            frame = Evict();
            _frames[frame] = new Frame { Page = page, Used = true };
            _byPage.Set(new U32Key(page), frame);
        }
        NativeMemory.Copy(contents, At(frame), CrcPageFormat.Bytes);
    }

    /// <summary>Drops a page whose place is about to be reused.</summary>
    public void Forget(uint page)
    {
        if (!_byPage.TryGet(new U32Key(page), out int frame)) { return; }
        _ = _byPage.Remove(new U32Key(page));
        _frames[frame] = default;
        _unused.Push(frame);
    }

    public void Dispose()
    {
        NativeMemory.AlignedFree(_memory);
        _byPage.Dispose();
    }

    private byte* At(int frame) => _memory + ((nint)frame * CrcPageFormat.Bytes);

    private int Evict()
    {
        if (_unused.TryPop(out int unused)) { return unused; }
        while (true)
        {
            int frame = _hand;
            _hand = _hand + 1 == _frames.Length ? 0 : _hand + 1;
            if (!_frames[frame].Used) { return frame; }
            if (!_frames[frame].Recent)
            {
                _ = _byPage.Remove(new U32Key(_frames[frame].Page));
                return frame;
            }
            _frames[frame].Recent = false;
        }
    }
}
