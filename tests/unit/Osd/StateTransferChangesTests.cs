using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Osd.Pg.StateTransfer;
using Xunit;

namespace Fastblock.Tests.Unit.Osd;

/// <summary>Goal: a follower that gets only the changed units of an object has the leader's object in the end.
/// Method: state transfers of random objects that are cut off anywhere while the leader changes, removes and makes them
/// again, beside a naive copy.</summary>
public sealed class StateTransferChangesTests
{
    private const int Objects = 6;
    private const int UnitsOfObject = 8;

    private sealed class Contents
    {
        public ulong Version;
        public ulong[] Units = new ulong[UnitsOfObject];

        public Contents Copy() => new() { Version = Version, Units = [.. Units] };
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    public void What_a_follower_gets_makes_its_objects_equal(ulong seed)
    {
        Prng prng = new(seed);
        int parts = 0;
        for (int round = 0; round < 300; round++) { parts += Run(prng); }
        Assert.True(parts > 1000, $"only {parts} objects were sent in part");
    }

    private static int Run(Prng prng)
    {
        StateTransferChanges changes = new();
        Contents[] leader = new Contents[Objects], follower = new Contents[Objects];
        ulong index = 0;
        int parts = 0;
        for (int i = 0; i < Objects; i++) { (leader[i], follower[i]) = (new Contents(), new Contents()); }
        for (int n = prng.Below(30); n > 0; n--) { Change(told: false); }
        for (int i = 0; i < Objects; i++) { follower[i] = prng.Below(3) == 0 ? new Contents() : leader[i].Copy(); }
        for (int n = prng.Below(10); n > 0; n--) { Change(told: false); } // the log no longer has these
        for (int attempt = 0; ; attempt++)
        {
            bool isLast = attempt > 6;
            ulong state = index;
            List<int> changed = [];
            List<(int Target, ulong Version)> late = []; // answers that are under way
            changes.Begin();
            for (int i = 0; i < Objects; i++)
            {
                if (!isLast && prng.Below(8) == 0) { break; } // cut off
                for (int n = prng.Below(4); n > 0; n--) { changed.Add(Change(told: true)); }
                Contents mine = leader[i], theirs = follower[i];
                if (mine.Version == 0) { follower[i] = new Contents(); }
                if (mine.Version == theirs.Version || mine.Version == 0) { continue; }
                bool isPart = changes.TryFind(IdOf(i), theirs.Version, mine.Version, out ulong units);
                parts += isPart ? 1 : 0;
                Contents got = isPart ? theirs.Copy() : new Contents();
                got.Version = mine.Version;
                for (int n = prng.Below(3); n > 0; n--) { changed.Add(Change(told: true)); } // while it is being read
                if (leader[i].Version == 0) { continue; } // the log brings that
                for (int u = 0; u < UnitsOfObject; u++)
                {
                    if (!isPart || (units >> u & 1) != 0) { got.Units[u] = leader[i].Units[u]; }
                }
                follower[i] = got;
                late.Add((i, got.Version));
                if (prng.Below(3) == 0) { Answer(late); }
            }
            if (prng.Below(4) > 0) { Answer(late); } // else they were lost
            if (!isLast) { continue; }
            // The log behind the state brings what was changed since.
            for (int i = 0; i < Objects; i++)
            {
                if (changed.Contains(i)) { continue; }
                Assert.True(leader[i].Version <= state);
                Assert.Equal(leader[i].Version, follower[i].Version);
                Assert.Equal(leader[i].Units, follower[i].Units);
            }
            return parts;
        }

        void Answer(List<(int Target, ulong Version)> late)
        {
            foreach ((int target, ulong version) in late) { changes.OnTaken(IdOf(target), version); }
            late.Clear();
        }

        int Change(bool told)
        {
            int target = prng.Below(Objects);
            index++;
            if (prng.Below(8) == 0)
            {
                // Removed with its image, or emptied by a cut of it: nobody is told.
                leader[target] = new Contents
                {
                    Version = leader[target].Version > 0 && prng.Below(2) == 0 ? index : 0,
                };
                return target;
            }
            int unit = prng.Below(UnitsOfObject);
            if (told || prng.Below(2) == 0) { changes.Add(IdOf(target), leader[target].Version, index, 1ul << unit); }
            else { changes = new StateTransferChanges(); }
            leader[target].Version = index;
            leader[target].Units[unit] = index;
            return target;
        }
    }

    private static ObjectId IdOf(int number) => new(new ImageId(1), (uint)number);
}
