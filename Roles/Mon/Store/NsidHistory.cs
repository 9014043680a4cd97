using System;
using System.Buffers.Binary;
using System.Globalization;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Store;

/// <summary>Remembers which image a volume number has stood for, also after its subsystem is gone
/// (docs/design/front-ends.md, "Namespace numbers"). A name is an NQN.
/// <para>A hash of name and number selects one of <see cref="Lists"/> keys. Its value has the newest entries first,
/// each of 16 bytes: the hash and the image, little-endian. So the history is bounded without upkeep. With large
/// blocks an image counts as another one: its id has bit 63 set. A snapshot has a hash of both ids.</para></summary>
/// <param name="table">Begins the keys. The entries of one table displace none of another.</param>
internal sealed class NsidHistory(MonStore store, string table, int lists = NsidHistory.Lists,
    int entries = NsidHistory.EntriesOfList)
{
    public const int Lists = 4096;
    public const int EntriesOfList = 16;

    /// <summary>Lists of a tenant. Its part decides only their length, so a new part moves no entry.</summary>
    private const int ListsOfTenant = 64;

    private const int EntryBytes = 16;

    /// <summary>Stands in the place of the image if there were several, as versions up to 0.4.0 allowed.</summary>
    private const ulong Several = 0;

    /// <summary>The other table in which the pool may have entries, from before it became or ceased to be a
    /// tenant's.</summary>
    private NsidHistory? Earlier { get; init; }

    /// <summary>Returns the table for the subsystems of a pool. A tenant has its own.</summary>
    public static NsidHistory Of(MonStore store, string table, PoolId pool)
    {
        string own = TableOf(table, pool);
        return TenantPart.OfPool(store.Map, pool) is { IsTenant: true } part
            ? new(store, own, ListsOfTenant, (int)part.Of(Lists * EntriesOfList / ListsOfTenant))
            {
                Earlier = new(store, table),
            }
            : new(store, table) { Earlier = pool == default ? null : new(store, own, ListsOfTenant) };
    }

    /// <summary>True if a host may know another image under this number.</summary>
    public bool HadOther(string name, NamespaceInfo volume) =>
        (ImageOf(name, volume.Nsid) is { } had && had != IdOf(volume)) || Earlier?.HadOther(name, volume) is true;

    /// <summary>True if any image has had this number.</summary>
    public bool HadAny(string name, uint nsid) => (ImageOf(name, nsid) ?? Earlier?.ImageOf(name, nsid)) is not null;

    /// <summary>True if the number stands for this image, and no other.</summary>
    public bool IsLast(string name, NamespaceInfo volume) =>
        (ImageOf(name, volume.Nsid) ?? Earlier?.ImageOf(name, volume.Nsid)) == IdOf(volume);

    /// <summary>Notes that hosts have seen a volume under its number, beside those before it.</summary>
    public void Note(MonChanges changes, string name, NamespaceInfo volume) =>
        Set(changes, HashOf(name, volume.Nsid), volume.IsReused || HadOther(name, volume) ? Several : IdOf(volume));

    /// <summary>Takes over the entries of a pool that is being removed. Its names may be used again.</summary>
    public void Inherit(MonChanges changes, PoolId pool)
    {
        NsidHistory own = new(store, TableOf(table, pool), ListsOfTenant);
        for (ulong number = 0; number < ListsOfTenant; number++)
        {
            byte[] list = Stored(own.KeyOf(number << 32));
            for (int at = list.Length - EntryBytes; at >= 0; at -= EntryBytes)
            {
                ulong hash = BinaryPrimitives.ReadUInt64LittleEndian(list.AsSpan(at)), image = ImageAt(list, at);
                Set(changes, hash, (ImageOf(hash) ?? image) == image ? image : Several);
            }
        }
    }

    private static string TableOf(string table, PoolId pool) =>
        StoreKeys.OfTenant(StoreKeys.NsidHistory, pool) + table[StoreKeys.NsidHistory.Length..];

    private void Set(MonChanges changes, ulong hash, ulong image)
    {
        string key = KeyOf(hash);
        byte[] list = changes.Entries.TryGetValue(key, out byte[]? changed) ? changed! : Stored(key);
        int at = Find(list, hash);
        if (at == 0 && ImageAt(list, at) == image) { return; }
        byte[] now = at < 0 ? [.. new byte[EntryBytes], .. list]
            : [.. new byte[EntryBytes], .. list.AsSpan(0, at), .. list.AsSpan(at + EntryBytes)];
        BinaryPrimitives.WriteUInt64LittleEndian(now, hash);
        BinaryPrimitives.WriteUInt64LittleEndian(now.AsSpan(sizeof(ulong)), image);
        changes.Put(key, now[..Math.Min(now.Length, entries * EntryBytes)]);
    }

    private ulong? ImageOf(string name, uint nsid) => ImageOf(HashOf(name, nsid));

    private ulong? ImageOf(ulong hash)
    {
        byte[] list = Stored(KeyOf(hash));
        return Find(list, hash) is >= 0 and int at ? ImageAt(list, at) : null;
    }

    private static ulong IdOf(NamespaceInfo volume) =>
        (volume.Snapshot == 0 ? volume.Image.Value : Mix.Pair(volume.Image.Value, volume.Snapshot) >> 1)
            | (volume.HasLargeBlocks ? NamespaceInfo.LargeBlocks : 0);

    private byte[] Stored(string key) => store.TryGet(key, out StoreValue value) ? value.Bytes : [];

    private string KeyOf(ulong hash) =>
        table + ((hash >> 32) % (ulong)lists).ToString("x3", CultureInfo.InvariantCulture);

    private static int Find(byte[] list, ulong hash)
    {
        for (int at = 0; at + EntryBytes <= list.Length; at += EntryBytes)
        {
            if (BinaryPrimitives.ReadUInt64LittleEndian(list.AsSpan(at)) == hash) { return at; }
        }
        return -1;
    }

    private static ulong ImageAt(byte[] list, int at) =>
        BinaryPrimitives.ReadUInt64LittleEndian(list.AsSpan(at + sizeof(ulong)));

    /// <summary>FNV-1a of "NSID NAME". Stores keep it, so it never changes.</summary>
    private static ulong HashOf(string name, uint nsid)
    {
        ulong hash = 0xCBF29CE484222325;
        foreach (char c in string.Create(CultureInfo.InvariantCulture, $"{nsid} {name}"))
        {
            hash = unchecked((hash ^ c) * 0x100000001B3);
        }
        return hash;
    }
}
