namespace Fastblock.Roles.Bench.Scale;

/// <summary>The size of the cluster that <see cref="ScaleBench"/> plays.</summary>
internal sealed record ScaleSite(int Osds, int Clients, int Images, int Pgs, int Seconds)
{
    /// <summary>A shell command that runs beside the full cluster; null = none.</summary>
    public string? Command { get; init; }

    public int OwnedByEach => Images / 2 / Clients;

    /// <summary>Leaves three hosts when one goes out.</summary>
    public int OsdsPerHost => int.Min(24, Osds / 4);
}
