using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Mon.Settings;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>The running copies, as one step of rebalancing counts them. Copies that begin in the same step count, too.
/// A small PG takes only a part of a place: its move mostly waits for the monitors.</summary>
internal sealed class RecoveryLoad(MonOptions options)
{
    /// <summary>Number of empty PGs that share a place.</summary>
    private const int PartsOfPlace = 128;

    private readonly Dictionary<OsdId, int> _parts = []; // looked up only

    /// <summary>True if the copies to and from the OSD take all its places.</summary>
    public bool IsBusy(OsdId osd) => _parts.GetValueOrDefault(osd) >= options.MaxRecoveries * PartsOfPlace;

    /// <param name="by">1 = a copy of a PG with that many bytes begins; -1 = it ends.</param>
    public void AddPg(OsdId osd, long bytes, int by)
    {
        int parts = bytes >= options.PlaceBytes ? PartsOfPlace : 1 + (int)(bytes * PartsOfPlace / options.PlaceBytes);
        _parts[osd] = _parts.GetValueOrDefault(osd) + (by * parts);
    }
}
