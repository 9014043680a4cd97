using System.Collections.Generic;

namespace Fastblock.Roles.Nbd;

/// <summary>The answer to an <see cref="ExportQuestion"/>: an export, a list of names, or else a refusal.</summary>
internal sealed record ExportAnswer
{
    public NbdExport? Export { get; init; }

    /// <summary>Bitmaps of the export, the oldest first.</summary>
    public IReadOnlyList<DirtyBitmap> Bitmaps { get; init; } = [];

    public IReadOnlyList<string>? Names { get; init; }

    /// <summary>Type of the reply that refuses.</summary>
    public uint Error { get; init; } = NbdWire.REP_ERR_UNKNOWN;

    /// <summary>Reason for the refusal, which some clients show.</summary>
    public string Text { get; init; } = "";
}
