using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport;
using Fastblock.Raft;
using Fastblock.Raft.Host;
using Fastblock.Raft.Host.Records;
using Fastblock.Roles.Migration;
using Fastblock.Roles.Osd.Outliers;
using Fastblock.Roles.Osd.Pg;
using Fastblock.Roles.Osd.Pg.Splits;
using Fastblock.Roles.Osd.Space;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Device;
using Fastblock.Storage.Kv;
using Fastblock.Storage.Label;
using Fastblock.Storage.Log;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Move;

namespace Fastblock.Roles.Osd.Shard;

/// <summary>Start and end of a shard. The start replays the log, applies the data of entries that may not be home yet,
/// and opens every PG. Until that is done, the shard asks no peer and answers no request.</summary>
internal sealed partial class OsdShard
{
    private readonly ReportTimer _reportTimer;

    /// <summary>Opens the shard's part of the device; <see cref="Serve"/> follows when all shards are open.
    /// Runs on the shard's reactor.</summary>
    /// <returns>Null, or what is wrong with the device, for the operator.</returns>
    public async ReactorTask<string?> StartAsync(DeviceLabel label)
    {
        Reactor.Buffers.GuaranteeShares();
        DeviceMeter meter = new(Reactor, Device, _owner.Trials);
        Part = new DevicePartition(Reactor, meter, label.PiecesOf(Index));
        ShardLayoutResult layout = await ShardLayout.OpenAsync(Reactor, Part, label, Index);
        if (layout.Status != LabelStatus.Ok) { return layout.Text; }
        Layout = layout.Layout!;
        if (Index == 0 && DeviceGrowth.SpareBytes(label, Device.SizeBytes) > 0)
        {
            Log.Warn(
                $"the device has grown to {Device.SizeBytes / Units.MiB} MiB, and this OSD continues with "
                    + $"{label.UsedBytes / Units.MiB} MiB of it: see 'fastblock osd grow {label.NodeId}'");
        }
        Errno migrated = await ShardMigration.RunAsync(Layout);
        if (migrated != Errno.None) { return $"shard {Index}: its superblock cannot be written ({migrated})"; }
        ReserveLog();
        Kv = new KvStore();
        RaftReplay replay = new();
        LogOpenResult opened = await DiskLog.OpenAsync(Reactor, Layout, _options.Log, replay, Kv);
        if (opened.Status != Errno.None) { return opened.Text; }
        SharedLog = opened.Log!;
        ObjectStoreOptions options = ObjectStoreOptions.For(Layout) with
        {
            MoveObjects = _options.MoveObjects,
            CrcCacheBytes = _options.ChecksumCacheBytes,
            EarlyBlocksMax = _options.EarlyBlocksMax,
            IdleNanos = _options.IdleNanos,
            IdleRequestsPerSecond = _options.IdleRequestsPerSecond,
        };
        Objects = new ObjectStore(Reactor, Layout, Kv, options)
        {
            ChecksumSource = Repairs,
            DamageSink = Repairs,
            OnWriteFailed = OnDeviceFailed,
            OnRoomWanted = TendPages,
        };
        Format = new ShardFormat(Layout, OnDeviceFailed);
        Space = new ShardSpace(Objects, SharedLog, Kv, Identity.Shards, _options.LeastReserveBytes);
        MeasureRoom();
        Mover = new ObjectMover(Objects);
        _tidier = new ObjectTidier(Objects, Mover);
        ObjectLoadResult? objects =
            SharedLog.IsDamaged ? await Objects.LoadWholeAsync(null, newestFirst: true) : Objects.Load();
        await NoteDamageAsync(replay);
        if (objects is not { } loaded) { return $"shard {Index}: the device cannot be read"; }
        SharedLog.UsePlaces(Objects);
        if (loaded.Damaged > 0)
        {
            Corruptions += (int)loaded.Damaged;
            Log.Error(
                $"shard {Index}: {loaded.Damaged} object records are damaged; their PGs are copied again from other "
                    + $"replicas");
        }
        Host = new RaftHost(Reactor, Transport, SharedLog, Kv, replay, HostOptions(), Reactor.Prng.Fork(), Log)
        {
            Gate = Copies,
            WhyTooOld = WhyTooOld,
            OnFailed = status =>
            {
                Objects.Durability.OnLogFailed(status); // ends every wait for the log
                _owner.OnShardFailed(Index, status);
            },
            IsGivenUp = IsGivenUp,
            OnRoleFrame = OnPeerFrame,
            OnPeerEnding = Pairs.LookSoon,
            OnLinkUp = link => Outliers.OnLinkUp(link),
        };
        Errno begun = await BeginRunAsync(replay);
        if (begun != Errno.None) { return $"shard {Index}: its superblock cannot be written ({begun})"; }
        Outliers = new OutlierWatch(this, meter, Log)
        {
            FloorNanos = _options.OutlierNanos,
            OnLooked = now =>
            {
                _forwarder.Look(now);
                _forwarded.Look();
            },
        };
        Digests = new ReplicaDigests(Identity.Id, Replicas, Objects, Repairs, Log);
        _control = NewControl();
        // Until the damage is settled, the next start decides like this one which of two records is older.
        Errno settled = loaded.Damaged > 0 ? await SettleRefusedAsync() : Errno.None;
        if (settled == Errno.None) { settled = await Host.SettleDamageAsync(); }
        if (settled != Errno.None) { return $"shard {Index}: the log cannot be written ({settled})"; }
        FindUnopened();
        string? wrong = OpenGroups();
        if (wrong is not null) { return wrong; }
        Copies.Aside.Recall();
        FindLeftovers();
        return null;
    }

