using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Tests.Sim.Harness;

namespace Fastblock.Tests.Sim.Checks;

/// <summary>All operations of all clients on one image, checked sector by sector while they happen.</summary>
internal sealed class ImageHistory
{
    /// <summary>An operation under way.</summary>
    internal sealed class Operation
    {
        public required int Client { get; init; }
        public required long FirstSector { get; init; }
        public required byte[] Slots { get; init; }
        public required bool IsRead { get; init; }
        public required long Write { get; init; }
        public bool IsOver { get; set; }
    }

    /// <summary>The image is being cut: everything from a sector on becomes zero, once.</summary>
    internal sealed class Cut(long firstSector)
    {
        public long FirstSector => firstSector;

        /// <summary>Of the sectors that anybody has touched.</summary>
        public SortedDictionary<long, int> Slots { get; } = [];
    }

    /// <summary>Size of the pieces that <see cref="WrittenPieces"/> counts.</summary>
    public const uint PieceBytes = 64 << 10;

    private const long PieceSectors = PieceBytes / Units.SectorBytes;

    private readonly HashSet<long> _writtenPieces = [];
    private readonly List<Cut> _cuts = [];
    private readonly SectorRuns _sectors;
    private readonly List<Operation> _underWay = [];

    public ImageHistory(ulong image, long sectors)
    {
        Image = image;
        _sectors = new SectorRuns(sectors);
    }

    /// <summary>Hears of all writes; null = nobody wants to know.</summary>
    public LossChecker? Losses { get; set; }

    public ulong Image { get; }
    public long SectorCount => _sectors.Count;

    /// <summary>Operations that have not ended.</summary>
    public int UnderWay => _underWay.Count;

    /// <summary>Number of pieces of the image to which a client has ever sent data.</summary>
    public int WrittenPieces => _writtenPieces.Count;

    public Operation BeginRead(int client, long firstSector, int sectors) =>
        Begin(client, firstSector, sectors, SectorOpKind.Read, 0);

    /// <param name="write">Unique number of this write; 0 = zeros.</param>
    public Operation BeginWrite(int client, long firstSector, int sectors, long write)
    {
        for (long i = firstSector / PieceSectors; write != 0 && i * PieceSectors < firstSector + sectors; i++)
        {
            _ = _writtenPieces.Add(i);
        }
        return Begin(client, firstSector, sectors, SectorOpKind.Write, write);
    }

    public void EndRead(Operation operation, ReadOnlySpan<byte> data)
    {
        End(operation);
        (int first, long value) = (0, 0); // sectors with one value, which are not judged yet
        for (int i = 0; i < operation.Slots.Length; i++)
        {
            long index = operation.FirstSector + i;
            ReadOnlySpan<byte> sector = data.Slice(i * Units.SectorBytes, Units.SectorBytes);
            if (!Stamp.TryRead(sector, Image, index, out long write))
            {
                throw new SimFailure(
                    $"image {Image} sector {index}: foreign or damaged bytes ({Stamp.Describe(sector)})");
            }
            bool isLearned = Losses is { } losses && losses.Learns(Image, index, write);
            if (write == value && !isLearned) { continue; }
            EndRead(operation, first, i, value);
            (first, value) = (isLearned ? i + 1 : i, write);
            if (isLearned) { _sectors.Put(index, _sectors.Take(index, 1, out _), Sector.Of(write)); }
        }
        EndRead(operation, first, operation.Slots.Length, value);
    }

    public void EndWrite(Operation operation)
    {
        End(operation);
        Losses?.OnAcknowledged(Image, operation);
        for (int i = 0; i < operation.Slots.Length;)
        {
            i += EndWrite(operation.FirstSector + i, operation.Slots.Length - i, operation.Slots[i]);
        }
    }

    /// <summary>The operation ended without a good answer and cannot take effect from now on.</summary>
    public void EndUnknown(Operation operation)
    {
        End(operation);
        for (int i = 0, run; i < operation.Slots.Length; i += run)
        {
            run = _sectors.Take(operation.FirstSector + i, operation.Slots.Length - i, out Sector sector);
            sector.EndUnknown(operation.Slots[i]);
            _sectors.Put(operation.FirstSector + i, run, in sector);
        }
    }

