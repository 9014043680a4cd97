using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Google.Protobuf;

namespace Fastblock.Roles.Shared.Cluster;

/// <summary>The cluster itself. Fixed when the cluster is created, except for its monitors and settings.</summary>
internal sealed record ClusterInfo
{
    public Guid Uuid { get; init; }

    /// <summary>Default number of shards of new OSDs.</summary>
    public int Shards { get; init; }

    /// <summary>Switches of the operator: ClusterFlag values.</summary>
    public ulong Flags { get; init; }

    /// <summary>Silence of a leader, of a PG or of the monitors, after which its followers elect
    /// another one; 0 = the default.</summary>
    public int ElectionMillis { get; init; }

    public long CreatedMillis { get; init; }

    /// <summary>Monitors in ascending order of their ids.</summary>
    public IReadOnlyList<MonInfo> Mons { get; init; } = [];

    /// <summary>Key that signs the certificates of nodes; none = no node has one.</summary>
    public PublicKey Authority { get; init; }

    /// <summary>Treatment of peers without a key.</summary>
    public AuthMode Auth { get; init; }

    /// <summary>True if the operator has chosen a cluster that begins without an administrator.</summary>
    public bool WasMadeOpen { get; init; }

    /// <summary>Level that all servers have; see <see cref="Levels"/>.</summary>
    public uint Level { get; init; }

    /// <summary>True if no server of the previous release can take part, so that this release may use its new entries,
    /// requests and stored fields.</summary>
    public bool HasOwnLevel => Level >= Levels.Own;

    /// <summary>Wall clock of the upgrade after which each PG must scrub its blocks with plain CRCs once; 0 = none is
    /// left.</summary>
    public long ScrubDueMillis { get; init; }

    /// <summary>Revision of the last change of this record.</summary>
    public Epoch Changed { get; init; }

    /// <returns>False if the bytes are no valid record.</returns>
    public static bool TryRead(ReadOnlySpan<byte> bytes, Epoch changed, out ClusterInfo info)
    {
        info = new ClusterInfo();
        if (!ProtoReader.TryParse(ClusterRecord.Parser, bytes, out ClusterRecord record)) { return false; }
        if (!UuidBytes.TryRead(record.Uuid, out Guid uuid) || uuid == Guid.Empty) { return false; }
        if (record.Shards is 0 or > ClusterLimits.MaxShards) { return false; }
        List<MonInfo> mons = [];
        foreach (MonRecord mon in record.Mons)
        {
            if (!MonInfo.TryRead(mon, out MonInfo? known)) { return false; }
            mons.Add(known);
        }
        info = new ClusterInfo
        {
            Uuid = uuid,
            Shards = (int)record.Shards,
            Flags = record.Flags,
            ElectionMillis = (int)Math.Min(record.ElectionMs, ClusterLimits.MaxElectionMillis),
            CreatedMillis = record.CreatedMs,
            Mons = mons,
            Authority = PublicKey.TryRead(record.Authority.Span, out PublicKey authority) ? authority : default,
            // an unknown mode is one of a newer version, and surely not laxer
            Auth = record.Auth is AuthMode.AuthOff or AuthMode.AuthOptional ? record.Auth : AuthMode.AuthRequired,
            WasMadeOpen = record.MadeOpen,
            Level = record.Level,
            ScrubDueMillis = record.ScrubDueMs,
            Changed = changed,
        };
        return true;
    }

    public MonInfo? FindMon(MonId id) => FindMon(mon => mon.Id == id);

    public MonInfo? FindMon(Func<MonInfo, bool> fits)
    {
        foreach (MonInfo mon in Mons)
        {
            if (fits(mon)) { return mon; }
        }
        return null;
    }

    public bool Has(ClusterFlag flag) => (Flags & (ulong)flag) != 0;

    public ClusterInfo With(ClusterFlag flag) => this with { Flags = Flags | (ulong)flag };

    /// <returns>Null if a monitor or OSD of that level may take part, otherwise the reason.</returns>
    public string? WhyNotLevel(uint level, string server) => level >= Level ? null
        : $"the cluster has been upgraded, and {server} runs an older release: upgrade fastblock there";

    /// <summary>The same for a request that brings the feature bits, too: it may have passed an older monitor.
    /// </summary>
    public string? WhyNotRelease(uint level, ulong features, string server) =>
        Levels.WhyNot(level, features, server) ?? WhyNotLevel(level, server);

    public byte[] ToBytes()
    {
        ClusterRecord record = new()
        {
            Uuid = UuidBytes.ToBytes(Uuid),
            Shards = (uint)Shards,
            Flags = Flags,
            ElectionMs = (uint)ElectionMillis,
            CreatedMs = CreatedMillis,
            Authority = KeyBytes.Of(Authority),
            Auth = Auth,
            MadeOpen = WasMadeOpen,
            Level = Level,
            ScrubDueMs = ScrubDueMillis,
        };
        foreach (MonInfo mon in Mons) { record.Mons.Add(mon.ToRecord()); }
        return record.ToByteArray();
    }
}
