namespace Fastblock.Roles.Nbd;

/// <summary>The bytes of an image that a command uses. The end is exclusive.</summary>
internal readonly record struct NbdRange(long StartBytes, long EndBytes);
