using Fastblock.Net.Transport;

namespace Fastblock.Roles.Shared.Access;

/// <summary>What servers must know about a control request before they carry it out.</summary>
/// <param name="Right">Right that the caller needs, whichever server answers.</param>
/// <param name="By">Server that answers.</param>
/// <param name="TakesId">True if the request takes a new id or generation for data. A restored store could give one
/// twice, so the request waits until an OSD has reported. Monitors are added without OSDs, too, and the recovery of a
/// PG waits for reports by itself.</param>
/// <param name="ListsPeers">True if the decision reads which peers are connected, and with which keys.</param>
internal readonly record struct RequestRule(CommandRight Right, AnsweredBy By, bool TakesId, bool ListsPeers);
