namespace Fastblock.Roles.Client.Backups;

/// <summary>The place in a zone at which a verification goes on: a block in the layer of a turn. The default is the
/// zone's start.</summary>
/// <param name="LastTurn">Of the zone's newest layer at its start. Later ones are left out; 0 = none are.</param>
internal readonly record struct ZonePlace(ulong Turn, int Block, ulong LastTurn = 0);
