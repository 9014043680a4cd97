using Fastblock.Native.Base;

namespace Fastblock.Storage.Objects;

/// <summary>Receives every damaged object that is found while a store is loaded or checked. A group with a damaged
/// object must get it from another replica before it counts as complete.</summary>
internal interface IObjectDamageSink
{
    /// <param name="group">Group and object; 0 where unknown.</param>
    /// <param name="block">First block concerned, -1 = the whole object.</param>
    void OnDamage(PgId group, ObjectId obj, ObjectDamage damage, int block);

    /// <summary>Receives a bad block that only snapshots up to <paramref name="stamp"/> have.</summary>
    void OnBadKeptBlock(PgId group, ObjectId obj, int block, ulong stamp) =>
        OnDamage(group, obj, ObjectDamage.BadHistory, block);
}
