namespace Fastblock.Roles.Client.Backups;

/// <summary>The place in a zone at which a verification goes on: a block in the layer of a turn. The default is the
/// zone's start.</summary>
internal readonly record struct ZonePlace(ulong Turn, int Block);
