using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Pg.Scrub;
using Fastblock.Roles.Osd.Reports;
using Fastblock.Roles.Shared.Access;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Osd.Shard;

/// <summary>Control requests from clients: for people and tools, not for the I/O path. It keeps no state.
/// <para>Invariants: no request is served before its right is checked. A request that is served gets one reply, or its
/// connection ends.</para></summary>
/// <param name="led">Returns the PGs that the shard leads now.</param>
/// <param name="askProcess">Answers the requests that concern the whole process.</param>
internal sealed class ShardControl(
    OsdId osd, ClusterMap map, OrderedTable<PgId, PgReplica> replicas, Func<IEnumerable<PgId>> led, ImageRoom room,
    ReplicaDigests digests, ScrubDriver scrubs, NodeKeys? keys, Func<ControlRequest, ControlReply> askProcess)
{
    public required ShardProbe Probe { private get; init; }

    /// <summary>Describes a replica, or the remains of one that cannot be opened.</summary>
    public required Func<PgId, ControlReply> DescribeReplica { private get; init; }

    /// <summary>Returns a page of the stored copy of the map.</summary>
    public required Func<OsdMapRequest, ControlReply> MapPage { private get; init; }

    /// <summary>Answers 'osd grow'; null = this OSD cannot grow.</summary>
    public Func<OsdGrowRequest, ReactorTask<ControlReply>>? Grow { private get; init; }

    public void OnFrame(IConnection connection, in Frame frame)
    {
        if (!ControlCodec.TryParse(frame.Body, out ControlMessage message)
            || message.BodyCase is not ControlMessage.BodyOneofCase.Request)
        {
            connection.Close(Errno.Protocol);
            return;
        }
        if (MayAsk(connection.PeerHello.Identity, message.Request))
        {
            AnswerAsync(connection, message.Id, message.Request).Start();
            return;
        }
        string? who = connection.PeerHello.Identity?.Name;
        // The client may not learn the name of an image that it has given by its number.
        string advice = new ImageRights(keys, connection.PeerHello.Identity).PartIn(map).IsTenant
            ? "it is a tenant's key; ask an administrator"
            : message.Request.ImageUsage is null && who is not null ? RightsAdvice.ForAdmin(who)
            : RightsAdvice.Grant(who, "--read POOL/IMAGE");
        _ = ControlCodec.TrySendReply(connection, message.Id, ControlCodec.Reply(ControlStatus.StatusPermission,
            $"{who ?? "a client without a key"} has no right to ask osd.{osd.Value} that: {advice}"));
    }

    private async ReactorTask AnswerAsync(IConnection connection, ulong id, ControlRequest request)
    {
        ControlReply reply = request.CommandCase switch
        {
            ControlRequest.CommandOneofCase.ImageUsage => new() { ImageUsageResult = UsageOf(request.ImageUsage) },
            ControlRequest.CommandOneofCase.PgDigest => await digests.ComputeAsync(new PgId(request.PgDigest.Pg)),
            ControlRequest.CommandOneofCase.PgReplica => DescribeReplica(new PgId(request.PgReplica.Pg)),
            ControlRequest.CommandOneofCase.PgScrub =>
                BeginScrub(new PgId(request.PgScrub.Pg), request.PgScrub.Salvages),
            ControlRequest.CommandOneofCase.OsdMap => MapPage(request.OsdMap),
            ControlRequest.CommandOneofCase.Probe => Probe.Answer(request.Probe),
            ControlRequest.CommandOneofCase.OsdGrow when Grow is not null => await Grow(request.OsdGrow),
            _ => askProcess(request),
        };
        if (connection.IsUp && ControlCodec.TrySendReply(connection, id, reply) != Errno.None)
        {
            connection.Close(Errno.NoBuffers);
        }
    }

    /// <summary>True if a peer may send this request.</summary>
    /// <param name="peer">What it has proved; null = it came without a key.</param>
    private bool MayAsk(PeerIdentity? peer, ControlRequest request)
    {
        if (keys is not { Known: var known } || known.Mode is AuthMode.AuthOff) { return true; }
        if (peer is null) { return known.Mode is AuthMode.AuthOptional; }
        if (peer.Role is PeerRole.Mon) { return true; }
        if (!known.Clients.TryFind(peer.Key, out ClientInfo? client)) { return false; }
        return client.IsAdmin || RequestRules.Of(request.CommandCase).Right switch
        {
            CommandRight.None => request.Probe is not { CountDevice: true }, // which shows the load of other clients
            // An image of a list may just have been freed. The answer leaves it out.
            CommandRight.Read => request.ImageUsage is { } usage && usage.Images.DefaultIfEmpty(usage.Image).All(id =>
                map.TryGetImage(new ImageId(id), out ImageInfo? image)
                    ? client.Allows(AuthLevel.Read, image.Pool, image.Id) : usage.Images.Count > 0),
            CommandRight.Admin when request.OsdGrow is not null => client.Has(AuthRight.Host)
                && map.TryGetOsd(osd, out OsdInfo? self) && HostClients.HostOf(client.Name) == self.Host,
            _ => false,
        };
    }

    private ControlReply BeginScrub(PgId id, bool salvages)
    {
        if (!replicas.TryGetValue(id, out PgReplica? pg) || pg.Group is not { IsLeader: true })
        {
            return ControlCodec.Reply(ControlStatus.StatusWrongState, $"osd.{osd.Value} does not lead pg {id}");
        }
        bool isNews = scrubs.Request(pg, salvages);
        return new ControlReply { PgScrubResult = new PgScrubResult { UnderWay = !isNews, Salvages = salvages } };
    }

    private ImageUsageResult UsageOf(ImageUsageRequest request)
    {
        ImageUsageResult result = request.Images.Count == 0 ? room.Count(led(), new ImageId(request.Image))
            : room.Count(led(), request.Images.Where(id => map.TryGetImage(new ImageId(id), out _)));
        result.Depths.AddRange(result.Pgs.Select(one =>
            replicas.TryGetValue(new PgId(one), out PgReplica? pg) && !pg.Splits.IsForking ? pg.Range.Depth : -1));
        return result;
    }
}
