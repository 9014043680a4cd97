using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Xunit;

namespace Fastblock.Tests.Unit.Base;

/// <summary>Goal: <see cref="SortedTable{TKey, TValue}"/> agrees with a sorted set, also during a walk.</summary>
public sealed class SortedTableTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(7919)]
    [InlineData(4999)]
    public void A_walk_goes_on_behind_its_last_key(int stride)
    {
        const int Keys = 5000;
        (SortedTable<int, string> table, SortedSet<int> model, Random random) = (new(), [], new(stride));
        for (int i = 0; i < Keys; i++) { Change(i * stride % Keys, adds: true); }
        foreach (int percent in (int[])[50, 0, 2, 90, 0])
        {
            int next = random.Next(Keys / 2);
            foreach (string value in table.From(next))
            {
                next = model.GetViewBetween(next, Keys).Min;
                Assert.Equal($"{next}", value);
                Change(next++, random.Next(100) < percent);
                Change(random.Next(Keys), random.Next(100) < percent);
            }
            Assert.Empty(model.GetViewBetween(next, Keys));
            Assert.Equal(model.Select(key => $"{key}"), table);
        }
        for (int key = 0; key < Keys; key++) { Change(key, adds: false); }
        Change(3, adds: true);
        Assert.Equal(["3"], table);

        void Change(int key, bool adds)
        {
            Assert.Equal(model.Contains(key) ? $"{key}" : null, table.Find(key));
            if (adds) { table.Set(key, $"{key}"); } else { Assert.Equal(model.Contains(key), table.Remove(key)); }
            _ = adds ? model.Add(key) : model.Remove(key);
            Assert.Equal(model.Count, table.Count);
        }
    }
}
