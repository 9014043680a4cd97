namespace Fastblock.Roles.Nbd;

/// <summary>The facts that a handshake needs for one option.</summary>
/// <param name="Name">Name of an export, unchecked; null asks for all names.</param>
internal readonly record struct ExportQuestion(string? Name, bool WithBitmaps = false);
