using System.Collections.Generic;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>The running copies, as one step of rebalancing counts them. Copies that begin in the same step count,
/// too.</summary>
internal sealed class RecoveryLoad
{
    private readonly SortedDictionary<uint, int> _pgs = [];

    /// <summary>PGs that are copied to or from the OSD.</summary>
    public int PgsAt(OsdId osd) => _pgs.GetValueOrDefault(osd.Value);

    public void AddPg(OsdId osd, int by) => _pgs[osd.Value] = PgsAt(osd) + by;
}
