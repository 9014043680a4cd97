namespace Fastblock.Storage.Device;

/// <summary>The note that a <see cref="DeviceMeter"/> leaves on a request in flight.</summary>
/// <param name="Number">Number of the request among those of its kind; 0 = no meter waits for it.</param>
/// <param name="IsAlone">True if a trial has let the request run alone.</param>
internal readonly record struct MeterStamp(long Number, long StartedNanos, bool IsAlone);
