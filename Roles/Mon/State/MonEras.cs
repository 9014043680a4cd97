using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Mon.State;

/// <summary>
/// Tells whether a map that a client or OSD has seen came from this store. A revision alone is not enough. A restored
/// store continues from where its copy was made, and reaches the same numbers with other changes. So each leadership
/// begins with a change of its own, which records its first revision and a random number.
/// <code>
///   the cluster      | era a  1.. | era b  40..                 |   a client has seen epoch 90 of era b
///   an old copy      | era a  1.. | b 40..60 | era c  61..  120 |   here b ended at 60
/// </code>
/// </summary>
internal static class MonEras
{
    /// <summary>Number of eras that are remembered. Maps from before the oldest of them are trusted.</summary>
    private const int Most = 64;

    /// <summary>Returns the record with one more era.</summary>
    public static byte[] Begin(MonStore store, ulong id, ulong first)
    {
        ErasRecord eras = Read(store);
        if (eras.Eras.Count >= Most) { eras.Eras.RemoveAt(0); }
        eras.Eras.Add(new EraRecord { Id = id, First = first });
        return eras.ToByteArray();
    }

    /// <summary>Returns a record that forgets all earlier eras.</summary>
    /// <param name="incarnation">See <see cref="ClusterMap.RecoveredIncarnation"/>.</param>
    public static byte[] BeginAnew(ulong id, ulong first, ulong incarnation = 0)
    {
        ErasRecord eras = new() { RecoveredAt = first, RecoveredIncarnation = incarnation };
        eras.Eras.Add(new EraRecord { Id = id, First = first });
        return eras.ToByteArray();
    }

    /// <summary>True if a map of this epoch and era has changes that the store has not made.</summary>
    /// <param name="era">0 = unknown.</param>
    public static bool IsForeign(MonStore store, ulong epoch, ulong era)
    {
        if (epoch > store.Revision) { return true; }
        ErasRecord eras = Read(store);
        if (era == 0 || eras.Eras.Count == 0 || epoch < eras.Eras[0].First) { return false; }
        for (int i = 0; i < eras.Eras.Count; i++)
        {
            if (eras.Eras[i].Id == era) { return i + 1 < eras.Eras.Count && epoch >= eras.Eras[i + 1].First; }
        }
        return true;
    }

    private static ErasRecord Read(MonStore store)
    {
        bool isThere = store.TryGet(MapKeys.Eras, out StoreValue value)
            & ProtoReader.TryParse(ErasRecord.Parser, value.Bytes ?? [], out ErasRecord eras);
        return isThere ? eras : new ErasRecord();
    }
}
