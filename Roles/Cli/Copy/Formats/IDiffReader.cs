using System.Collections.Generic;
using Fastblock.Roles.Client.Copy;

namespace Fastblock.Roles.Cli.Copy.Formats;

/// <summary>Reads one diff, or a chain as if it were one. Blocks.</summary>
internal interface IDiffReader : IDiskReader
{
    DiffHeader Header { get; }

    /// <summary>Null if there is none. Known after the first Begin; for a pipe, after the last Fill.</summary>
    DiffSeal? Seal { get; }

    /// <summary>Lists the extents from an offset on, without their data; none for a pipe. At the end of the list, the
    /// reader is at the beginning of the diff.</summary>
    IEnumerable<CopyExtent> ListExtents(long from);
}
