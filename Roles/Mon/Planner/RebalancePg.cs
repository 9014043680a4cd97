using System.Collections.Generic;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>A PG as <see cref="Rebalancer"/> sees it.</summary>
/// <param name="Shard">Shard of the PG while all OSDs have as many.</param>
/// <param name="Target">OSDs that should hold the PG at present.</param>
/// <param name="Holding">Other OSDs that have at least a part of its data.</param>
internal readonly record struct RebalancePg(int Shard, IReadOnlyList<OsdId> Target, IReadOnlyList<OsdId> Holding);
