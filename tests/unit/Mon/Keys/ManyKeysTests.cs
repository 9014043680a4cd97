using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Events;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Tests.Unit.Kit;
using Google.Protobuf;
using Xunit;
using static Fastblock.Net.Proto.ControlStatus;

namespace Fastblock.Tests.Unit.Mon.Keys;

/// <summary>Goal: thousands of keys with all their rights stop no command, and hide no administrator.</summary>
public sealed class ManyKeysTests
{
    private const int Clients = 1900;

    private readonly MonFixture _mon = new MonFixture(secrets: new PrngSecrets(new Prng(7))).WithOsds(3).WithPool();

    public ManyKeysTests()
    {
        AuthModeRequest enable = new() { Mode = AuthMode.AuthOptional, Name = "admin", PublicKey = Key(-1) };
        Assert.Equal(StatusOk, _mon.Do(new() { AuthMode = enable }).Status);
    }

    private static ByteString Key(int number) =>
        ByteString.CopyFrom([.. BitConverter.GetBytes(number), .. new byte[27], 1]);

    private void AddClients()
    {
        AuthGrant[] grants = [.. Enumerable.Range(0, ClusterLimits.MaxGrants).Select(n => new AuthGrant
        {
            Level = AuthLevel.Write,
            Pool = _mon.Map.Pools.First().Id.Value,
            Image = _mon.CreateImage($"image{n}").ImageCreateResult.Id,
        })];
        for (int n = 0; n < Clients; n++)
        {
            MonChanges changes = new(_mon.Store);
            AuthKey key = new() { PublicKey = Key(n) };
            changes.Put(new AuthRecord { Name = $"vm{n:d4}", Keys = { key }, Grants = { grants } });
            _mon.Apply(changes);
        }
    }

    [Fact]
    public void Lists_come_in_pages_and_a_removed_image_is_in_none()
    {
        AddClients();
        ControlRequest remove = new() { ImageRemove = new() { Pool = "vol", Name = "image7" } };
        MonChanges changes = _mon.Commands.Evaluate(remove, _mon.Caller, _mon.Now, _mon.WallMillis).Changes!;
        Assert.InRange(changes.ToTransaction().CalculateSize(), 1, MonLimits.TransactionBytes / 2);
        _mon.Apply(changes);
        List<AuthClient> all = [];
        for (bool more = true; more;)
        {
            string last = all.LastOrDefault()?.Name ?? "";
            ControlReply page = _mon.Do(new() { AuthList = new() { Paged = true, After = last } });
            Assert.InRange(page.CalculateSize(), 1, NetLimits.MaxControlBytes / 2);
            all.AddRange(page.AuthListResult.Clients);
            more = page.AuthListResult.More;
        }
        Assert.Equal(1, all.RemoveAll(client => client.Name == "admin"));
        Assert.Equal(Clients, all.DistinctBy(client => client.Name).Count());
        Assert.All(all, client => Assert.Equal(ClusterLimits.MaxGrants - 1, client.Grants.Count));
        // The right to the removed image takes no place.
        AuthRightsRequest another = new() { Name = all[^1].Name, Add = true };
        another.Grants.Add(new AuthGrantName { Level = AuthLevel.Read, Pool = "vol" });
        Assert.Equal(StatusOk, _mon.Do(new() { AuthRights = another }).Status);
    }

    [Fact]
    public void A_backup_needs_a_key_even_where_keys_are_optional() =>
        Assert.Equal(StatusPermission, _mon.Do(new() { MonBackup = new() }).Status);

    [Fact]
    public void A_flood_of_other_events_neither_drops_nor_replaces_a_new_administrator()
    {
        _mon.Events = new EventLog(_mon.Store);
        Flood(0, 2 * EventLog.RingBurst, pause: 0);
        Add("boss", 9000, AuthRight.Admin);
        Flood(1000, EventStore.Slots + 1, pause: Units.NanosPerSecond);
        List<EventRecord> events = [];
        for (bool more = true; more;)
        {
            ulong oldest = events.LastOrDefault()?.Number ?? 0;
            EventsResult page = _mon.Do(new() { Events = new() { Before = oldest } }).EventsResult;
            events.AddRange(page.Events);
            more = page.More;
        }
        Assert.Contains(events, one => one.Text == "client boss was added, as an administrator");

        void Flood(int first, int count, long pause)
        {
            for (int n = first; n < first + count; n++, _mon.Now += pause) { Add($"vm{n}", n, AuthRight.SeeStatus); }
        }

        void Add(string name, int key, AuthRight right) => Assert.Equal(StatusOk,
            _mon.Do(new() { AuthAdd = new() { Name = name, PublicKey = Key(key), May = (ulong)right } }).Status);
    }
}
