namespace Fastblock.Roles.Osd.Pg.Shares;

/// <summary>The part of an image's load that one operation holds until it ends.</summary>
/// <param name="Share">Null = the operation counts for no image.</param>
/// <param name="Period">Period of the gate in which the operation began.</param>
/// <param name="IsSample">True if its latency moves the bound.</param>
internal readonly record struct ShareCharge(ImageShare? Share, int Cost, long Period, bool IsSample);
