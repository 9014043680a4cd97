using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Events;

/// <summary>An event on its way into the log.</summary>
/// <param name="Code">Permanent, since scripts read it.</param>
/// <param name="Text">Never has a secret.</param>
internal sealed record NewEvent(EventRing Ring, string Code, string Text, HealthLevel Level = HealthLevel.HealthOk)
{
    /// <summary>Names a thing that may flap, such as "osd.3". Its events have a rate of their own. Empty =
    /// none.</summary>
    public string Subject { get; init; } = "";

    /// <summary>Name of the key that caused it; null = that of the command.</summary>
    public string? By { get; init; }

    /// <summary>The image that it concerns; null = none.</summary>
    public ImageInfo? Image { get; init; }
}
