using System.Globalization;
using Fastblock.Native.Base;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.Store;

/// <summary>Keys of the store outside the cluster map (MapKeys).</summary>
internal static class StoreKeys
{
    /// <summary>Counters of ids, 8 bytes little-endian: the next one to give out.</summary>
    public const string Counters = "seq/";
    public const string NextMon = "seq/mon";
    public const string NextOsd = "seq/osd";
    public const string NextPool = "seq/pool";
    public const string NextImage = "seq/image";
    public const string NextIncarnation = "seq/incarnation";
    public const string NextRequest = "seq/request";

    /// <summary>New owner generations are above this number. It is set if the store was once behind, when others had
    /// been given out.</summary>
    public const string LeastGeneration = "seq/generation";

    /// <summary>Epoch of the newest map known in the cluster, 8 bytes little-endian. This store is older, and
    /// nothing is served from it.</summary>
    public const string Behind = "behind";

    /// <summary>Mark of a store from a backup that the OSDs have not confirmed: see RestoredStore.</summary>
    public const string Restored = "restored";

    /// <summary>Mark of a store that may lack the newest permits of pairs: see PermitRules.</summary>
    public const string PermitsInDoubt = "permits-in-doubt";

    /// <summary>Epoch and era of the copy that an unfinished recovery takes over, 8 bytes little-endian each.</summary>
    public const string RecoversEpoch = "recovers/epoch", RecoversEra = "recovers/era";

    /// <summary>First number that a store from a backup gives to an OSD, 8 bytes little-endian.</summary>
    public const string FirstOwnOsd = "seq/first-own-osd";

    /// <summary>AuthorityRecord: the secret that signs the certificates of nodes. Never leaves the monitors.</summary>
    public const string Authority = "secret/authority";

    /// <summary>Mark of a new cluster whose authority has to wait until all its monitors are known to understand
    /// keys.</summary>
    public const string AuthorityWanted = "secret/wanted";

    /// <summary>Public key of the authority of lost monitors, whose OSDs are admitted until 'mon recover' is done.
    /// </summary>
    public const string FormerAuthority = "secret/former";

    /// <summary>TurnRecord: the process that may restart servers now.</summary>
    public const string Turn = "turn";

    /// <summary>SettingList, by role or server: what `config set` has stored.</summary>
    public const string Config = "config/";

    /// <summary>HostSettingsRecord: the settings that every host gets when it joins.</summary>
    public const string HostSettings = "secret/hosts";

    /// <summary>Lists of the images that numbers of NVMe volumes have stood for: see NsidHistory.</summary>
    public const string NsidHistory = "nsid/";

    /// <summary>The same for gateways of one image.</summary>
    public const string NsidOffers = "nsid/offer/";

    /// <summary>WithdrawalsRecord: volumes that a gateway may still use for a removed host.</summary>
    public const string Withdrawals = "withdrawals";

    /// <summary>Outcomes of commands, by number.</summary>
    public const string Requests = "req/";

    public const string LabelPrefix = MapKeys.Labels;

    /// <summary>Returns the beginning of the keys that a tenant has to itself in a ring, such as "req/".</summary>
    public static string OfTenant(string ring, PoolId pool) =>
        string.Create(CultureInfo.InvariantCulture, $"{ring}pool/{pool.Value:x8}/");

    /// <summary>Returns the key of the mark that a pool was a tenant's, and may have such keys.</summary>
    public static string TenantMark(PoolId pool) => OfTenant(Counters, pool) + "tenant";

    /// <summary>Returns the key of a LabelRecord; snapshot 0 = the image.</summary>
    public static string Labels(ulong image, ulong snapshot) =>
        string.Create(CultureInfo.InvariantCulture, $"{LabelPrefix}{image:x16}/{snapshot:x16}");

    public static string Request(ulong number) => Requests + number.ToString("x16", CultureInfo.InvariantCulture);
}
