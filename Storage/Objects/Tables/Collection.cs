using System.Runtime.InteropServices;

namespace Fastblock.Storage.Objects.Tables;

/// <summary>The objects of one image in one group: a list of onodes, and what they use.</summary>
[StructLayout(LayoutKind.Sequential)]
internal struct Collection
{
    public ulong Group;
    public ulong Image;

    /// <summary>Raft index at which the image was removed from the group, 0 = never:
    /// older entries are skipped.</summary>
    public ulong PurgedAt;

    /// <summary>Objects that exist.</summary>
    public long Objects;

    /// <summary>Units held or promised.</summary>
    public long Aus;

    /// <summary>Pages that the objects' histories take.</summary>
    public long KeptPages;

    public uint FirstOnode;
    public uint Onodes;
    public uint NextInGroup;
    public uint PrevInGroup;

    /// <summary>True if the purge record must be written or deleted. The collection
    /// is then in the dirty queue.</summary>
    public bool Dirty;

    /// <summary>True if a purge record exists.</summary>
    public bool Recorded;

    /// <summary>True if a record of lost ranges exists, or has to be written or deleted.</summary>
    public bool HasLostRanges;

    /// <summary>True if the collection may have empty objects. If not, <see cref="ObjectStore.ForgetBelow"/> need not
    /// look for them among 100,000s of others. The log's cleaner often waits for that call.</summary>
    public bool MayHaveEmpty;

    /// <summary>Number of times that this search was put off.</summary>
    public byte PutOff;
}
