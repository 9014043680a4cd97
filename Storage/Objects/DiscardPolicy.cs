using Fastblock.Storage.Blobs;

namespace Fastblock.Storage.Objects;

/// <summary>Decides how soon a shard gives freed units back to its device. docs/design/object-store.md.</summary>
internal sealed class DiscardPolicy(ObjectStore store) : IDiscardPolicy
{
    public bool AreClientsFirst => !IsSpaceWanted && !store.LoadWatch.IsIdle();

    private bool IsSpaceWanted => store.Budget.IsThin || store.Budget.IsStorageScarce;

    /// <remarks>Overwrites can free as many units as the data takes, and need them again. The cleaner frees up to a
    /// log's worth at once, which slow writers need long to use again.</remarks>
    public long CountSpareAus(bool areClientsFirst)
    {
        if (IsSpaceWanted) { return 0; }
        long aus = store.Blobs.UsedPages / store.Options.BlocksPerAu;
        return areClientsFirst ? aus : long.Min(aus, store.Options.LogBytes / store.Options.AuBytes);
    }
}
