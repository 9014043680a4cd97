using Fastblock.Roles.Vhost.Memory;

namespace Fastblock.Roles.Vhost.Virtio;

/// <summary>One of the three parts of a ring, in the address space of this process. Its region stays mapped while this
/// object holds it, even if the guest's memory table is replaced piece by piece.</summary>
internal sealed unsafe class RingPart(ulong userAddress, ulong bytes)
{
    private GuestRegion? _region;

    public byte* Start { get; private set; }

    /// <summary>Physical address in the guest, for the log of a guest that migrates.</summary>
    public ulong GuestAddress { get; private set; }

    /// <summary>Finds the part in the guest's current memory. If it is not found, the old place stays.</summary>
    /// <returns>False if it was never found.</returns>
    public bool TryLocate(GuestMemory memory)
    {
        // A region may claim to begin at an odd address. On arm64, an acquire or release there ends the process.
        if (memory.TryFindUser(userAddress, bytes, out GuestRegion? region, out ulong within)
            && within % sizeof(ushort) == 0)
        {
            region.Hold();
            Release();
            _region = region;
            Start = region.At(within, bytes);
            GuestAddress = region.Place.GuestAddress + within;
        }
        return _region is not null;
    }

    public void Release()
    {
        _region?.Drop();
        _region = null;
    }
}