    /// <summary>Records the run, with what a witness may remember of the one before although the log lacks it.
    /// </summary>
    private ReactorTask<Errno> BeginRunAsync(RaftReplay replay)
    {
        // Replicas that vote by their ends must not be those of an old copy.
        bool mayLackTail = SharedLog.IsDamaged && !replay.Ends.FollowDamageOf(SharedLog);
        // A witness that remembers a cut batch proves that it was promised. Doubts mend that, unless no other replica
        // has it. The device then counts as an old copy, so that the loss is an error.
        if (Host.HasCutOnlyCopy) { return Copies.Own.BeginRunAsync(mayLackTail, lastCutBatch: 0); }
        // An interrupted start has cut off a tail, and nothing tells how far that reached.
        mayLackTail |= SharedLog is { HasCutTail: true, IsCutTailKnown: false, LastCutBatch: 0 };
        return Copies.Own.BeginRunAsync(mayLackTail, SharedLog.LastCutBatch);
    }

    /// <summary>Takes part in the groups from now on. Clients must be able to connect right after the call: a shard may
    /// be asked to lead as soon as it has caught up.</summary>
    public void Serve()
    {
        if (Objects.Rebuild.PagesLeft + Objects.History.Rebuild.Left > 0) { RebuildAsync().Start(); }
        SharedLog.StartCleaner(Host, Mover);
        if (_isLogReserved) { SharedLog.StartPrewriting(); }
        Reactor.AddIterationHook(this);
        Reactor.Buffers.AddReclaimer(Stalls.OnShortage);
        RecallPeers();
        Host.Start();
        Copies.Start();
        Scrubs.Start();
        Outliers.Start();
        Reactor.Arm(_reportTimer, Reactor.NowNanos);
    }

    private async ReactorTask RebuildAsync()
    {
        (int pages, long began) = (Objects.Rebuild.PagesLeft, Reactor.NowNanos);
        string histories = Objects.History.Rebuild.Left is > 0 and var count ? $", with {count} histories" : "";
        Objects.Rebuild.Start();
        if (await Objects.Rebuild.WaitAsync() != Errno.None) { return; }
        long millis = (Reactor.NowNanos - began) / Units.NanosPerMilli;
        Log.Info($"shard {Index}: has read the places of {pages} scattered objects in {millis} ms{histories}");
    }

