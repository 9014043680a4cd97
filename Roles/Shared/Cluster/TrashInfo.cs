namespace Fastblock.Roles.Shared.Cluster;

/// <summary>The stay of an image in the trash.</summary>
/// <param name="SinceMillis">Wall clock; not 0.</param>
/// <param name="EndsMillis">Wall clock at which the monitors remove the image; 0 = never.</param>
/// <param name="EndsUptimeMillis">Running time of the monitors that must have passed, too.</param>
internal sealed record TrashInfo(long SinceMillis, long EndsMillis, long EndsUptimeMillis);
