using System;
using System.Collections;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Fastblock.Tests.Unit.Mon.Access;

/// <summary>The requests whose answers are recorded. Their names and ids are those of
/// <see cref="AccessWorld"/>.</summary>
internal static class AccessCases
{
    /// <summary>Each line has kinds of requests, a colon, and the fields of one request after the other, between bars.
    /// A word in brackets names another variant of the world. A kind without a line is sent empty.</summary>
    private const string Table = """
        cluster_flags: | set=1 | clear=1
        [no-authority] mon_backup:
        osd_boot osd_heartbeat osd_stop: id=0 | id=1
        pair_permit: osd=0 | osd=1

        host_join: host=h0 | host=h1
        osd_new: host=h0 | host=h1 | host=h0 device_uuid=0 | host=h0 device_uuid=1 | host=h0 device_uuid=2
        osd_mark: | ids=0 | ids=0 ids=1 | ids=9 | clear_restored=0 | ids=0 clear_restored=1
        osd_remove: id=0 | id=1 | id=0 force=true | id=0 allow_data_loss=true | id=0 running=true
        osd_remake: id=0 | id=0 successor.host=h0 | id=1 successor.host=h0
        osd_remake: id=0 successor.host=h0 allow_less_safety=true
        mon_add: address=10.0.0.1:7300 | address=10.0.0.2:7300 | address=10.0.0.9:7300 | address=nonsense
        [three-mons] mon_add: address=10.0.0.9:7300
        mon_remove: id=0 | id=0 force=true | id=1 | id=9
        gateway_forget: name=h0 | name=other
        auth_remove: name=host.h0 | name=worker.h0 | name=administers

        image_create image_create_encrypted image_create_unfinished image_create_shared: pool=vol
        image_create: pool=alice | pool=missing | pool=vol parent.image=31
        image_create_shared: pool=vol parent.image=31 | pool=alice parent.image=3 | pool=vol parent.image=99
        image_resize image_resize_by_id image_remove image_remove_by_id: pool=vol name=a
        image_resize image_resize_by_id: pool=alice name=x size_bytes=512 | pool=alice name=x size_bytes=2097152
        image_remove: pool=vol name=missing | pool=missing name=a | pool=vol name=trashed
        image_rename image_rename_by_id: pool=vol name=a new_name=c | pool=alice name=x new_name=c
        image_rename image_rename_by_id: pool=vol name=old new_name=a id=1 | pool=vol name=b new_name=a id=2
        image_keys image_key_change label_change reservation image_flatten image_writers: image=1
        image_keys: image=5 | image=6 | image=21 | image=99
        image_acquire image_release: image=1 | image=4
        image_renew: image=1 | image=1 generation=1 | image=4 generation=1 | image=3 features=18446744073709551615
        image_progress: image=1 | image=1 unfinished.source=s | image=7 unfinished.source=s | image=4
        image_progress: image=99 unfinished.source=s
        image_attach: image=1 | image=1 mode=ReadOnly | image=1 machine=m | image=1 machine=m mode=ReadOnly
        image_attach: image=1 machine=m mode=Incoming | image=1 machine=m mode=Shared
        image_detach: image=1 | image=1 number=1 | image=1 number=2 | image=1 number=3 | image=1 number=9
        image_detach: image=1 number=2 all=true | image=99 number=1
        image_limit: pool=vol image=a | pool=vol image=a set.kind=Weight | pool=vol image=a unset=Weight
        image_limit: pool=vol image=b unset=Weight | pool=alice image=x unset=Iops
        image_limit: pool=alice image=x set.kind=Iops set.value=50 | pool=alice image=x set.kind=Iops set.value=200
        trash: image=1 | image=6 | image=21 | image=21 force=true | image=21 grace_ms=1 | image=21 grace_ms=60000
        trash: image=21 name=c
        pool_parts: name=vol | name=alice | name=missing

        snapshot_create: | snapshots.image=1 | snapshots.image=1 +snapshots.image=2 | group=2 snapshots.image=21
        snapshot_create: group=3 | group=9 | snapshots.image=21 | snapshots.image=1 turn=1
        snapshot_list snapshot_remove snapshot_lock: image=1 | image=21 group=2
        snapshot_list: group=1 | group=3 | group=9
        snapshot_rename: image=1
        group_change: pool=vol | pool=vol images=1 images=31
        schedule_change schedule_pause: | schedule.image=1 | schedule.pool=1 | schedule.pool=1 schedule.group=4
        schedule_change: schedule.pool=2 schedule.group=1 | schedule.pool=2 schedule.image=1
        series_change: change=Prepare image=1 | change=Prepare group=2 | change=Verify image=1 | image=1
        series_snapshot: series=1 | series=2 | series=9 | series=1 turn=1
        mirror_change: change=Add repo=1 mirror.name=theirs/a mirror.site=lyon
        mirror_change: change=Add repo=1 mirror.name=other/a mirror.site=lyon | change=Add repo=1 mirror.name=theirs/a
        mirror_change: change=Promote repo=1 mirror.name=theirs/a mirror.site=lyon

        subsystem_create: subsystem=new | subsystem=new pool=vol | subsystem=alice.new | subsystem=bob.new pool=alice
        subsystem_create: subsystem=alice.new serial=alice.1 | subsystem=alice.new serial=1 | subsystem=new serial=bob.1
        [no-tenants] subsystem_create: subsystem=alice.new
        subsystem_remove subsystem_host host_secret host_secrets namespace_remove: subsystem=one
        subsystem_host host_secrets: subsystem=two | subsystem=empty | subsystem=free | subsystem=missing
        subsystem_host host_secrets: subsystem=alice.db
        [no-tenants] subsystem_host host_secrets: subsystem=free
        namespace_add: subsystem=one pool=vol image=a@s | subsystem=two pool=vol image=a
        namespace_add: subsystem=one pool=alice image=x | subsystem=missing pool=vol image=a
        image_offer: image=1 nqn=new | image=1 nqn=one | image=1 nqn=one snapshot=1 | image=1 nqn=two large_blocks=true
        image_offer: image=1 nqn=free | image=21 nqn=alice.new | image=3 nqn=alice.db | image=99 nqn=one
        [no-tenants] image_offer: image=1 nqn=free | image=21 nqn=one
        withdrawal: subsystem=one
        """;

