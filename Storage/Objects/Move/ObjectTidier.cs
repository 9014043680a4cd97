using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Storage.Objects.Places;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Storage.Objects.Move;

/// <summary>Undoes in the background what writing once leaves behind (docs/design/object-store.md). Each pass goes
/// through all objects:
/// <list type="bullet">
/// <item>Fold: patches take too much room, or discarded blocks are only hidden. This pass runs under any load.</item>
/// <item>Gather: slots that are in pieces get whole units, while the shard is idle.</item>
/// <item>Compact: sparse units are emptied if whole ones are scarce or vacancies are many, while the shard is
/// idle.</item>
/// </list>
/// The <see cref="HotObjects"/> are gathered first, and under load, too. That gets a thirtieth of the time.</summary>
internal sealed class ObjectTidier(ObjectStore store, ObjectMover mover)
{
    /// <summary>Maximum number of objects that are looked at before other work has its turn.</summary>
    private const int LookedAtOnce = 4096;

    /// <summary>Pause after a pass that has left too many patches, usually those of busy objects. A write that waits
    /// for room asks for the next pass in every iteration of the reactor.</summary>
    private const long RestNanos = 10 * Units.NanosPerMilli;

    /// <summary>Rest after a gathering under load, as a multiple of its duration. Shards may share a disk.</summary>
    private const int RestFactor = 29;

    /// <summary>Limit of that rest, for a device that has hung.</summary>
    private const long LongestRestNanos = 10 * Units.NanosPerSecond;

    private readonly List<uint> _chosen = [];

    /// <summary>First object that an interrupted pass has not reached, by kind. The next pass begins there, or a large
    /// shard would only ever tidy its first objects. A gathering begins anew, since it skips finished
    /// objects.</summary>
    private readonly uint[] _resumesAt = new uint[(int)MoveKind.Compact + 1];

    private bool _isStopped;

    /// <summary>Earliest time of the next gathering under load.</summary>
    private long _restsUntilNanos = long.MinValue;

    /// <summary><see cref="ObjectStore.GatherChanges"/> when the last complete gathering began.</summary>
    private long _gatheredChanges = -1;

    /// <summary>Earliest time of the next gathering. Each looks at all objects, and any write calls for one.</summary>
    private long _gathersFromNanos;

    /// <summary>Pages that had ever been freed when the last complete compaction ended.</summary>
    private long _freedAtCompaction = long.MinValue / 2;

    public bool IsRunning { get; private set; }

    /// <summary>Starts a pass if one is due. Called about once a second, and when room is short.</summary>
    public void Look()
    {
        if (IsRunning || (Due() is MoveKind.Home && !IsHotDue(out _))) { return; }
        IsRunning = true;
        RunAsync().Start();
    }

    /// <summary>Ends all background work, that on histories included.</summary>
    public void Stop()
    {
        _isStopped = true;
        store.History.Trimmer.Stop();
    }

    /// <summary>True if an object may be copied now.</summary>
    private bool MayCopy() => store.LoadWatch.IsIdle() && HasRoomForCopy;

    private bool HasRoomForCopy => store.Budget.Lendable >= store.Options.BlocksPerObject;

    /// <summary>True if less than an eighth of what is free lies in whole units.</summary>
    private bool AreUnitsScarce => store.Budget.InFreeUnits * 7 < store.Blobs.Vacancies
        || store.Budget.InFreeUnits < store.Options.BlocksPerObject;

    private bool HasHiddenBlocks => store.History.Keeper.HidingObjects > 0;

    private bool MayMove => !_isStopped && !store.IsDisposed && !store.Blobs.IsIncomplete
        && store.Records.HasRoomToSpare;

    private bool MayGoOn(MoveKind kind) => MayMove && kind switch
    {
        MoveKind.Fold => (store.Onodes.PatchCount > 0 && store.FoldsEarly) || HasHiddenBlocks,
        MoveKind.Gather => MayCopy() && !AreUnitsScarce,
        _ => MayCopy(),
    };

    /// <summary>True if a hot object should be gathered. Folds come first, since writes may wait for them.</summary>
    private bool IsHotDue(out uint number)
    {
        number = 0;
        return MayMove && store.Hot.TryPeek(out number) && HasRoomForCopy && !AreUnitsScarce && !MayGoOn(MoveKind.Fold);
    }

    /// <returns>The pass that is due; Home = none.</returns>
    private MoveKind Due()
    {
        if (MayGoOn(MoveKind.Fold)) { return MoveKind.Fold; }
        if (MayGoOn(MoveKind.Gather) && store.GatherChanges != _gatheredChanges
            && store.Reactor.NowNanos >= _gathersFromNanos)
        {
            return MoveKind.Gather;
        }
        return MayGoOn(MoveKind.Compact) && UnitsToEmpty() > 0 ? MoveKind.Compact : MoveKind.Home;
    }

