using System.Collections.Generic;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Osd.Pg.StateTransfer;

/// <summary>
/// Leader: the results of earlier attempts of a follower's state transfer, and the parts of objects that have changed
/// since. An attempt that had to release the log is followed by another one. Without these notes, that one would resend
/// a whole object for every single block written meanwhile. A large PG under small random writes would never finish.
/// See docs/design/failures.md, "The speed of backfill". <para>A note names the version of the object that the follower
/// may have, and all units changed after it. (A unit is a slot of the object's storage, one bit each.) There may be too
/// many units, never too few. A follower with another version gets the object whole. So does every follower if the
/// object was changed without a note: by a cut or a removal of its image.</para></summary>
internal sealed class StateTransferChanges
{
    /// <summary>Maximum number of units of an object, one bit each. If there are more, its changes are not
    /// distinguished.</summary>
    public const int MaxUnits = 64;

    private struct Change
    {
        /// <summary>Version that the follower has if it got the object, or had it when the first state transfer began;
        /// 0 = the object did not exist then.</summary>
        public ulong Version;

        /// <summary>First change after that version, or after one without a note.</summary>
        public ulong First;

        /// <summary>Newest change with a note. If there were others, the object has another version.</summary>
        public ulong Last;

        /// <summary>Units changed after that version, and before the present state transfer's state.</summary>
        public ulong Older;

        /// <summary>Units changed after the state of state transfer number <see cref="Attempt"/>.</summary>
        public ulong Newer;

        public uint Attempt;
    }

    private readonly Dictionary<ObjectId, Change> _changes = [];
    private ObjectId? _furthest;
    private uint _attempt;

    /// <summary>True if an attempt has ended because the follower had no room.</summary>
    public bool LackedRoom { get; set; }

    /// <summary>Attempts that have found no room.</summary>
    public FutileAttempts Futile { get; } = new();

    /// <summary>Attempts for a new replica that have stopped at an object, with no progress.</summary>
    public FutileAttempts HeldUp { get; } = new();

    /// <summary>True if the present attempt has sent the follower an object beyond all those that earlier attempts had
    /// reached.</summary>
    public bool HasProgressed { get; private set; }

    /// <summary>True once an attempt could not even send all changes before it had to release the log.</summary>
    public bool IsLosing => Price > 0;

    /// <summary>Price of writes during the next attempt (<see cref="WritePace"/>); 0 = they are not paced.</summary>
    public int Price { get; private set; }

    /// <summary>Called after each attempt that could not send all changes.</summary>
    public void OnLost() => Price = int.Clamp(2 * Price, WritePace.LeastPrice, WritePace.MostPrice);

    /// <summary>Called when a state transfer begins: its state is fixed now.</summary>
    public void Begin() => (_attempt, HasProgressed) = (_attempt + 1, false);

    /// <summary>True if an earlier attempt has passed the object: only its changes must still be sent.</summary>
    public bool HasPassed(ObjectId target) => _furthest is { } furthest && Compare(target, furthest) <= 0;

    /// <summary>Notes that an object is about to be changed.</summary>
    /// <param name="from">Present version of the object; 0 = it does not exist.</param>
    /// <param name="to">Version that the object gets.</param>
    public void Add(ObjectId target, ulong from, ulong to, ulong units)
    {
        ref Change change = ref CollectionsMarshal.GetValueRefOrAddDefault(_changes, target, out _);
        if (change.Last != from || from == 0) { change = new Change { Version = from, First = to }; }
        Settle(ref change);
        change.Last = to;
        change.Newer |= units;
    }

    /// <summary>Called when the follower has the object at that version, with everything up to the
    /// present state transfer's state.</summary>
    public void OnTaken(ObjectId target, ulong version)
    {
        if (!HasPassed(target)) { (_furthest, HasProgressed) = (target, true); }
        ref Change change = ref CollectionsMarshal.GetValueRefOrNullRef(_changes, target);
        // Without a note, the next change records the version. An answer from before an unnoted change comes too late.
        if (Unsafe.IsNullRef(ref change) || (version != change.Version && version < change.First)) { return; }
        Settle(ref change);
        (change.Version, change.Older) = (version, 0);
    }

    /// <summary>Finds the units that a follower with this version of the object lacks.</summary>
    /// <param name="present">The object's version here.</param>
    /// <returns>False if all of the object may differ.</returns>
    public bool TryFind(ObjectId target, ulong theirs, ulong present, out ulong units)
    {
        units = 0;
        if (theirs == 0 || !_changes.TryGetValue(target, out Change change) || change.Version != theirs
            || change.Last != present)
        {
            return false;
        }
        units = change.Older | change.Newer;
        return true;
    }

    private void Settle(ref Change change)
    {
        if (change.Attempt == _attempt) { return; }
        (change.Older, change.Newer, change.Attempt) = (change.Older | change.Newer, 0, _attempt);
    }

    /// <summary>The order in which objects are listed and sent.</summary>
    public static int Compare(ObjectId a, ObjectId b) =>
        a.Image == b.Image ? a.Index.CompareTo(b.Index) : a.Image.Value.CompareTo(b.Image.Value);
}
