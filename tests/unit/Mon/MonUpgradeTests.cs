using System;
using System.Collections;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Xunit;

namespace Fastblock.Tests.Unit.Mon;

/// <summary>A newer monitor has led and written fields that this version does not know: they are still there after
/// every command of this one.</summary>
public sealed class MonUpgradeTests
{
    private static readonly byte[] Future = [.. new StoreChange { Key = "of a newer version" }.ToByteArray()];

    private readonly MonFixture _mon = new MonFixture().WithOsds(4).WithPool();
    private readonly Guid _owner = new("dddddddd-0000-0000-0000-000000000001");

    /// <summary>Field 1500, bytes.</summary>
    private static byte[] Unknown => [0xE2, 0x5D, (byte)Future.Length, .. Future];

    [Fact]
    public void Unknown_fields_survive_every_command()
    {
        ulong image = _mon.CreateImage().ImageCreateResult.Id;
        _ = _mon.CreateImage("removed");
        Do(new ControlRequest { MonAdd = NewMon(1) });
        Do(new ControlRequest
        {
            ImageResize = new ImageResizeRequest
            {
                Pool = "vol",
                Name = "demo",
                SizeBytes = Units.MiB,
                AllowShrink = true,
            },
        });
        AddUnknown();
        foreach (ControlRequest request in Requests(image))
        {
            Do(request);
            RequireUnknown($"{request.CommandCase}");
        }
        // What follows from an OSD that is out: targets, reports, leaders.
        PlayedGroups.Settle(_mon, () => RequireUnknown("a tick"));
        Assert.DoesNotContain(_mon.Map.Pgs, pg => pg.Has(new OsdId(3)));
    }

    [Fact]
    public void A_member_that_leaves_takes_its_fields_along()
    {
        PgInfo pg = _mon.Map.Pgs.First();
        AddUnknown();
        PgMember stays = pg.Members[0];
        MonChanges changes = new(_mon.Store);
        changes.Put(pg with { Members = [stays, new PgMember(new OsdId(77), Guid.NewGuid())] });
        _mon.Apply(changes);
        PgRecord record = PgRecord.Parser.ParseFrom(BytesOf(MapKeys.Pg(pg.Id)));
        Assert.Equal(2, record.Members.Count);
        Assert.True(HasUnknown(record));
        Assert.True(HasUnknown(record.Members[0]));
        Assert.False(HasUnknown(record.Members[1]));
    }

    /// <summary>The table of messages that are no lists is that of the .proto file.</summary>
    [Fact]
    public void Every_single_message_of_a_record_keeps_its_fields()
    {
        PgRecord record = new()
        {
            Pool = 1,
            Members = { Member(1) },
            Reported = new PgMembershipRecord { Term = 1, Voters = { Member(1) } },
        };
        record.Recovery = new PgRecoveryRecord { AtMs = 1, From = Member(1) };
        record.Permit = new PgPermitRecord { Term = 1 };
        PgRecord later = record.Clone();
        (later.Reported.Term, later.Recovery.AtMs, later.Permit.Term) = (2, 2, 2);
        AddTo(record);
        byte[] kept = RecordFields.Keep(MapKeys.Pg(new PgId(new PoolId(1), 0)), record.ToByteArray(),
            later.ToByteArray());
        PgRecord read = PgRecord.Parser.ParseFrom(kept);
        Assert.Equal((2ul, 2L), (read.Reported.Term, read.Recovery.AtMs));
        Assert.All(Messages(read), message => Assert.True(HasUnknown(message), message.Descriptor.Name));
        foreach (MessageDescriptor type in new[] { PgRecord.Descriptor, ClusterRecord.Descriptor, OsdRecord.Descriptor,
            PoolRecord.Descriptor, ImageRecord.Descriptor, SubsystemRecord.Descriptor, GatewayRecord.Descriptor,
            ReservationRecord.Descriptor })
        {
            IEnumerable<string> singles = type.Fields.InFieldNumberOrder()
                .Where(field => field.FieldType is FieldType.Message && !field.IsRepeated).Select(field => field.Name);
            Assert.Equal(type == PgRecord.Descriptor ? ["reported", "recovery", "permit"]
                : type == OsdRecord.Descriptor ? ["disk"]
                : type == ImageRecord.Descriptor ? ["unfinished"] : [], singles);
        }
    }

