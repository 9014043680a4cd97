using System;
using System.Buffers;
using System.Globalization;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>Keys of the cluster map in the monitors' store. Numbers are fixed-width hex, so that the order of the keys
/// is the order of the numbers. docs/internals/wire-protocol-control.md lists them.</summary>
internal static class MapKeys
{
    /// <summary>Bit of the number of a view: the view hides no pool and no image.</summary>
    public const ulong ViewOfAllImages = 1UL << 33;

    /// <summary>The view that a client names when it widens a narrow watch. It differs from the one that the client
    /// gets, so everything is sent again.</summary>
    public const ulong NarrowView = ulong.MaxValue;

    public const string Prefix = "map/";
    public const string Cluster = "map/cluster";
    public const string Eras = "map/eras";
    public const string Osds = "map/osd/";
    public const string Pools = "map/pool/";
    public const string Pgs = "map/pg/";
    public const string Images = "map/image/";
    public const string Subsystems = "map/subsystem/";
    public const string Gateways = "map/gateway/";
    public const string Reservations = "map/reservation/";

    /// <summary>Clients and their rights, which only nodes see. Not below <see cref="Prefix"/>: an older version would
    /// show them to everybody.</summary>
    public const string Clients = "auth/";

    /// <summary>Key slots of encrypted images, which no watch shows.</summary>
    public const string ImageKeys = "key/";

    /// <summary>Records of snapshots, groups and schedules, which only nodes see.</summary>
    public const string SnapPrefix = "snap/";
    public const string Snapshots = "snap/of/";
    public const string Groups = "snap/group/";
    public const string Schedules = "snap/schedule/";

    /// <summary><see cref="SnapshotTable.UptimeMillis"/>, 8 bytes little-endian.</summary>
    public const string Uptime = "snap/uptime";

    /// <summary>Labels of images and snapshots, which only nodes watch.</summary>
    public const string Labels = "user/labels/";

    /// <summary>Notes of an OSD about its copy of the map. A version that does not know one deletes it.</summary>
    public const string CopyNotes = "copy/";

    /// <summary>The version that has written all records of the copy, as text.</summary>
    public const string CopyVersion = "copy/version";

    /// <summary>Mark of a copy that has all labels.</summary>
    public const string CopyHasLabels = "copy/labels";

    private static readonly SearchValues<char> HexDigits = SearchValues.Create("0123456789abcdef");

    /// <summary>Prefixes of a narrow watch without PGs.</summary>
    public static string[] AllButPgs => [Cluster, Eras, Osds, Pools, Images];

    public static bool IsLabels(string key) => key.StartsWith(Labels, StringComparison.Ordinal);

    public static bool IsSnap(string key) => key.StartsWith(SnapPrefix, StringComparison.Ordinal);

    public static string Snapshot(ulong image, ulong id) =>
        string.Create(CultureInfo.InvariantCulture, $"{Snapshots}{image:x16}/{id:x16}");

    public static string Group(ulong id) => Groups + id.ToString("x16", CultureInfo.InvariantCulture);

    public static string Schedule(ulong id) => Schedules + id.ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>True if the map of a watcher with this view may lack images.</summary>
    public static bool HidesImages(ulong view) => view != 0 && (view & ViewOfAllImages) == 0;

    public static string ImageKey(ImageId image) =>
        ImageKeys + image.Value.ToString("x16", CultureInfo.InvariantCulture);

    public static string Client(string name) => Clients + name;

    public static string Osd(OsdId id) => Osds + id.Value.ToString("x8", CultureInfo.InvariantCulture);
    public static string Pool(PoolId id) => Pools + id.Value.ToString("x8", CultureInfo.InvariantCulture);
    public static string Image(ImageId id) => Images + id.Value.ToString("x16", CultureInfo.InvariantCulture);

    public static string Subsystem(string nqn) => Subsystems + nqn;
    public static string Gateway(uint number) => Gateways + number.ToString("x8", CultureInfo.InvariantCulture);

    public static string Reservation(ImageId image) =>
        Reservations + image.Value.ToString("x16", CultureInfo.InvariantCulture);

    public static string Pg(PgId id) => Pgs + id.Pool.Value.ToString("x8", CultureInfo.InvariantCulture)
        + "/" + id.Number.ToString("x8", CultureInfo.InvariantCulture);

    public static bool TryParseOsd(string key, out OsdId id)
    {
        bool ok = TryHex(key, Osds, 8, out ulong value);
        id = new OsdId((uint)value);
        return ok;
    }

    public static bool TryParsePool(string key, out PoolId id)
    {
        bool ok = TryHex(key, Pools, 8, out ulong value);
        id = new PoolId((uint)value);
        return ok;
    }

    public static bool TryParseImage(string key, out ImageId id)
    {
        bool ok = TryHex(key, Images, 16, out ulong value);
        id = new ImageId(value);
        return ok;
    }

    public static bool TryParseSubsystem(string key, out string nqn)
    {
        bool ok = key.StartsWith(Subsystems, StringComparison.Ordinal);
        nqn = ok ? key[Subsystems.Length..] : "";
        return ok;
    }

    public static bool TryParseGateway(string key, out uint number)
    {
        bool ok = TryHex(key, Gateways, 8, out ulong value);
        number = (uint)value;
        return ok;
    }

    public static bool TryParseReservation(string key, out ImageId image)
    {
        bool ok = TryHex(key, Reservations, 16, out ulong value);
        image = new ImageId(value);
        return ok;
    }

    public static bool TryParseClient(string key, out string name)
    {
        bool ok = key.StartsWith(Clients, StringComparison.Ordinal);
        name = ok ? key[Clients.Length..] : "";
        return ok;
    }

    public static bool TryParsePg(string key, out PgId id)
    {
        id = default;
        if (key.Length != Pgs.Length + 17 || !key.StartsWith(Pgs, StringComparison.Ordinal)) { return false; }
        ReadOnlySpan<char> rest = key.AsSpan(Pgs.Length);
        if (rest[8] != '/') { return false; }
        if (!TryHex(rest[..8], out ulong pool) || !TryHex(rest[9..], out ulong number)) { return false; }
        id = new PgId(new PoolId((uint)pool), (uint)number);
        return true;
    }

    public static bool TryParseSnapshot(string key, out ImageId image, out ulong id)
    {
        (ulong value, id) = (0, 0);
        bool ok = key.Length == Snapshots.Length + 33 && key.StartsWith(Snapshots, StringComparison.Ordinal)
            && key[^17] == '/' && TryHex(key.AsSpan(^33..^17), out value) && TryHex(key.AsSpan(^16), out id);
        image = new ImageId(value);
        return ok;
    }

    public static bool TryParseGroup(string key, out ulong id) => TryHex(key, Groups, 16, out id);

    public static bool TryParseSchedule(string key, out ulong id) => TryHex(key, Schedules, 16, out id);

    private static bool TryHex(string key, string prefix, int digits, out ulong value)
    {
        value = 0;
        return key.Length == prefix.Length + digits && key.StartsWith(prefix, StringComparison.Ordinal)
            && TryHex(key.AsSpan(prefix.Length), out value);
    }

    /// <summary>Takes only the spelling that is written. Otherwise two keys could name one record.</summary>
    private static bool TryHex(ReadOnlySpan<char> digits, out ulong value) =>
        ulong.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out value)
        && !digits.ContainsAnyExcept(HexDigits);
}
