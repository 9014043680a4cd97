using System;

namespace Fastblock.Net.Transport;

/// <summary>Tells the connecting side to go on in a trunk.</summary>
/// <param name="Thread">Names the accepting thread. Connections with the same one can share a trunk.</param>
/// <param name="Ticket">Names this connection there; random, and valid once.</param>
internal sealed record TrunkOffer(Guid Thread, Guid Ticket);
