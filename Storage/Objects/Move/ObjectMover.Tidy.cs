using System;
using Fastblock.Native.Base;
using Fastblock.Storage.Blobs;
using Fastblock.Storage.Objects.Places;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.Move;

// Chooses the blocks at home that move as well, for the kinds of moves that have such a purpose. Their batches have one
// object, whose tables have been read.
internal sealed unsafe partial class ObjectMover
{
    private GatherHint _formerHint;
    private int _gatheredSlots;

    /// <summary>True if an optional move ends early, since clients wait for another one. On a slow disk, the copy of
    /// one object takes seconds.</summary>
    private bool GivesWay()
    {
        if (!IsOptional || !(_isUrged || _ahead > 0)) { return false; }
        Reached.Mark("objects: an optional move gives way");
        if (_kind is MoveKind.Gather) { _store.Onodes[_objects[0].Onode]->Gather = _formerHint; }
        return true;
    }

    /// <returns>False if the object needs no such move.</returns>
    private bool TryAddBlocksAtHome()
    {
        ObjectFold fold = _objects[0].Fold!;
        Onode* onode = _store.Onodes[_objects[0].Onode];
        Span<short> moveOf = stackalloc short[_options.BlocksPerObject];
        moveOf.Fill(-1);
        for (int i = 0; i < _moveCount; i++) { moveOf[_moves[i].Block] = (short)i; }
        // A slot with a few new blocks is copied only for clients that have read the object in large requests.
        int pieces = onode->Gather >= GatherHint.Wanted ? 2 : Math.Max(2, _options.BlocksPerAu / 2);
        // Under load it waits for an idle time even then.
        bool leavesSome = onode->Gather is GatherHint.Hot && !_store.LoadWatch.IsIdle();
        if (leavesSome) { pieces = Math.Max(2, _options.BlocksPerAu / 4); }
        bool isNeeded = _kind is MoveKind.Compact && (IsSparse(onode->Crcs) || IsSparse(onode->Places));
        _formerHint = onode->Gather;
        if (_kind is MoveKind.Gather) { onode->Gather = leavesSome ? GatherHint.Wanted : GatherHint.Done; }
        for (int slot = 0; slot < fold.Slots.Length; slot++)
        {
            int first = slot * _options.BlocksPerAu;
            if (_kind is not MoveKind.Gather) { isNeeded |= TryAddSingly(fold, first, moveOf); }
            else if (CountPieces(fold, first, moveOf) >= pieces)
            {
                bool isAdded = TryAddToUnit(fold, first, moveOf);
                if (!isAdded) { onode->Gather = GatherHint.Unknown; }
                isNeeded |= isAdded;
            }
        }
        _objects[0].Moves = _moveCount;
        return isNeeded;
    }

    private bool IsSparse(TablePage table) => table.Exists && _store.Blobs.IsSparse(table.Page);

    /// <summary>Number of requests that a read of a whole slot takes; 0 = a block has no data or no place.</summary>
    private int CountPieces(ObjectFold fold, int first, ReadOnlySpan<short> moveOf)
    {
        int pieces = 0;
        long next = -1;
        for (int block = first; block < first + _options.BlocksPerAu; block++)
        {
            bool moves = moveOf[block] >= 0;
            if (!moves && (!fold.IsLive(block) || fold.PageOf(block) == BlobGeometry.None)) { return 0; }
            long at = moves ? _moves[moveOf[block]].Source : _dataFrom + fold.PageOf(block);
            pieces += at == next ? 0 : 1;
            next = at + 1;
        }
        return pieces;
    }

    /// <summary>Lets all blocks of a slot move into a fresh unit.</summary>
    private bool TryAddToUnit(ObjectFold fold, int first, ReadOnlySpan<short> moveOf)
    {
        uint page = TryAllocateUnit();
        if (page == BlobGeometry.None) { return false; }
        Reached.Mark("objects: a slot is gathered");
        for (int block = first; block < first + _options.BlocksPerAu; block++)
        {
            ref BlockMove move = ref moveOf[block] >= 0 ? ref _moves[moveOf[block]] : ref AddFromHome(fold, block);
            (move.Page, move.IsFresh, move.Stays) = (page++, true, false);
        }
        _gatheredSlots++;
        return true;
    }

    /// <summary>Lets those blocks of a slot move that lie in a unit that is to be emptied, or that lie
    /// nowhere.</summary>
    private bool TryAddSingly(ObjectFold fold, int first, ReadOnlySpan<short> moveOf)
    {
        bool isAdded = false;
        for (int block = first; block < first + _options.BlocksPerAu; block++)
        {
            if (moveOf[block] >= 0 || !fold.IsLive(block)) { continue; }
            uint page = fold.PageOf(block);
            bool moves = _kind is MoveKind.Replace ? page == BlobGeometry.None
                : page != BlobGeometry.None && _store.Blobs.IsSparse(page);
            if (!moves) { continue; }
            Reached.Mark(_kind is MoveKind.Replace ? "objects: a block gets a new place"
                : "objects: a page leaves a sparse unit");
            _ = AddFromHome(fold, block);
            isAdded = true;
        }
        return isAdded;
    }

    private ref BlockMove AddFromHome(ObjectFold fold, int block)
    {
        uint page = fold.PageOf(block);
        _moves[_moveCount] = new BlockMove
        {
            Source = page == BlobGeometry.None ? BlockMove.Zeros : _dataFrom + page,
            Page = BlobGeometry.None,
            Crc = fold.Crcs[block],
            Block = (ushort)block,
        };
        return ref _moves[_moveCount++];
    }
}
