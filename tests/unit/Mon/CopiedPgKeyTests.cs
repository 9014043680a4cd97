using System;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>Goal: no spelling of a PG's key in an OSD's copy of the map ends the monitor that recovers it.</summary>
public sealed class CopiedPgKeyTests
{
    [Theory]
    [InlineData("0000000a", true)]
    [InlineData("0000000A", false)]
    [InlineData("000000a\0", false)]
    public void Only_the_written_spelling_names_a_PG(string number, bool isPg)
    {
        MonFixture mon = new MonFixture().WithOsds(3).WithPool(pgs: 16);
        PgInfo pg = mon.Map.Pgs.Single(one => one.Id.Number == 10);
        string key = MapKeys.Pg(pg.Id);
        byte[] moved = (pg with { Reported = new PgMembership(1, 5) { Voters = pg.Members } }).ToBytes();
        OsdMapResult page = new() { Epoch = mon.Store.Revision };
        page.Entries.AddRange(mon.Store.Values
            .Where(one => one.Key.StartsWith(MapKeys.Prefix, StringComparison.Ordinal) && one.Key != MapKeys.Eras)
            .Select(one => new MapEntry
            {
                Key = one.Key == key ? key[..^8] + number : one.Key,
                Value = ByteString.CopyFrom(one.Key == key ? moved : one.Value.Bytes),
                Revision = one.Value.Revision,
            })
            .OrderBy(entry => entry.Key, StringComparer.Ordinal));
        MonMapCopy copy = new(osd: 0);
        Assert.True(copy.TryAdd(page));

        byte[]? record = copy.RecordsForAsync(mon.Store, mon.Store.Revision + 1, _ => false).TakeResult()
            .Single(one => one.Key == key).Value;
        Assert.Equal(isPg, MapKeys.TryParsePg(key[..^8] + number, out _));
        Assert.Equal(isPg, record is not null && PgRecord.Parser.ParseFrom(record).Reported.Unconfirmed);
    }
}
