using System;

namespace Fastblock.Net.Transport;

/// <summary>The bits of <see cref="Hello.Features"/>: the purpose of a connection, or a setting of its sender. What a
/// release understands is told by its level (<see cref="Levels"/>). Each summary goes into the manual: one line of at
/// most 80 characters.</summary>
[Flags]
internal enum HelloFeatures : ulong
{
    None = 0,

    /// <summary>The connection is for a state transfer.</summary>
    StateTransferLink = 1UL << 0,

    /// <summary>The connection is for repairs.</summary>
    RepairLink = 1UL << 1,

    /// <summary>A monitor that has OpenSSL, and so can keep the authority, keys and rights.</summary>
    KeyRecords = 1UL << 18,

    /// <summary>A monitor that serves its metrics without a token.</summary>
    OpenMetrics = 1UL << 19,

    /// <summary>A client that serves no subsystems: its reads need not know their withdrawals.</summary>
    NoGateway = 1UL << 44,
}
