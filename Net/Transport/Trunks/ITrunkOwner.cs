using System;

namespace Fastblock.Net.Transport.Trunks;

/// <summary>What a trunk needs of its reactor.</summary>
internal interface ITrunkOwner
{
    /// <summary>Has <see cref="Trunk.Send"/> called at the end of this iteration.</summary>
    void SendLater(Trunk trunk);

    /// <summary>Uses a ticket up.</summary>
    /// <returns>The channel that has waited for it; null = none.</returns>
    Channel? Claim(Guid ticket);
}
