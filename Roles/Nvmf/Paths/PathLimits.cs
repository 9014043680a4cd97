using Fastblock.Native.Base;

namespace Fastblock.Roles.Nvmf.Paths;

/// <summary>Times of <see cref="HostPaths"/>.</summary>
internal sealed record PathLimits
{
    /// <summary>Maximum wait for the last writes of a controller that its host has lost. Then a new owner generation
    /// ends them.</summary>
    public long EndingNanos { get; init; } = Units.NanosPerSecond;

    /// <summary>Time for which a gateway that has lost a volume does not take it back, and for which a host keeps the
    /// controller that it has moved to. Hosts need it to read the new states of all their paths.</summary>
    public long SettleNanos { get; init; } = 500 * Units.NanosPerMilli;

    /// <summary>Pause before a host is sent away again that has read the log already: otherwise it would come back a
    /// thousand times a second.</summary>
    public long AwayNanos { get; init; } = 20 * Units.NanosPerMilli;

    /// <summary>Time without a move after which a volume returns to its preferred gateway. Doubles each time that the
    /// volume does not stay there, up to <see cref="CalmMaxNanos"/>.</summary>
    public long CalmNanos { get; init; } = 30 * Units.NanosPerSecond;

    /// <inheritdoc cref="CalmNanos"/>
    public long CalmMaxNanos { get; init; } = 3600 * Units.NanosPerSecond;

    /// <summary>A volume that leaves its preferred gateway earlier than this has not stayed there.</summary>
    public long ReturnNanos { get; init; } = 10 * Units.NanosPerSecond;

    /// <summary>First pause after an image could not be acquired; doubles up to <see cref="RetryMaxNanos"/>.</summary>
    public long RetryNanos { get; init; } = 50 * Units.NanosPerMilli;

    /// <inheritdoc cref="RetryNanos"/>
    public long RetryMaxNanos { get; init; } = Units.NanosPerSecond;

    /// <summary>Time without any host after which a gateway gives an image back.</summary>
    public long IdleNanos { get; init; } = 10 * Units.NanosPerSecond;

    /// <summary>Interval at which calm and idle volumes are looked for.</summary>
    public long TickNanos { get; init; } = Units.NanosPerSecond;

    /// <summary>True if hosts have no other gateway. They are then neither sent away, nor told of other
    /// volumes.</summary>
    public bool IsOnlyPath { get; init; }

    /// <summary>Number of moves to and fro within <see cref="ReturnNanos"/> each, after which one host id is reported
    /// as that of two machines.</summary>
    public int SwitchesOfTwins { get; init; } = 3;
}
