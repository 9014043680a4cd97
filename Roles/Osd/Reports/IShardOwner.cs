using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Access;
using Fastblock.Storage.Device;

namespace Fastblock.Roles.Osd.Reports;

/// <summary>The OSD as its shards see it. Safe to call from any shard's reactor.</summary>
internal interface IShardOwner
{
    /// <summary>Takes a shard's changes since its last report.</summary>
    void OnShardReport(ShardReport report);

    /// <summary>Sends answers of the shard's gates to the monitors at once.</summary>
    void OnGateReports(List<GateReport> reports);

    /// <summary>Asks the monitors to let replicas go on alone.</summary>
    /// <param name="onAnswer">Called once, on the shard's reactor, also if no monitor has answered.</param>
    void AskForPermits(PairPermitRequest request, Action<ControlReply> onAnswer);

    /// <summary>Ends this OSD, so that it is replaced: the shard's part of the device
    /// can no longer be written.</summary>
    void OnShardFailed(int shard, Errno status);

    /// <summary>Keys of this OSD, its peers and its clients; null = it knows no keys.</summary>
    NodeKeys? Keys { get; }

    /// <summary>Places for the state transfers of PGs that are led here.</summary>
    TransferSlots PlacesOut { get; }

    /// <summary>Places for the state transfers that replicas here receive.</summary>
    TransferSlots PlacesIn { get; }

    /// <summary>Trials of the device, which all shards share.</summary>
    DeviceTrials Trials { get; }

    /// <summary>Answers a client's request that concerns the whole process: log level, waiting.</summary>
    ControlReply OnProcessRequest(ControlRequest request);

    /// <summary>Answers 'osd grow'; null = this OSD has no process that could start anew.</summary>
    Func<Reactor, OsdGrowRequest, ReactorTask<ControlReply>>? GrowRequests => null;
}