    public Cut BeginCut(long firstSector)
    {
        var cut = new Cut(firstSector);
        _cuts.Add(cut);
        for (long i = firstSector; i < _sectors.Count; i++)
        {
            if (_sectors.IsTouched(i)) { BeginCutOf(cut, i); }
        }
        return cut;
    }

    /// <summary>Nothing beyond the cut is left of what was there when it began.</summary>
    public void EndCut(Cut cut)
    {
        _ = _cuts.Remove(cut);
        foreach ((long index, int slot) in cut.Slots) { _ = EndWrite(index, 1, slot); }
    }

    /// <summary>A new owner has made itself known: what the clients of the past got no
    /// answer for never lands now.</summary>
    /// <param name="isPast">Whether an opening of the image came before.</param>
    public void RuleOut(Func<int, bool> isPast)
    {
        foreach (Operation operation in _underWay.ToArray())
        {
            if (!operation.IsRead && isPast(operation.Client)) { EndUnknown(operation); }
        }
    }

    /// <summary>A client is gone: nobody waits for its reads.</summary>
    public void ForgetReads(int client)
    {
        foreach (Operation operation in _underWay.ToArray())
        {
            if (operation.IsRead && operation.Client == client) { EndUnknown(operation); }
        }
    }

    /// <summary>The sectors that any operation has touched, in order.</summary>
    public IEnumerable<long> Touched
    {
        get
        {
            for (int i = 0; i < _sectors.Count; i++)
            {
                if (_sectors.IsTouched(i)) { yield return i; }
            }
        }
    }

    private Operation Begin(int client, long firstSector, int sectors, SectorOpKind kind, long write)
    {
        byte[] slots = new byte[sectors];
        for (int i = 0; i < sectors && _cuts.Count > 0; i++) { Touch(firstSector + i); }
        for (int i = 0, run; i < sectors; i += run)
        {
            run = _sectors.Take(firstSector + i, sectors - i, out Sector sector);
            slots.AsSpan(i, run).Fill((byte)sector.Begin(kind, write));
            _sectors.Put(firstSector + i, run, in sector);
        }
        var operation = new Operation
        {
            Client = client,
            FirstSector = firstSector,
            Slots = slots,
            IsRead = kind == SectorOpKind.Read,
            Write = write,
        };
        _underWay.Add(operation);
        if (kind != SectorOpKind.Read) { Losses?.OnBegun(Image, operation); }
        return operation;
    }

    private void Touch(long index)
    {
        if (_sectors.IsTouched(index)) { return; }
        foreach (Cut cut in _cuts)
        {
            if (cut.FirstSector <= index) { BeginCutOf(cut, index); }
        }
    }

    private void BeginCutOf(Cut cut, long index)
    {
        _ = _sectors.Take(index, 1, out Sector sector);
        cut.Slots.Add(index, sector.Begin(SectorOpKind.Write, 0));
        _sectors.Put(index, 1, in sector);
    }

    /// <summary>Judges a part of a read in which all sectors have one value.</summary>
    private void EndRead(Operation operation, int first, int end, long write)
    {
        for (int i = first, run; i < end; i += run)
        {
            long index = operation.FirstSector + i;
            run = _sectors.Take(index, end - i, out Sector sector);
            if (!sector.EndRead(operation.Slots[i], write))
            {
                throw new SimFailure(
                    $"image {Image} sector {index}: client {operation.Client} read write {write}, possible were "
                        + $"{string.Join(", ", sector.PossibleValues)} (or a write under way)");
            }
            _sectors.Put(index, run, in sector);
        }
    }

    /// <returns>Number of sectors on which the write has ended: one run.</returns>
    private int EndWrite(long first, int most, int slot)
    {
        int run = _sectors.Take(first, most, out Sector sector);
        if (!sector.EndWrite(slot))
        {
            throw new SimFailure($"image {Image} sector {first}: no order of the operations is left");
        }
        _sectors.Put(first, run, in sector);
        return run;
    }

    private void End(Operation operation)
    {
        Invariant.Require(!operation.IsOver);
        operation.IsOver = true;
        _ = _underWay.Remove(operation);
    }
}
