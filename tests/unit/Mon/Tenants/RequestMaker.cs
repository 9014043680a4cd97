using System;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;
using Google.Protobuf.Reflection;

namespace Fastblock.Tests.Unit.Mon.Tenants;

/// <summary>Fills any request by the protocol's descriptor: mostly with a tenant's own names and ids, and also with
/// foreign, missing and fresh ones. The same seed with another <paramref name="fresh"/> changes only the fresh
/// ones.</summary>
/// <param name="world">Has the ids. It is not changed.</param>
internal sealed class RequestMaker(TenantWorld world, string own, string other, ulong seed, uint fresh)
{
    private readonly Prng _prng = new(seed);

    /// <summary>Number of fresh values in the request.</summary>
    public int Fresh { get; private set; }

    private string Pool => Pick(own, own, own, own, own, own, other, other, "common", "missing");

    public ControlRequest Make(FieldDescriptor kind)
    {
        ControlRequest request = new();
        kind.Accessor.SetValue(request, Fill(kind.MessageType));
        return request;
    }

    private T Pick<T>(params T[] values) => values[_prng.Below(values.Length)];

    private T OrFresh<T>(T known, T unused)
    {
        if (_prng.Below(2) == 0) { return known; }
        Fresh++;
        return unused;
    }

    private IMessage Fill(MessageDescriptor type)
    {
        IMessage message = type.Parser.ParseFrom(ByteString.Empty);
        foreach (FieldDescriptor field in type.Fields.InDeclarationOrder())
        {
            bool isUsual = field.Name is "pool" or "name" or "image" or "instance" or "subsystem" or "nqn" or "host"
                or "size_bytes" or "schedule" or "keep" or "every_ms" or "kind" or "wrapped" or "generation"
                or "repo" or "series";
            if (_prng.Below(12) >= (isUsual ? 11 : 5)) { continue; }
            switch (field.Accessor.GetValue(message))
            {
                case System.Collections.IDictionary map: map.Add(OrFresh("of", $"k{fresh}"), "value"); break;
                case System.Collections.IList list: _ = list.Add(ValueOf(field)); break;
                default: field.Accessor.SetValue(message, ValueOf(field)); break;
            }
        }
        return message;
    }

    private object ValueOf(FieldDescriptor field) => field.FieldType switch
    {
        FieldType.Message => Fill(field.MessageType),
        FieldType.Enum => Enum.ToObject(field.EnumType.ClrType, Pick([.. field.EnumType.Values]).Number),
        FieldType.Bool => true,
        FieldType.String => TextOf(field),
        FieldType.Bytes => OrFresh(TenantWorld.ProcessOf(IdOf(Pool)), UuidBytes.ToBytes(MonFixture.Device(fresh))),
        FieldType.UInt64 or FieldType.Fixed64 => NumberOf(field.Name),
        FieldType.UInt32 or FieldType.Fixed32 => (uint)NumberOf(field.Name),
        FieldType.Int64 => (long)NumberOf(field.Name),
        FieldType.Int32 => 1,
        FieldType.Float => 1f,
        _ => (object)1d,
    };

    private string TextOf(FieldDescriptor field) => field.Name switch
    {
        "pool" => Pool,
        "repo" => "vault",
        "name" when field.ContainingType.Name.StartsWith("Pool", StringComparison.Ordinal) => Pool,
        "name" when field.ContainingType.Name is nameof(ServerReport) => "nvmf.gw",
        "name" when field.ContainingType.Name.StartsWith("Snapshot", StringComparison.Ordinal) =>
            OrFresh("v1", $"n{fresh}"),
        "subsystem" => $"{Pool}.{OrFresh(Pick("db", "empty"), $"s{fresh}")}",
        "nqn" => Nqns.Resolve(MonFixture.Cluster, $"{Pool}.{OrFresh(Pick("db", "empty"), $"s{fresh}")}")!,
        "serial" => $"{Pool}.1",
        "secret" or "controller_secret" => TenantWorld.Secret,
        "addresses" or "rdma_addresses" => "10.0.0.1:4420",
        "host" or "hosts" when field.File.Name.Contains("fabrics", StringComparison.Ordinal) =>
            TenantWorld.HostOf(OrFresh(Pool, $"h{fresh}")),
        _ => OrFresh(Pick("disk", "open", "spare", "spare", "gold", "db", "h"), $"n{fresh}"),
    };

    private PoolId IdOf(string pool) => world.Map.TryGetPool(pool, out PoolInfo? info) ? info.Id : new PoolId(99);

    private ulong NumberOf(string name)
    {
        PoolId pool = IdOf(Pool);
        ImageInfo[] images =
            [.. world.Map.Images.Where(image => image.Pool == pool).DefaultIfEmpty(new() { Id = new(99) })];
        return name switch
        {
            "pool" => pool.Value,
            "image" or "images" or "told" or "id" => Pick(images).Id.Value,
            "snapshot" => images[0].Snapshots.Taken,
            "group" => world.Map.Snapshots.Groups.Values.FirstOrDefault(one => one.Pool == pool.Value)?.Id ?? 99,
            "series" => world.Mon.Store.Backups.Series.Values
                .FirstOrDefault(one => one.Image == images[^1].Id.Value)?.Id ?? 99,
            "generation" => Pick(0ul, images.Max(image => image.OwnerGeneration)),
            "number" or "attachment" => world.Image("common/gold").Attachments.Newest,
            "size_bytes" => (ulong)Pick(Units.MiB, 2 * Units.GiB),
            "every_ms" => OrFresh((ulong)TenantWorld.Day, 60_000ul + fresh),
            _ => Pick(1ul, 1ul, 2ul),
        };
    }
}
