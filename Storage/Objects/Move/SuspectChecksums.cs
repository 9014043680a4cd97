using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Device;
using Fastblock.Storage.Objects.Places;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.Move;

/// <summary>Replaces all entries of a damaged checksum page. Any of them may be stale, and would then vouch for an
/// older copy of the block, or for the zeros that stand in for a lost one. The new entries only tell a salvage whether
/// the blocks matched.</summary>
internal sealed class SuspectChecksums : IDisposable
{
    /// <summary>Pause before the first repetition of failed reads. Each further one is four times as long, up to the
    /// last: 850 ms for the whole object.</summary>
    private const long FirstPauseNanos = 10 * Units.NanosPerMilli;

    private const long LastPauseNanos = 640 * Units.NanosPerMilli;

    private readonly ObjectStore _store;
    private readonly IoGroup _io;
    private readonly AlignedMemory _data;
    private readonly uint[] _pages;

    /// <param name="number">The onode of a busy object.</param>
    /// <param name="places">Its place page; empty if it has none, or has lost it.</param>
    public unsafe SuspectChecksums(ObjectStore store, uint number, ReadOnlySpan<uint> places)
    {
        (_store, _io) = (store, new IoGroup(store.Device));
        _data = new AlignedMemory(store.Options.BlocksPerAu * Units.BlockBytes);
        _pages = new uint[store.Onodes.Blocks];
        Onode* onode = store.Onodes[number];
        for (int block = 0; block < _pages.Length; block++)
        {
            bool isScattered = OnodeTable.Units(onode)[block / store.Options.BlocksPerAu] == Onode.Scattered;
            _pages[block] = isScattered && !places.IsEmpty ? places[block] : store.Locator.PageInUnit(onode, block);
        }
    }

    /// <summary>Reads the blocks, a slot at a time, and replaces their entries.</summary>
    public async ReactorTask SiftAsync(ObjectFold fold)
    {
        long pause = FirstPauseNanos;
        for (int first = 0; first < _pages.Length && !_store.IsDisposed;)
        {
            PrepareReads(fold, first);
            if (await _io.RunAsync() is not Errno.None && pause <= LastPauseNanos)
            {
                await _store.Reactor.Delay(pause);
                pause *= 4;
            }
            else if (!_store.IsDisposed)
            {
                Sift(fold, first);
                first += _store.Options.BlocksPerAu;
            }
        }
    }

    public void Dispose()
    {
        _io.Dispose();
        _data.Dispose();
    }

    /// <summary>Each block has its own request, so that an unreadable one costs no other its entry.</summary>
    private unsafe void PrepareReads(ObjectFold fold, int first)
    {
        _io.Begin();
        for (int i = 0; i < _store.Options.BlocksPerAu; i++)
        {
            if (CrcPageFormat.IsUnknown(fold.Crcs[first + i])) { continue; }
            if (_pages[first + i] == BlobGeometry.None)
            {
                fold.Crcs[first + i] = CrcPageFormat.Unconfirmed;
                continue;
            }
            MoveIo request = _io.Add(IoKind.Read, _store.Blobs.Geometry.AddressOfPage(_pages[first + i]));
            request.First = i;
            bool added = request.TryAddSegment(_data.Pointer + (i * Units.BlockBytes), Units.BlockBytes);
            Invariant.Require(added);
        }
    }

    private void Sift(ObjectFold fold, int first)
    {
        for (int i = 0; i < _io.Count; i++)
        {
            ref uint crc = ref fold.Crcs[first + _io[i].First];
            ReadOnlySpan<byte> block = _data.Span(_io[i].First * Units.BlockBytes, Units.BlockBytes);
            bool matches = _io[i].Status is Errno.None && BlockSum.Matches(block, crc);
            if (matches && Sabotage.Is(SabotageKind.DamagedPageTrusted)) { continue; }
            bool isMarked = matches && _store.ChecksumSource?.MayMarkUnproven != false;
            crc = isMarked ? CrcPageFormat.Unproven : CrcPageFormat.Unconfirmed;
        }
    }
}
