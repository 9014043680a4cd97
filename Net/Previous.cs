namespace Fastblock.Net;

/// <summary>What release 0.4.0 must be told, so that it works with this one. It takes a peer that omits any of this for
/// a still older release, and then silently hides images, or stops waiting for owners. This release reads none of it,
/// but for <see cref="IsOlder"/>. The next release deletes the file, and each line that names it.</summary>
internal static class Previous
{
    /// <summary>Feature bits of an OSD, for its hellos, boots and heartbeats.</summary>
    public const ulong OsdFeatures = 0x1_0007_2200_51FC;

    /// <summary>Feature bits of a monitor, for its hellos and for <c>mon_add</c>.</summary>
    public const ulong MonFeatures = 0x7_0824_0313_1800;

    /// <summary>Feature bits of a client, for its hellos, its requests for images, and the record of an owner.
    /// </summary>
    public const ulong ClientFeatures = 0x3_0000_0200_1800;

    /// <summary>Value of the fields that announce one ability, such as <c>knows_bands</c> or <c>writes_once</c>.
    /// </summary>
    public const bool Knows = true;

    /// <summary>Flag of a repair's answer: its checksums may be block sums.</summary>
    public const byte SumsInRepairAnswer = 2;

    /// <summary>The newest bit of 0.4.0, which all its roles announce.</summary>
    private const ulong NewestFeature = 1UL << 48;

    /// <summary>True if the feature bits of a peer with level 0 are those of a release before 0.4.0.</summary>
    public static bool IsOlder(ulong features) => (features & NewestFeature) == 0;
}
