using System.Collections.Generic;
using System.Text;
using Fastblock.Native.Base;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using static Fastblock.Net.Proto.ControlRequest;

namespace Fastblock.Roles.Mon.Events;

/// <summary>Describes the changes that the map does not show: those of keys, and those of other commands.</summary>
internal static class CommandEvents
{
    /// <summary>Adds the events of the keys that a transaction changes. They name a client, never its key.</summary>
    public static void AddOfKeys(List<NewEvent> events, MonStore store, MonChanges changes, bool isAsked)
    {
        foreach ((string key, byte[]? value) in changes.Entries)
        {
            if (!MapKeys.TryParseClient(key, out string name)) { continue; }
            AuthRecord? old = store.TryGet(key, out StoreValue stored) ? Read(stored.Bytes) : null, now = Read(value);
            string rank = now is not null && (now.May & (ulong)AuthRight.Admin) != 0 ? ", as an administrator" : "";
            bool isOfAdmin = (((old?.May ?? 0) | (now?.May ?? 0)) & (ulong)AuthRight.Admin) != 0;
            if (now is null) { Add("KEY_REMOVED", isAsked ? "was removed" : "has expired"); }
            else if (old is null) { Add("KEY_ADDED", $"was added{rank}"); }
            else if (!old.Keys.Equals(now.Keys))
            {
                Add("KEY_ROTATED", now.Keys.Count > 1 ? "has a new key beside the old one" : "has only its new key");
            }
            else if (!old.Equals(now)) { Add("KEY_RIGHTS", $"has other rights{rank}"); }

            void Add(string code, string text) => events.Add(
                new NewEvent(isOfAdmin ? EventRing.Administrators : EventRing.Admin, code, $"client {name} {text}"));
        }
    }

    /// <summary>Returns the event of a command that has changed something and has no other event. A command without a
    /// line here gets one with its name alone: its arguments may be secrets.</summary>
    /// <returns>Null for the daily requests of servers and clients.</returns>
    public static NewEvent? Of(ControlRequest request, ClusterMap map) => request.CommandCase switch
    {
        CommandOneofCase.OsdNew or CommandOneofCase.OsdBoot or CommandOneofCase.OsdStop or CommandOneofCase.NodeKey
            or CommandOneofCase.ImageAcquire or CommandOneofCase.ImageRelease or CommandOneofCase.GatewayAnnounce
            or CommandOneofCase.ImageOffer or CommandOneofCase.ImageProgress
            or CommandOneofCase.ImageAttach or CommandOneofCase.ImageDetach => null,
        CommandOneofCase.LabelChange or CommandOneofCase.ImageRenew or CommandOneofCase.PairPermit => null,
        CommandOneofCase.WorkPoll or CommandOneofCase.JobStep or CommandOneofCase.SeriesChange
            or CommandOneofCase.MirrorChange => null,
        CommandOneofCase.GroupChange => SnapshotEvents.Of(map, request.GroupChange),
        CommandOneofCase.ScheduleChange => SnapshotEvents.Of(map, request.ScheduleChange),
        CommandOneofCase.SchedulePause => SnapshotEvents.Of(map, request.SchedulePause),
        CommandOneofCase.Reservation => request.Reservation.Action is ReservationAction.ReservationPreempt
            or ReservationAction.ReservationClear
            ? OfImage(map, request.Reservation.Image, "RESERVATION_TAKEN", "had its reservation preempted or cleared")
            : null,
        CommandOneofCase.ImageKeyChange =>
            OfImage(map, request.ImageKeyChange.Image, "IMAGE_KEYS", "has other keys that open it"),
        CommandOneofCase.PgRecover when !request.PgRecover.ClearMark => new NewEvent(EventRing.Cluster, "PG_RECOVERED",
            $"pg {new PgId(request.PgRecover.Pg)} "
                + (request.PgRecover.Empty ? "starts over, empty" : $"continues from osd.{request.PgRecover.From}"),
            HealthLevel.HealthWarn),
        CommandOneofCase.SubsystemCreate => OfSubsystem(request.SubsystemCreate.Subsystem, "was made"),
        CommandOneofCase.SubsystemRemove => OfSubsystem(request.SubsystemRemove.Subsystem, "was removed"),
        CommandOneofCase.SubsystemSet =>
            OfSubsystem(request.SubsystemSet.Subsystem, $"belongs to pool {request.SubsystemSet.Pool}"),
        CommandOneofCase.NamespaceAdd => OfSubsystem(request.NamespaceAdd.Subsystem,
            $"serves {request.NamespaceAdd.Pool}/{request.NamespaceAdd.Image}"),
        CommandOneofCase.NamespaceRemove when request.NamespaceRemove is var gone => OfSubsystem(gone.Subsystem,
            $"no longer serves {(gone.Image.Length > 0 ? $"{gone.Pool}/{gone.Image}" : $"namespace {gone.Nsid}")}"),
        CommandOneofCase.SubsystemHost when request.SubsystemHost is var host => OfSubsystem(host.Subsystem,
            $"{(host.Deny ? "denies" : "allows")} {(host.AnyHost ? "any host" : host.Host)}"),
        CommandOneofCase.Withdrawal => request.Withdrawal.Told.Count == 0 ? null
            : OfSubsystem(request.Withdrawal.Subsystem, "has had volumes fenced against its removed hosts"),
        CommandOneofCase.HostSecret =>
            OfSubsystem(request.HostSecret.Subsystem, $"has new secrets for {request.HostSecret.Host?.Host}"),
        CommandOneofCase.GatewayForget =>
            new NewEvent(EventRing.Cluster, "GATEWAY_REMOVED", $"gateway {request.GatewayForget.Name} was forgotten"),
        CommandOneofCase.Turn when request.Turn is var turn =>
            new NewEvent(EventRing.Cluster, turn.Release ? "RESTART_ENDED" : "RESTART_BEGUN",
                $"{(turn.Host.Length > 0 ? turn.Host : "a host")} {(turn.Release ? "gave back" : "took")} the turn "
                    + "to restart its servers"),
        CommandOneofCase.ConfigSet when request.ConfigSet is var set => set.Unset
            ? new NewEvent(EventRing.Cluster, "CONFIG_UNSET", $"{set.Name} of {set.Target} was unset")
            : new NewEvent(EventRing.Cluster, "CONFIG_SET", $"{set.Name} of {set.Target} was set to {set.Value}"),
        _ => new NewEvent(EventRing.Admin, "COMMAND", Words(request.CommandCase.ToString())),
    };

    private static AuthRecord? Read(byte[]? bytes) =>
        bytes is not null && ProtoReader.TryParse(AuthRecord.Parser, bytes, out AuthRecord record) ? record : null;

    private static NewEvent? OfImage(ClusterMap map, ulong id, string code, string text) =>
        map.TryGetImage(new ImageId(id), out ImageInfo? image)
            ? new NewEvent(EventRing.Images, code, $"image {map.FullName(image.Id)} {text}")
            {
                Image = image,
            }
            : null;

    private static NewEvent OfSubsystem(string name, string text) =>
        new(EventRing.Admin, "SUBSYSTEM_CHANGED", $"subsystem {name} {text}");

    /// <summary>Makes "pg recover" of "PgRecover".</summary>
    private static string Words(string name)
    {
        StringBuilder words = new();
        foreach (char letter in name)
        {
            _ = words.Append(char.IsUpper(letter) && words.Length > 0 ? " " : "").Append(char.ToLowerInvariant(letter));
        }
        return words.ToString();
    }
}
