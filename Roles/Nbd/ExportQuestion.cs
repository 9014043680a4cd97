namespace Fastblock.Roles.Nbd;

/// <summary>The facts that a handshake needs for one option.</summary>
/// <param name="Name">Name of an export, unchecked; null asks for all names.</param>
/// <param name="Chosen">The bitmap that the client has set. Its snapshot is kept open with the export.</param>
/// <param name="ChosenFor">The export for which it was set.</param>
internal readonly record struct ExportQuestion(string? Name, bool WithBitmaps = false, DirtyBitmap? Chosen = null,
    NbdExport? ChosenFor = null);