    /// <summary>Small writes make as many vacancies as there are loose pages, within three quarters of what is free. A
    /// compaction begins well beyond both limits, so that the two do not undo each other's work.</summary>
    private long UnitsToEmpty()
    {
        PageBudget budget = store.Budget;
        long vacancies = store.Blobs.Vacancies;
        bool areMany = vacancies > (2 * budget.LoosePages) + (store.Options.LogBytes / Units.BlockBytes / 8);
        bool hasChanged = store.Blobs.EverFreedPages - _freedAtCompaction > vacancies / 16;
        if (!hasChanged || !(areMany || AreUnitsScarce)) { return 0; }
        return (vacancies - Math.Min(budget.LoosePages,
            (vacancies + budget.InFreeUnits) / 2)) / store.Options.BlocksPerAu;
    }

    private async ReactorTask RunAsync()
    {
        // The caller may be in the middle of an append.
        await store.Reactor.Delay(1);
        while (true)
        {
            while (IsHotDue(out uint hot)) { await GatherHotAsync(hot); }
            MoveKind kind = Due();
            if (kind is MoveKind.Home) { break; }
            long changes = store.GatherChanges;
            bool hasWork = kind is not MoveKind.Compact || store.Blobs.ChooseSparse(UnitsToEmpty());
            Errno status = hasWork ? await PassAsync(kind) : Errno.None;
            if (store.IsDisposed) { return; }
            if (kind is MoveKind.Compact) { _ = store.Blobs.ChooseSparse(0); }
            if (status is Errno.Canceled) { continue; }
            if (kind is MoveKind.Gather)
            {
                (_gatheredChanges, _gathersFromNanos) = (changes, store.Reactor.NowNanos + store.Options.IdleNanos);
            }
            if (kind is MoveKind.Compact) { _freedAtCompaction = store.Blobs.EverFreedPages; }
            if (kind is not MoveKind.Compact || status is not Errno.None) { break; }
        }
        if (MayGoOn(MoveKind.Fold) && !Sabotage.Is(SabotageKind.FoldsWithoutRest))
        {
            await store.Reactor.Delay(RestNanos);
        }
        IsRunning = false;
    }

    /// <returns>None; Canceled = the reason for the pass has ended; or the last error of a move.</returns>
    private async ReactorTask<Errno> PassAsync(MoveKind kind)
    {
        Errno result = Errno.None;
        for (uint next = _resumesAt[(int)kind]; next < store.Onodes.End;)
        {
            uint first = next;
            next = Choose(kind, first);
            Errno status = _chosen.Count == 0 ? Errno.None : await mover.TidyAsync(_chosen, kind);
            if (status is Errno.Busy) { next = first; } // the log's cleaner comes first
            else if (status is not Errno.None) { result = status; }
            await store.Reactor.Delay(status is Errno.None ? 1 : ObjectStore.RetryNanos);
            if (kind is not MoveKind.Gather) { _resumesAt[(int)kind] = next; }
            if (!MayGoOn(kind)) { return Errno.Canceled; }
        }
        _resumesAt[(int)kind] = 0;
        return result;
    }

    /// <summary>Gathers the object, or spends a short part of the rest that must come first.</summary>
    private async ReactorTask GatherHotAsync(uint number)
    {
        long began = store.Reactor.NowNanos;
        if (began < _restsUntilNanos && !store.LoadWatch.IsIdle())
        {
            await store.Reactor.Delay(Math.Min(RestNanos, _restsUntilNanos - began));
            return;
        }
        Reached.Mark("objects: a hot object is gathered");
        _chosen.Clear();
        _chosen.Add(number);
        Errno status = await mover.TidyAsync(_chosen, MoveKind.Gather);
        if (status is not Errno.Busy && !store.IsDisposed) { store.Hot.Remove(number); }
        long ended = store.Reactor.NowNanos;
        _restsUntilNanos = ended + Math.Min(LongestRestNanos, RestFactor * (ended - began));
        await store.Reactor.Delay(status is Errno.None ? 1 : ObjectStore.RetryNanos);
    }

    /// <summary>Chooses the objects of the next move.</summary>
    /// <returns>Number of the first object that was not looked at.</returns>
    private unsafe uint Choose(MoveKind kind, uint first)
    {
        _chosen.Clear();
        int most = kind is MoveKind.Fold ? store.Options.MoveObjects : 1;
        uint number = first;
        for (; number < Math.Min(store.Onodes.End, first + LookedAtOnce) && _chosen.Count < most; number++)
        {
            Onode* onode = store.Onodes[number];
            if (onode->Live && onode->Is(OnodeFlags.Exists) && Needs(kind, onode)) { _chosen.Add(number); }
        }
        return number;
    }

    private unsafe bool Needs(MoveKind kind, Onode* onode)
    {
        if (kind is MoveKind.Fold) { return onode->HidesBlocks || (onode->PatchCount > 0 && store.FoldsEarly); }
        if (kind is MoveKind.Compact) { return onode->Crcs.Exists || onode->PatchCount > 0; }
        int single = onode->PatchCount + onode->OverlayCount - (onode->OverlaySlots * store.Options.BlocksPerAu);
        return onode->Gather is GatherHint.Wanted or GatherHint.Hot
            || (onode->Gather is GatherHint.Unknown
            && (onode->Places.Exists || single > store.Options.BlocksPerAu / 4));
    }
}
