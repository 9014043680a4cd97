using Fastblock.Storage.Blobs;
using Fastblock.Storage.Log;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects.Places;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects;

// Writes go directly to fresh pages and stay there. When their object moves home, these pages become its home. The log
// has only the record. See docs/design/object-store.md.
internal sealed unsafe partial class ObjectStore : IDirectPayloads
{
    private readonly GoneEntries _gone;
    private readonly UnitPrewriter _prewriter;

    ILogListener IDirectPayloads.Durability => _durable;

    bool IDirectPayloads.AreTooManyHeld => !_blobs.IsIncomplete && Budget.AreTooManyHeld;

    /// <summary>Finds a place for a write, which must have its reservation. An append uses up the place, or
    /// <see cref="ReturnDirect"/> gives it back.</summary>
    /// <returns>False: no consecutive pages, or no room to spare; the payload goes into the log.</returns>
    public bool TryAllocateDirect(int firstBlock, int blocks, out LogLocation at)
    {
        at = default;
        if (_blobs.IsIncomplete || !Budget.MayHold(blocks)) { return false; }
        int lead = _blobs.Geometry.PlaceInAu((uint)firstBlock);
        bool needsUnits = blocks > _options.BlocksPerAu || (blocks == _options.BlocksPerAu && lead == 0);
        uint freeAus = _blobs.FreeAus;
        uint first = needsUnits ? TryAllocateInUnits(lead, blocks) : TryAllocatePages(blocks);
        if (first == BlobGeometry.None) { return false; }
        if (!needsUnits && _blobs.FreeAus < freeAus) { _prewriter.OnUnitTaken(_records.LogWrites); }
        Held.AddEntry(new PageRun(first, blocks));
        at = new LogLocation(_blobs.Geometry.AddressOfPage(first));
        return true;
    }

    /// <summary>Gives back a place to which nothing was written.</summary>
    public void ReturnDirect(LogLocation at, int blocks)
    {
        Held.Forget(PagesOf(at, blocks));
        _blobs.Return(PagesOf(at, blocks));
    }

    /// <summary>True if no object and no other entry has the pages that a write went to. Checked after damage. An
    /// object that owns them rightly has the write already.</summary>
    public bool IsOwnPlace(LogLocation at, int blocks)
    {
        PageRun run = PagesOf(at, blocks);
        for (uint page = run.First; page < run.End; page++)
        {
            if (Held.CountEntries(page) != 1) { return false; }
        }
        return !Held.IsAnyOwned(run);
    }

    void IDirectPayloads.OnEntryFound(LogLocation at, int blocks)
    {
        PageRun run = PagesOf(at, blocks);
        for (uint page = run.First; page < run.End; page++)
        {
            if (Held.CountEntries(page) > 0)
            {
                Held.AddFurtherEntry(page);
                continue;
            }
            Held.AddEntry(new PageRun(page, 1));
            if (!_blobs.TryMarkPage(page)) { Held.SetOwned(new PageRun(page, 1)); }
        }
    }

    void IDirectPayloads.OnPayloadCopied(LogLocation at, int blocks) => Held.RemoveEntry(PagesOf(at, blocks));

    void IDirectPayloads.OnEntryGone(LogLocation at, int blocks, ulong sequence)
    {
        // Applies even if something else still refers to the pages: they are not freed before this batch in any case.
        Writer.DependOn(sequence);
        _gone.Add(PagesOf(at, blocks), sequence);
    }

    /// <summary>Called when all pages in use are marked.</summary>
    internal void OnRebuilt()
    {
        _blobs.IsIncomplete = false;
        _gone.Resume();
        _blobs.Advance(_durable.Durable);
    }

    /// <summary>Finds consecutive pages in one unit.</summary>
    /// <param name="mayTakeUnit">False if a free unit is too dear when no vacancy fits.</param>
    /// <returns>The first page, or <see cref="BlobGeometry.None"/>.</returns>
    internal uint TryAllocatePages(int count, bool mayTakeUnit = true)
    {
        if (count > _options.BlocksPerAu) { return BlobGeometry.None; }
        // A single page may have been promised.
        bool hasUnit = Budget.InFreeUnits > 0 || (count == 1 && _blobs.Vacancies == 0);
        return _blobs.TryAllocatePages(count, Budget.PrefersUnit, mayTakeUnit && hasUnit);
    }

    /// <summary>Finds consecutive units that were not promised, unless the device has no room beneath them.</summary>
    /// <returns>The first unit, or <see cref="BlobGeometry.None"/>.</returns>
    internal uint TryAllocateUnits(int count) =>
        Budget.InFreeUnits < count * _options.BlocksPerAu ? BlobGeometry.None : _blobs.TryAllocateAus(count);

    /// <summary>Frees pages that an object gives up. Its record without them is in the log, or the object is dirty. The
    /// pages stay in use for as long as an entry holds them.</summary>
    internal void Free(PageRun run)
    {
        _blobs.NoteGivenUp(run); // a held page may pass to another object without ever being free
        Held.Disown(run);
    }

    /// <inheritdoc cref="Free"/>
    internal void FreeTable(TablePage table)
    {
        _crcPages.Forget(table.Page);
        Free(new PageRun(table.Page, 1));
    }

    /// <summary>Finds pages in consecutive free units, so that each slot that the write covers fills one
    /// unit.</summary>
    /// <param name="lead">Blocks of the first slot that lie before the write.</param>
    private uint TryAllocateInUnits(int lead, int blocks)
    {
        int count = (lead + blocks + _options.BlocksPerAu - 1) / _options.BlocksPerAu;
        uint au = TryAllocateUnits(count);
        if (au == BlobGeometry.None) { return au; }
        uint first = _blobs.Geometry.FirstPageOf(au);
        _blobs.Return(new PageRun(first, lead));
        _blobs.Return(new PageRun(first + (uint)(lead + blocks), (count * _options.BlocksPerAu) - lead - blocks));
        return first + (uint)lead;
    }

    private PageRun PagesOf(LogLocation at, int blocks) => new(_blobs.Geometry.PageAt(at.DeviceOffset), blocks);
}