    private IEnumerable<ControlRequest> Requests(ulong image)
    {
        yield return new() { OsdBoot = MonFixture.BootOf(0) };
        yield return new()
        {
            OsdStop = new OsdStopRequest { Id = 0, DeviceUuid = UuidBytes.ToBytes(MonFixture.Device(0)), Boots = 2 },
        };
        yield return new() { OsdBoot = MonFixture.BootOf(0) };
        yield return new() { OsdReweight = new OsdReweightRequest { Id = 1, Weight = 2000 } };
        yield return new() { ClusterFlags = new ClusterFlagsRequest { Set = (ulong)ClusterFlag.Noout } };
        yield return new() { MonAdd = NewMon(2) };
        yield return new()
        {
            ImageResize = new ImageResizeRequest
            {
                Pool = "vol",
                Name = "demo",
                SizeBytes = Units.MiB / 2,
                AllowShrink = true,
            },
        };
        yield return new() { ImageRename = new ImageRenameRequest { Pool = "vol", Name = "demo", NewName = "other" } };
        yield return new()
        {
            ImageAcquire = new ImageAcquireRequest
            {
                Image = image,
                Instance = UuidBytes.ToBytes(_owner),
                Description = "test",
            },
        };
        yield return new()
        {
            ImageRelease = new ImageReleaseRequest
            {
                Image = image,
                Instance = UuidBytes.ToBytes(_owner),
                Generation = 1,
            },
        };
        yield return new() { ImageRemove = new ImageRemoveRequest { Pool = "vol", Name = "removed" } };
        yield return new() { OsdMark = new OsdMarkRequest { Ids = { 3 } } };
    }

    private static MonAddRequest NewMon(byte id) =>
        new()
        {
            Level = Levels.Own,
            StoreUuid = UuidBytes.ToBytes(new Guid(id, 1, 1, 1, 1, 1, 1, 1, 1, 1, 1)),
            Address = $"10.9.0.{id}:7300",
        };

    private static PgMemberRecord Member(uint osd) =>
        new() { Osd = osd, DeviceUuid = UuidBytes.ToBytes(MonFixture.Device(osd)) };

    private void Do(ControlRequest request)
    {
        ControlReply reply = _mon.Do(request);
        Assert.True(reply.Status is ControlStatus.StatusOk, $"{request.CommandCase}: {reply.Text}");
    }

    private byte[] BytesOf(string key) => _mon.Store.TryGet(key, out StoreValue value) ? value.Bytes : [];

    /// <summary>To every record, and to every message within.</summary>
    private void AddUnknown()
    {
        foreach ((string key, StoreValue value) in _mon.Store.Values.ToArray())
        {
            if (Parse(key, value.Bytes) is not { } record) { continue; }
            AddTo(record);
            Assert.True(_mon.Store.TryLoad(key, value with { Bytes = record.ToByteArray() }));
        }
    }

    private void RequireUnknown(string after)
    {
        foreach ((string key, StoreValue value) in _mon.Store.Values)
        {
            if (Parse(key, value.Bytes) is { } record) { Assert.True(HasUnknown(record), $"{key} after {after}"); }
        }
    }

    private static IMessage? Parse(string key, byte[] bytes) => key.Split('/') switch
    {
        ["map", "cluster"] => ClusterRecord.Parser.ParseFrom(bytes),
        ["map", "osd", ..] => OsdRecord.Parser.ParseFrom(bytes),
        ["map", "pool", ..] => PoolRecord.Parser.ParseFrom(bytes),
        ["map", "pg", ..] => PgRecord.Parser.ParseFrom(bytes),
        ["map", "image", ..] => ImageRecord.Parser.ParseFrom(bytes),
        _ => null,
    };

    private static void AddTo(IMessage message)
    {
        foreach (IMessage within in Messages(message).ToArray()) { within.MergeFrom(Unknown); }
    }

    /// <summary>The message itself and all within.</summary>
    private static IEnumerable<IMessage> Messages(IMessage message)
    {
        yield return message;
        foreach (FieldDescriptor field in message.Descriptor.Fields.InFieldNumberOrder())
        {
            if (field.FieldType is not FieldType.Message) { continue; }
            object? value = field.Accessor.GetValue(message);
            IEnumerable<IMessage> within = field.IsRepeated ? ((IEnumerable)value).Cast<IMessage>()
                : value is null ? [] : [(IMessage)value];
            foreach (IMessage one in within.SelectMany(Messages)) { yield return one; }
        }
    }

    private static bool HasUnknown(IMessage message) => message.ToByteArray().AsSpan().EndsWith(Unknown);
}