    public static IEnumerable<FieldDescriptor> Kinds =>
        ControlRequest.Descriptor.Oneofs.Single().Fields.OrderBy(kind => kind.Name, StringComparer.Ordinal);

    public static List<(string Label, string Variant, ControlRequest Request)> All()
    {
        List<(string Label, string Variant, ControlRequest Request)> listed = [.. Table
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).SelectMany(CasesIn)];
        IEnumerable<(string, string, ControlRequest)> empty = Kinds
            .Where(kind => !listed.Exists(one => one.Variant == "" && kind.Accessor.HasValue(one.Request)))
            .Select(kind => (kind.Name, AccessWorld.Usual, Make(kind.Name, "")));
        return [("an unknown request", AccessWorld.Usual, new ControlRequest()), .. empty, .. listed];
    }

    public static ControlRequest Make(string kind, string fields)
    {
        ControlRequest request = new();
        IMessage message = PartOf(request, kind);
        foreach (string word in fields.Split(' ', StringSplitOptions.RemoveEmptyEntries)) { Set(message, word); }
        return request;
    }

    private static IEnumerable<(string, string, ControlRequest)> CasesIn(string line)
    {
        string[] halves = line.Split(':', 2);
        string[] words = halves[0].Split(' ');
        string variant = words[0] is ['[', .. string name, ']'] ? name : AccessWorld.Usual;
        foreach (string kind in variant is AccessWorld.Usual ? words : words[1..])
        {
            foreach (string fields in halves[1].Split('|', StringSplitOptions.TrimEntries))
            {
                string label = $"{kind} {fields}".TrimEnd() + (variant is AccessWorld.Usual ? "" : $" [{variant}]");
                yield return (label, variant, Make(kind, fields));
            }
        }
    }

    /// <param name="word">As in "pool=vol", or "parent.image=3".</param>
    private static void Set(IMessage message, string word)
    {
        string[] halves = word.Split('=');
        string[] path = halves[0].Split('.');
        IMessage part = path[..^1].Aggregate(message, PartOf);
        FieldDescriptor field = part.Descriptor.Fields[path[^1]];
        object value = ValueOf(field, halves[1]);
        if (field.Accessor.GetValue(part) is IList list) { _ = list.Add(value); }
        else { field.Accessor.SetValue(part, value); }
    }

    /// <summary>Returns the message in a field, or the last of a list. A '+' before the name adds another.</summary>
    private static IMessage PartOf(IMessage message, string name)
    {
        FieldDescriptor field = message.Descriptor.Fields[name.TrimStart('+')];
        IMessage empty = field.MessageType.Parser.ParseFrom(ByteString.Empty);
        switch (field.Accessor.GetValue(message))
        {
            case IMessage known:
                return known;
            case IList list:
                if (list.Count == 0 || name[0] == '+') { _ = list.Add(empty); }
                return (IMessage)list[^1]!;
            default:
                field.Accessor.SetValue(message, empty);
                return empty;
        }
    }

    private static object ValueOf(FieldDescriptor field, string text) => field.FieldType switch
    {
        FieldType.String => field.Name is "nqn" ? AccessWorld.NqnOf(text) : text,
        FieldType.Enum => Enum.Parse(field.EnumType.ClrType, text),
        FieldType.Bool => bool.Parse(text),
        FieldType.Bytes => UuidBytes.ToBytes(MonFixture.Device(uint.Parse(text, CultureInfo.InvariantCulture))),
        FieldType.UInt32 => uint.Parse(text, CultureInfo.InvariantCulture),
        FieldType.Int64 => long.Parse(text, CultureInfo.InvariantCulture),
        _ => ulong.Parse(text, CultureInfo.InvariantCulture),
    };
}