    /// <summary>Logs the damage that the replay found. The replay keeps what was lost; the groups concerned open as
    /// damaged.</summary>
    private async ReactorTask NoteDamageAsync(RaftReplay replay)
    {
        foreach (LogCorruption corruption in replay.Corruptions)
        {
            if (await SpentPayloads.ContainAsync(SharedLog, Kv, Objects, corruption)) { continue; }
            Corruptions++;
            Log.Error($"shard {Index}: the log is damaged: {corruption}");
        }
    }

    /// <summary>Deletes the records that the object store has refused. First marks in the log the groups whose state is
    /// incomplete without them.</summary>
    private async ReactorTask<Errno> SettleRefusedAsync()
    {
        // The child of an unfinished fork gets the mark from its parent.
        Errno status = await Host.MarkIncompleteAsync(id => Objects.Refused.IsIncomplete(id)
            || (ReplicaFork.UnfinishedOf(Kv, id) is { } child && Objects.Refused.IsIncomplete(child)));
        if (status == Errno.None) { status = await Objects.Refused.DeleteAsync(); }
        return status == Errno.NoSpace ? Errno.None : status; // the next start finds the same records again
    }

    private RaftHostOptions HostOptions() => new()
    {
        Self = Self,
        Instance = Identity.Device,
        Role = PeerRole.Osd,
        Cluster = Identity.Cluster,
        Shard = (ushort)Index,
        Keys = Keys,
        ElectionTimeoutNanos = _options.ElectionTimeoutNanos,
        HeartbeatNanos = _options.RaftHeartbeatNanos,
        Lease = _options.Lease,
        LogsEnds = true,
        ClockMayStop = _options.ClockMayStop,
    };

    private ShardControl NewControl() => new(
        Identity.Id, Map, Replicas, () => LedPgs, ImageRoom, Digests, Scrubs, Keys, _owner.OnProcessRequest)
    {
        Probe = new ShardProbe(Reactor, SharedLog, Part, Device, () => _options.Lease && !_options.ClockMayStop)
        {
            HasFallenBack = _options.HasFallenBack,
        },
        DescribeReplica = DescribeReplica,
        MapPage = MapPage,
        Grow = _owner.GrowRequests is { } grow ? request => grow(Reactor, request) : null,
    };

    private string? OpenGroups()
    {
        foreach (StoredGroup stored in Host.Stored)
        {
            if (OpenGroup(stored) is { } wrong) { return wrong; }
        }
        return null;
    }

    private string? OpenGroup(StoredGroup stored)
    {
        if (!TryGetMeta(stored.Id, out PgMeta meta)) { return null; } // FindUnopened has noted it
        PgReplica pg = new(this, stored.Id, (int)meta.BlocksPerObject)
        {
            FollowedEpoch = meta.FollowedEpoch,
            IsDurable = true,
        };
        if (!pg.TryLoadState(Kv)) { return $"shard {Index}: the stored state of pg {stored.Id} cannot be read"; }
        Errno status = Host.OpenGroup(stored, pg, new LogIndex(pg.Sessions.Applied), out RaftGroup? group);
        if (status != Errno.None) { return $"shard {Index}: pg {stored.Id} cannot be opened ({ErrnoText.Of(status)})"; }
        (pg.Group, pg.LastIndexAtStart) = (group, group!.LastIndex);
        Replicas.Add(stored.Id, pg);
        return null;
    }

    /// <summary>Ends cleanly: takes no more requests, and records in the log that everything before is
    /// durable.</summary>
    public async ReactorTask StopAsync()
    {
        Reactor.Disarm(_reportTimer);
        Reactor.Disarm(_retryMap);
        Reactor.Disarm(_settleOn);
        Reactor.Disarm(Pairs);
        Copies.Stop();
        MapCopy?.Stop();
        _tidier?.Stop();
        Repairs.Stop();
        Scrubs.Stop();
        Outliers.Stop();
        Host.Stop();
        for (int i = _clients.Count - 1; i >= 0; i--) { _clients[i].Close(); }
        Host.LogEnds();
        _ = await SharedLog.CloseAsync();
    }
}
