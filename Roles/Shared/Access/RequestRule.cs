namespace Fastblock.Roles.Shared.Access;

/// <summary>What clients and servers must know about a control request before it is carried out.</summary>
/// <param name="By">Server that answers.</param>
/// <param name="NeedsTicket">True for a command of a client that may change something. Requests of servers and workers
/// need none: they name the boot or the turn to which they belong.</param>
/// <param name="TakesId">True if the request takes a new id or generation for data. A restored store could give one
/// twice, so the request waits until an OSD has reported. Monitors are added without OSDs, too, and the recovery of a
/// PG waits for reports by itself.</param>
/// <param name="ListsPeers">True if the decision reads which peers are connected, and with which keys.</param>
internal readonly record struct RequestRule(AnsweredBy By, bool NeedsTicket, bool TakesId, bool ListsPeers)
{
    /// <summary>Right that an OSD demands. Monitors have their own table, <c>Demands</c>.</summary>
    public CommandRight Right { get; init; } = CommandRight.Admin;
}
