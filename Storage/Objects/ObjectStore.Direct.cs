using Fastblock.Native.Base;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Log;
using Fastblock.Storage.Log.Records;
using Fastblock.Storage.Objects.Tables;
using Fastblock.Storage.Tables;

namespace Fastblock.Storage.Objects;

// Writes of whole units go directly to fresh units and stay there. When their object moves home, these units become
// its home. The log has only the record. See docs/decisions/large-writes-stay.md.
internal sealed unsafe partial class ObjectStore : IDirectPayloads
{
    private readonly DirectUnits _direct;

    /// <summary>Number of units that <see cref="MakeHome"/> has replaced and that wait
    /// for the object's next record.</summary>
    private uint _formerAus;

    ILogListener IDirectPayloads.Durability => _durable;

    /// <summary>Bytes of large writes that become free when the log has dropped their entries.</summary>
    public long HeldByLogBytes => (long)_direct.Homeless * _options.AuBytes;

    /// <summary>Finds a place for a write, which must have its reservation. An append uses up the place, or
    /// <see cref="ReturnDirect"/> gives it back.</summary>
    /// <returns>False: not whole units, or no room to spare; the payload goes into the log.</returns>
    public bool TryAllocateDirect(int firstBlock, int blocks, out LogLocation at)
    {
        at = default;
        if (firstBlock % _options.BlocksPerAu != 0 || blocks % _options.BlocksPerAu != 0) { return false; }
        int count = blocks / _options.BlocksPerAu;
        // Until the object moves home, its former or promised units count as well. As much space as the log refers to
        // must stay free: by the time smaller writes have filled it, the log has gone all the way round.
        if (_reservations.AvailableAus(0) < count + (_options.LogBytes / _options.AuBytes)) { return false; }
        uint first = _blobs.TryAllocateAus(count);
        if (first == BlobGeometry.None) { return false; }
        for (uint au = first; au < first + (uint)count; au++)
        {
            _ = _direct.TryClearHome(au); // a damaged log may have brought back an entry whose unit is free
            _direct.Add(au);
        }
        at = new LogLocation(_blobs.Geometry.AddressOfAu(first));
        return true;
    }

    /// <summary>Gives back a place to which nothing was written.</summary>
    public void ReturnDirect(LogLocation at, int blocks)
    {
        (uint first, uint end) = UnitsOf(at, blocks);
        for (uint au = first; au < end; au++)
        {
            if (_direct.Remove(au)) { _blobs.ReturnAu(au); }
        }
    }

    /// <summary>True if no other object and no other entry has the units that a write went to. Checked after
    /// damage.</summary>
    public bool IsOwnPlace(LogLocation at, PgId group, ObjectId obj, int firstBlock, int blocks)
    {
        uint number = _onodes.Find(new ObjectKey(group, obj));
        (uint first, uint end) = UnitsOf(at, blocks);
        for (uint au = first; au < end; au++)
        {
            int slot = (firstBlock / _options.BlocksPerAu) + (int)(au - first);
            bool isHome = number != ChunkedSlab.None && slot < _onodes.Slots
                && OnodeTable.Units(_onodes[number])[slot] == au;
            if (_direct.CountEntries(au) != 1 || (_direct.IsHome(au) && !isHome)) { return false; }
        }
        return true;
    }

    void IDirectPayloads.OnEntryFound(LogLocation at, int blocks)
    {
        (uint first, uint end) = UnitsOf(at, blocks);
        for (uint au = first; au < end; au++)
        {
            _direct.Add(au, isHome: !_direct.Contains(au) && !_blobs.TryMarkAu(au));
        }
    }

    void IDirectPayloads.OnEntryGone(LogLocation at, int blocks, ulong sequence)
    {
        // Applies even if something else still refers to the units: they are not freed before this batch in any case.
        _lastSequence = ulong.Max(_lastSequence, sequence);
        (uint first, uint end) = UnitsOf(at, blocks);
        for (uint au = first; au < end; au++) { _direct.OnEntryGone(au); }
    }

    /// <summary>Unit that a large write went to, or <see cref="BlobGeometry.None"/>. Block
    /// <paramref name="deviceBlock"/> must have the same place in that unit as block <paramref name="block"/> of
    /// an object has in its home.</summary>
    internal uint PlacedUnitOf(uint deviceBlock, int block)
    {
        long inRegion = ((long)deviceBlock * Units.BlockBytes) - _blobs.Geometry.OffsetBytes;
        if (inRegion < 0 || inRegion / Units.BlockBytes % _options.BlocksPerAu != block % _options.BlocksPerAu)
        {
            return BlobGeometry.None;
        }
        return (uint)(inRegion / _options.AuBytes);
    }

    /// <summary>Makes the unit that a write went to the home of the slot.</summary>
    /// <returns>The slot's former unit, for <see cref="FreeFormer"/>, or <see cref="BlobGeometry.None"/>.</returns>
    internal uint MakeHome(uint number, int slot, uint au)
    {
        _direct.SetHome(au);
        uint* unit = OnodeTable.Units(_onodes[number]) + slot;
        uint former = *unit;
        if (former >= Onode.Promised)
        {
            MapSlot(number, slot, au);
            return BlobGeometry.None;
        }
        *unit = au;
        _formerAus++;
        return former;
    }

    /// <summary>Frees a unit that <see cref="MakeHome"/> has replaced. The object's record is in batch
    /// <paramref name="sequence"/>.</summary>
    internal void FreeFormer(uint au, ulong sequence)
    {
        _formerAus--;
        FreeRecorded(au, sequence);
    }

    /// <summary>Frees a unit that the object's record of batch <paramref name="sequence"/> no longer names.</summary>
    private void FreeRecorded(uint au, ulong sequence)
    {
        if (!_direct.TryClearHome(au)) { _blobs.DropCommittedAu(au, sequence); }
    }

    /// <summary>Frees a unit that the object's next record will not name.</summary>
    private void FreeUnrecorded(uint au)
    {
        if (!_direct.TryClearHome(au)) { _blobs.DropAu(au); }
    }

    /// <summary>Frees a placed unit. Nothing refers to it once everything recorded by now is durable.</summary>
    private void FreePlaced(uint au)
    {
        _blobs.DropAu(au);
        StartFlush();
    }

    /// <summary>Range of all units that a place touches. A record on the device may name a
    /// place that is not whole units.</summary>
    private (uint First, uint End) UnitsOf(LogLocation at, int blocks)
    {
        long from = at.DeviceOffset - _blobs.Geometry.OffsetBytes;
        long to = from + ((long)blocks * Units.BlockBytes);
        return ((uint)(from / _options.AuBytes), (uint)((to + _options.AuBytes - 1) / _options.AuBytes));
    }
}
