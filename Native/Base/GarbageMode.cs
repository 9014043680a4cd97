using System.Runtime;

namespace Fastblock.Native.Base;

/// <summary>Chooses how this process collects old garbage.</summary>
internal static class GarbageMode
{
    /// <summary>Stops all threads for it. That takes the least memory, and no thread beside those on bound cores.
    /// </summary>
    public static void UseForSmallHeap() => GCSettings.LatencyMode = GCLatencyMode.Batch;

    /// <summary>Collects in the background. With 200,000 images, a stop would nearly cause elections.</summary>
    public static void UseForLargeHeap() => GCSettings.LatencyMode = GCLatencyMode.SustainedLowLatency;
}
