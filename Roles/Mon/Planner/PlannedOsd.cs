using System;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Mon.Planner;

/// <summary>The properties of an OSD that a plan depends on.</summary>
/// <param name="Weight">0 = the OSD gets nothing.</param>
internal readonly record struct PlannedOsd(OsdId Id, Guid Device, ulong Weight, string Host, string Rack, string Class);
