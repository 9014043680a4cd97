using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.OpenSsl;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon.Decisions.Osds;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Google.Protobuf;

namespace Fastblock.Roles.Mon;

/// <summary>
/// `mon recover`: brings an old store up to date with the newest copy of the map on any OSD's device.
/// <code>
///   ask the OSDs ──► revision raised above all that is known ──► the map's records, in parts ──►
///   counters raised, mark taken away
/// </code>
/// The mark stays until the last step. After an interruption, requests are still refused, and the same command starts
/// over.
/// </summary>
internal sealed class MapRecovery(Reactor reactor, MonFacts facts, Leadership leadership, CommandQueue queue,
    OldStoreGuard guard, NodeDialer dialer, Log log)
{
    /// <summary>Margin above the highest epoch that was reported. A client that is cut off, or an OSD that is down, may
    /// know a higher one.</summary>
    private const ulong EpochMargin = 1_000_000;
    private const ulong IdMargin = 16;
    private const ulong ImageMargin = 1000;
    private const ulong GenerationMargin = 1UL << 33;

    /// <summary>Bytes of the records in one transaction.</summary>
    private const int RecoverBytes = (int)Units.MiB;

    private const long HearOsdsNanos = 1500 * Units.NanosPerMilli;

    /// <summary>An OSD that was not heard for this long does not run.</summary>
    private const long RunsNanos = 10 * Units.NanosPerSecond;

    private const string OsdsAwayText = "most OSDs have not come to these monitors: start them. If they run, they do "
        + "not believe a monitor that is new, or that the cluster had removed: restart them once with --new-monitors "
        + "('fastblock restart --force --new-monitors' on their hosts). If they are lost for good, give --without-osds";

    private const string NoOsdYetText = "no OSD has come to these monitors yet";

    private readonly MonStore _store = facts.Store;
    private readonly SortedDictionary<uint, RefusedOsd> _refusedOsds = [];

    /// <summary>Time at which each OSD of the store has last tried to boot.</summary>
    private readonly Dictionary<OsdId, long> _comeOsds = [];

    /// <summary>True while a request is being carried out.</summary>
    private bool _isRunning;

    /// <summary>The last leadership that has queued steps of a recovery; null = none.</summary>
    private ulong? _queuedBy;

    /// <summary>The last answer, for a repetition: the work takes as long as a client waits for one attempt.</summary>
    private (ControlRequest Request, ControlReply Reply)? _overdue;
    private long _waitEndNanos = long.MinValue;

    /// <summary>The command that recovered the map, and its answer: the command may be repeated.</summary>
    private (ByteString Client, ulong Sequence, ControlReply Reply)? _recovered;

    private sealed record RefusedOsd(NetAddress Address, ulong Epoch, uint Level, long ShardBytes);

    /// <summary>Carries the request out, or says why it is not needed.</summary>
    public void OnRequest(ControlSession session, ulong id, ControlRequest request)
    {
        if (WhyNotAgain(request) is { } earlier) { Answer(session, id, request, earlier); }
        else if (guard is { IsStoreOld: true, Survivor: { } mon }) { Answer(session, id, request, RefuseBeside(mon)); }
        else if (guard.IsStoreOld) { RecoverAsync(session, id, request).Forget(); }
        else if (MustWaitForOsds()) { session.Reply(id, ControlCodec.Reply(ControlStatus.StatusAgain, NoOsdYetText)); }
        else { Answer(session, id, request, AnswerNotOld(request)); }
    }

    /// <summary>A recovery would give the cluster a second set of working monitors, so no option overrides this.
    /// </summary>
    private static ControlReply RefuseBeside(MonInfo survivor) => ControlCodec.Reply(ControlStatus.StatusWrongState,
        $"mon.{survivor.Id.Value} has gone on alone, and still runs: use it with --mon {survivor.Address}, and stop "
            + "these monitors. To give it up instead, stop it, and repeat the command after 30 s");

    /// <returns>Null unless this attempt has expired, or its command has been refused.</returns>
    private ControlReply? WhyNotAgain(ControlRequest request)
    {
        if (!facts.UsesTicket(request)) { return null; }
        if (_overdue is { } overdue && IsSame(overdue.Request, request) && guard.IsStoreOld) { return null; }
        if (!facts.Answers.Admits(request.Ticket, key: ""))
        {
            return ControlCodec.Reply(ControlStatus.StatusExpired, RecentAnswers.ExpiredText);
        }
        _ = UuidBytes.TryRead(request.ClientInstance, out Guid client);
        return facts.Answers.Find(client, request, key: "", out _);
    }

    /// <summary>Sends an answer that changes nothing. A refusal is kept for the command's other attempts.</summary>
    private void Answer(ControlSession session, ulong id, ControlRequest request, ControlReply reply)
    {
        if (reply.Status is ControlStatus.StatusWrongState)
        {
            _ = UuidBytes.TryRead(request.ClientInstance, out Guid client);
            facts.Answers.Note(client, request, key: "", reply, isDone: false);
        }
        if (facts.UsesTicket(request)) { reply.Ticket = facts.Answers.IssueTicket(); }
        session.Reply(id, reply);
    }

    /// <summary>Notes the present addresses of the OSDs, which the store may not know.</summary>
    public void NoteRefused(ControlRequest request)
    {
        OsdBootRequest boot = request.OsdBoot;
        bool isOurs = UuidBytes.TryRead(boot.ClusterUuid, out Guid cluster) && cluster == dialer.Self.Cluster;
        if (!isOurs || boot.Id >= ClusterLimits.IdsEnd
            || !NetAddress.TryParse(boot.PublicAddress, 0, out NetAddress? address))
        {
            return;
        }
        if (_store.Map.TryGetOsd(new OsdId(boot.Id), out OsdInfo? known)
            && UuidBytes.TryRead(boot.DeviceUuid, out Guid device) && device == known.Device)
        {
            _comeOsds[known.Id] = reactor.NowNanos;
        }
        if (_refusedOsds.Count < ClusterLimits.MaxOsds || _refusedOsds.ContainsKey(boot.Id))
        {
            _refusedOsds[boot.Id] = new RefusedOsd(address, request.KnownEpoch, boot.Level,
                boot.SizeBytes / Math.Max(1, boot.Shards));
        }
    }

    /// <summary>True for a while after the first request if no OSD has been heard: only OSDs can tell a monitor that
    /// its store is old, and they may just be starting.</summary>
    private bool MustWaitForOsds()
    {
        if (_recovered is not null || facts.OsdReports.HasAny) { return false; }
        long now = reactor.NowNanos;
        if (now > _waitEndNanos + HearOsdsNanos) { _waitEndNanos = now + (2 * HearOsdsNanos); }
        return now < _waitEndNanos;
    }

    private ControlReply AnswerNotOld(ControlRequest request)
    {
        if (_recovered is { } last && last.Client == request.ClientInstance && last.Sequence == request.ClientSequence)
        {
            return last.Reply;
        }
        if (_recovered is null && request.MonRecover is { Force: true, WithoutOsds: false }
            && !facts.OsdReports.HasAny && (_store.Map.Osds.Count == 0 || AreMostOsdsAway(null)))
        {
            return ControlCodec.Reply(ControlStatus.StatusWrongState, OsdsAwayText);
        }
        if (facts.ReplacesLostMons)
        {
            return ControlCodec.Reply(ControlStatus.StatusWrongState, MonNotes.LacksMapText);
        }
        return new ControlReply
        {
            Revision = _store.Revision,
            MonRecoverResult = new MonRecoverResult { Epoch = _store.Revision },
        };
    }

    private async ReactorTask RecoverAsync(ControlSession session, ulong id, ControlRequest request)
    {
        if (_overdue is { } overdue && IsSame(overdue.Request, request))
        {
            _overdue = null;
            Answer(session, id, request, overdue.Reply);
            return;
        }
        if (_isRunning || (_queuedBy == leadership.Number && queue.IsBusy))
        {
            session.Reply(id, ControlCodec.Reply(ControlStatus.StatusAgain, "'mon recover' is still under way"));
            return;
        }
        (_isRunning, _overdue) = (true, null);
        ControlReply reply;
        try { reply = await TakeNewestMapAsync(request.MonRecover); }
        catch (OperationCanceledException)
        {
            reply = ControlCodec.Reply(ControlStatus.StatusAgain, "the cluster has changed during 'mon recover'");
        }
        _isRunning = false;
        if (reply.MonRecoverResult is not { Done: true })
        {
            _overdue = (request, reply);
            Answer(session, id, request, reply);
            return;
        }
        _recovered = (request.ClientInstance, request.ClientSequence, reply);
        // answered when everything before it is committed
        queue.Enqueue(new PendingCommand(async _ => null) { Session = session, Id = id, Reply = reply });
        queue.Pump();
    }

    private static bool IsSame(ControlRequest one, ControlRequest other) => one.ClientInstance == other.ClientInstance
        && one.ClientSequence == other.ClientSequence && one.MonRecover.Equals(other.MonRecover);

    /// <returns>The answer. If it says that the work is done, it may be sent only when the queue has reached this
    /// point.</returns>
    private async ReactorTask<ControlReply> TakeNewestMapAsync(MonRecoverRequest request)
    {
        long deadline = reactor.NowNanos + HearOsdsNanos;
        while (NewestRefused() < guard.KnownEpoch && reactor.NowNanos < deadline)
        {
            await reactor.Delay(100 * Units.NanosPerMilli);
        }
        while (!request.WithoutOsds && AreMostOsdsAway(null) && reactor.NowNanos < deadline + HearOsdsNanos)
        {
            await reactor.Delay(100 * Units.NanosPerMilli);
        }
        ulong offered = NewestRefused();
        MonMapCopy? newest = await FindCopyAsync(takesLater: request.WithoutOsds);
        while (!request.WithoutOsds && FindUnheard(newest).Count > 0 && reactor.NowNanos < deadline)
        {
            await reactor.Delay(100 * Units.NanosPerMilli);
            if (NewestRefused() > offered) { throw new OperationCanceledException(); } // the copy is chosen again
        }
        if (leadership is not { IsRunning: true, IsReady: true }) { return leadership.Redirect(); }
        if (newest is null && !request.Force)
        {
            return ControlCodec.Reply(ControlStatus.StatusWrongState,
                "no OSD that answers has the map that the monitors lack: start all OSDs, and try again; "
                + "--force continues from the map of the monitors, should there be no other");
        }
        if (!request.WithoutOsds && AreMostOsdsAway(newest))
        {
            return ControlCodec.Reply(ControlStatus.StatusWrongState, OsdsAwayText);
        }
        if (newest is null)
        {
            string unknown = await FindUnknownAsync();
            if (leadership is not { IsRunning: true, IsReady: true }) { return leadership.Redirect(); }
            if (unknown.Length > 0)
            {
                return ControlCodec.Reply(ControlStatus.StatusWrongState,
                    $"the map of the monitors lacks what the OSDs have, and they would delete it: {unknown}");
            }
            newest = await MonMapCopy.OfAsync(_store, NewSteps());
        }
        newest.Steps = NewSteps();
        if (!request.Force && !leadership.Group!.HaveAllAnnounced(HelloFeatures.None))
        {
            return ControlCodec.Reply(ControlStatus.StatusWrongState,
                "start all monitors, and try again; --force continues without those that are lost for good");
        }
        if (newest.NeedsKeys && _store.Map.Cluster!.Authority.IsNone)
        {
            return ControlCodec.Reply(ControlStatus.StatusWrongState,
                "the cluster uses keys, and these monitors cannot: "
                + $"{OpenSslLibrary.WhyMissing ?? "'fastblock auth enable' changes that"}");
        }
        string others = newest.OtherMons(_store.Map);
        if (others.Length > 0 && !request.Force)
        {
            return ControlCodec.Reply(ControlStatus.StatusWrongState,
                $"the cluster has other monitors: {others}. Start those, they have everything, and make a new "
                + $"monitor of this one "
                + "('fastblock mon add --force'); --force continues without them, should all of them be lost for good");
        }
        if (!request.Force && newest.Mixed(_store.Map).FirstOrDefault() is { } mixed)
        {
            return ControlCodec.Reply(ControlStatus.StatusWrongState, $"{mixed}; --force continues, and lists all");
        }
        await newest.RestAsync();
        if (!request.Force && WhyLossy(newest) is { } loss)
        {
            return ControlCodec.Reply(ControlStatus.StatusWrongState, loss);
        }
        await newest.RestAsync();
        List<OsdInfo> kept = _store.Map.Osds.FindAll(osd => request.KeepOsds.Contains(osd.Id.Value));
        if (WhyOsdsSuffer(newest, request) is { } doubt)
        {
            return ControlCodec.Reply(ControlStatus.StatusWrongState, doubt);
        }
        List<string> gaps = ListGaps(newest);
        if (request is { Force: false, WithoutOsds: false, WithoutLastChanges: false } && gaps.Count > 0)
        {
            return ControlCodec.Reply(ControlStatus.StatusWrongState,
                $"{gaps[0]}. Start all OSDs, and try again; if they are lost, or have no newer map, give "
                + "--without-last-changes");
        }
        kept.ForEach(newest.Keep);
        MonRecoverResult result = await newest.CompareAsync(_store.Map);
        if (!Authority.FormerOf(_store).IsNone) // its administrators stay
        {
            string[] gone = [.. result.Gone.Where(line => !line.StartsWith("ADMINISTRATOR", StringComparison.Ordinal))];
            result.Gone.Clear();
            result.Gone.AddRange(gone);
        }
        result.KeepsOsds = true;
        result.Losses.AddRange(gaps);
        result.Losses.AddRange(newest.WithoutSecrets(_store));
        result.LostKeys.AddRange(newest.WithoutKeys(_store, onlyLocked: false));
        (result.Epoch, result.KnownEpoch, result.Done) = (_store.Revision, guard.KnownEpoch,
            !request.CheckOnly);
        ControlReply reply = new() { Revision = _store.Revision, MonRecoverResult = result };
        if (!request.CheckOnly) { await EnqueueMapAsync(newest, kept, offered); }
        return reply;
    }

    /// <summary>Comparing large maps takes seconds, which would cost the leadership. The work ends if the store changes
    /// meanwhile.</summary>
    private WorkSteps NewSteps()
    {
        (ulong, ulong) began = (leadership.Number, _store.Revision);
        return new WorkSteps(reactor, facts.Options.ItemsPerStep, facts.Options.StepRestNanos,
            () => leadership is { IsRunning: true, IsReady: true } && began == (leadership.Number, _store.Revision));
    }

    /// <summary>An OSD that only the store has was added by these monitors, which may have moved replicas to it. Or the
    /// lost monitors had removed it, perhaps since its key was stolen. Only the operator knows. An OSD of the
    /// backup that does not run goes unasked.</summary>
    private string? WhyOsdsSuffer(MonMapCopy newest, MonRecoverRequest request)
    {
        foreach (uint id in request.KeepOsds)
        {
            if (!_store.Map.TryGetOsd(new OsdId(id), out _)) { return $"these monitors know no osd.{id} to keep"; }
            if (newest.HasOsd(new OsdId(id))) { return $"osd.{id} cannot be kept: the newest map has its own"; }
        }
        foreach (uint id in request.DropOsds)
        {
            if (!_store.Map.TryGetOsd(new OsdId(id), out _)) { return $"these monitors know no osd.{id} to drop"; }
            if (request.KeepOsds.Contains(id)) { return $"osd.{id} cannot be both kept and dropped"; }
        }
        if (Sabotage.Is(SabotageKind.AddedOsdsDropped)) { return null; }
        ulong firstOwn = _store.Counter(StoreKeys.FirstOwnOsd) is > 0 and ulong first ? first : ulong.MaxValue;
        uint[] ids = [.. _store.Map.Osds.Where(osd => !newest.HasOsd(osd.Id))
            .Where(osd => Runs(osd.Id) || (osd.Id.Value >= firstOwn && osd.Boots > 0))
            .Select(osd => osd.Id.Value).Except(request.KeepOsds).Except(request.DropOsds)];
        return ids.Length == 0 ? null
            : $"the newest map lacks OSDs that may hold the only current replicas: osd.{string.Join(", osd.", ids)}. "
                + $"Name each: --keep-osd {ids[0]} if you have added it since the restore, or --drop-osd {ids[0]} if "
                + "you had removed it, or it is lost";
    }

    private bool Runs(OsdId osd) =>
        (_comeOsds.TryGetValue(osd, out long came) && reactor.NowNanos - came < RunsNanos)
        || (facts.TryGetReport(osd, out OsdReport? report) && report!.SizeBytes > 0
            && reactor.NowNanos - report.HeardNanos < RunsNanos);

    private string? WhyLossy(MonMapCopy newest) => newest.Losses().FirstOrDefault() is { } loss
        ? $"{loss}. Start all OSDs, and restore the newest backup of the monitors; --force continues, and lists all"
        : newest.WithoutKeys(_store, onlyLocked: true).FirstOrDefault() is { } name
        ? $"the monitors lack the keys of {name}, whose snapshots have locks: restore their newest backup; "
            + "--force continues, and only the image's exported data key opens it then"
        : null;

    /// <summary>Lists the signs that the cluster has gone on after the copy was written.</summary>
    private List<string> ListGaps(MonMapCopy newest)
    {
        List<string> gaps = [];
        if (newest.Osd is null || Sabotage.Is(SabotageKind.LastChangesDropped)) { return gaps; }
        string doubt = $"the map of osd.{newest.Osd} may lack the last changes";
        if (FindUnheard(newest) is { Count: > 0 } unheard)
        {
            gaps.Add($"{doubt}: osd.{string.Join(", osd.", unheard)} ran with it, and did not come");
        }
        if (guard.ForeignEpoch > newest.Epoch)
        {
            gaps.Add($"{doubt}: it has epoch {newest.Epoch}, and the cluster has reached {guard.ForeignEpoch}");
        }
        return gaps;
    }

    /// <summary>Returns the OSDs that are up in the copy, and have not named their own map.</summary>
    private List<uint> FindUnheard(MonMapCopy? copy) => copy is null ? []
        : [.. copy.UpOsds.Select(osd => osd.Value).Where(id => !_refusedOsds.ContainsKey(id))];

    /// <summary>True if fewer than half of the OSDs have come that the store and the copy both have. With keys, OSDs
    /// that run may stay away because they do not believe this monitor. Theirs would be the newest maps.</summary>
    private bool AreMostOsdsAway(MonMapCopy? newest)
    {
        if (_store.Map.Cluster!.Auth is AuthMode.AuthOff) { return false; }
        List<OsdInfo> known = _store.Map.Osds.FindAll(osd => osd is { In: true, Boots: > 0 }
            && newest?.HasIn(osd.Id) != false);
        return 2 * known.FindAll(osd => _refusedOsds.ContainsKey(osd.Id.Value)).Count < known.Count;
    }

    private ulong NewestRefused() => _refusedOsds.Values.Select(osd => osd.Epoch).DefaultIfEmpty().Max();

    /// <summary>Fetches the newest copy from the OSDs that have tried to boot. Those with the highest epochs are asked
    /// first. Among them, a newer version and a larger log keep more of the map.</summary>
    /// <param name="takesLater">True to ask OSDs whose keys the store lacks, too. One may have been removed.</param>
    private async ReactorTask<MonMapCopy?> FindCopyAsync(bool takesLater)
    {
        takesLater |= _store.Map.Cluster!.Auth is not AuthMode.AuthRequired || !Authority.FormerOf(_store).IsNone;
        MonMapCopy? best = null;
        foreach ((uint id, RefusedOsd osd) in _refusedOsds
            .Where(one => takesLater || _store.Map.TryGetOsd(new OsdId(one.Key), out _))
            .OrderByDescending(one => (one.Value.Epoch, one.Value.Level, one.Value.ShardBytes)).ToArray())
        {
            if (!leadership.IsRunning || best?.Epoch >= osd.Epoch) { break; }
            MonMapCopy? copy = await FetchCopyAsync(id, osd.Address);
            if (copy is not null && copy.Epoch > (best?.Epoch ?? 0)) { best = copy; }
        }
        return best;
    }

    /// <summary>Lists what the store does not know: OSDs, and pools of the PGs that they lead.
    /// Empty if there is nothing.</summary>
    private async ReactorTask<string> FindUnknownAsync()
    {
        SortedSet<string> unknown = new(StringComparer.Ordinal);
        foreach ((uint osd, RefusedOsd refused) in _refusedOsds.ToArray())
        {
            if (!_store.Map.TryGetOsd(new OsdId(osd), out OsdInfo? known)) { _ = unknown.Add($"osd.{osd}"); }
            for (int shard = 0; shard < (known?.Shards ?? ClusterLimits.MaxShards) && leadership.IsRunning; shard++)
            {
                NodeDialer.Call call = DialOsd(refused.Address, shard);
                ControlRequest request = new() { ImageUsage = new ImageUsageRequest() };
                ControlReply? reply = await call.Up
                    ? await call.Channel.RequestAsync(request, reactor.NowNanos + Units.NanosPerSecond) : null;
                call.Channel.Close(Errno.ShutDown);
                if (reply is null && known is null) { break; } // it has no more shards
                foreach (ulong pg in reply?.ImageUsageResult?.Pgs ?? [])
                {
                    if (!_store.Map.TryGetPool(new PgId(pg).Pool, out _))
                    {
                        _ = unknown.Add($"pool {new PgId(pg).Pool.Value}");
                    }
                    else if (!_store.Map.TryGetPg(new PgId(pg), out _))
                    {
                        _ = unknown.Add($"split PGs of pool {new PgId(pg).Pool.Value}");
                    }
                }
            }
        }
        return string.Join(", ", unknown);
    }

    private NodeDialer.Call DialOsd(NetAddress address, int shard) =>
        dialer.Dial(PeerRole.Osd, address, (ushort)shard, reactor.NowNanos + Units.NanosPerSecond);

    private async ReactorTask<MonMapCopy?> FetchCopyAsync(uint osd, NetAddress address)
    {
        NodeDialer.Call call = DialOsd(address, shard: 0);
        MonMapCopy copy = new(osd);
        bool isGood = await call.Up;
        bool more = isGood;
        while (more && leadership.IsRunning)
        {
            ControlRequest request = new() { OsdMap = new OsdMapRequest { After = copy.LastKey } };
            ControlReply reply =
                await call.Channel.RequestAsync(request, reactor.NowNanos + MonLimits.PageTimeoutNanos);
            isGood = reply.OsdMapResult is { } page && copy.TryAdd(page);
            more = isGood && reply.OsdMapResult!.More;
        }
        call.Channel.Close(Errno.ShutDown);
        // An OSD that had no copy before it contacted this store has nothing that this store lacks.
        return isGood && copy.IsOf(dialer.Self.Cluster)
            && (MonEras.IsForeign(_store, copy.Epoch, copy.Era) || WasBegunWith(copy)) ? copy : null;
    }

    /// <summary>The first step of a recovery makes all copies look old. After a crash they must count again.</summary>
    private bool WasBegunWith(MonMapCopy copy) => _store.Counter(StoreKeys.RecoversEpoch) is > 0 and ulong epoch
        && copy.Epoch >= epoch && copy.Era == _store.Counter(StoreKeys.RecoversEra)
        && !Sabotage.Is(SabotageKind.BegunRecoveryForgotten);

    /// <param name="offered">Epoch of the newest map that OSDs had named when the copy was chosen.</param>
    private async ReactorTask EnqueueMapAsync(MonMapCopy newest, List<OsdInfo> kept, ulong offered)
    {
        if (newest.Osd is { } osd)
        {
            Reached.Mark("mon: newest map taken over from an OSD");
            log.Warn(
                $"takes the map of epoch {newest.Epoch} over from osd.{osd}: the store ended at epoch "
                    + $"{_store.Revision}");
        }
        ulong raised = Math.Max(guard.KnownEpoch, Math.Max(_store.Revision, newest.Epoch)) + EpochMargin;
        ulong era = reactor.Prng.Next() | 1;
        LeaderTime now = new(reactor.NowNanos, reactor.Clock.WallMillis);
        List<(string Key, byte[]? Value)> records =
            await newest.RecordsForAsync(_store, raised, snapshot => facts.Locks.IsLocked(snapshot, now));
        if (NewestRefused() > offered) { throw new OperationCanceledException(); }
        ulong generation = newest.NewestGeneration(_store.Map) + GenerationMargin;
        _queuedBy = leadership.Number;
        // First, because the records have to be newer than those that replicas followed.
        Enqueue(() => new MonChanges(_store) { RaiseTo = Sabotage.Is(SabotageKind.EpochNotRaised) ? 0 : raised },
            changes =>
        {
            changes.Put(StoreKeys.Behind, BitConverter.GetBytes(guard.KnownEpoch));
            changes.Put(StoreKeys.RecoversEpoch, BitConverter.GetBytes(newest.Osd is null ? 0 : newest.Epoch));
            changes.Put(StoreKeys.RecoversEra, BitConverter.GetBytes(newest.Era));
            // what was known before, of either store, is settled
            changes.Put(MapKeys.Eras, MonEras.BeginAnew(era, raised, newest.NewestIncarnation()));
        });
        for (int at = 0; at < records.Count;)
        {
            int first = at;
            for (int bytes = 0; at < records.Count && bytes < RecoverBytes; at++)
            {
                bytes += records[at].Key.Length + (records[at].Value?.Length ?? 0) + 16;
            }
            int end = at;
            Enqueue(() => new MonChanges(_store), changes =>
            {
                for (int i = first; i < end; i++)
                {
                    if (records[i].Value is { } value)
                    {
                        changes.Put(records[i].Key, value);
                    }
                    else
                    {
                        changes.Delete(records[i].Key);
                    }
                }
            });
        }
        Enqueue(() => new MonChanges(_store), changes =>
        {
            newest.TakeNumbers(changes, IdMargin, ImageMargin, EpochMargin);
            _ = changes.Take(StoreKeys.LeastGeneration, first: generation, count: 0);
            foreach (OsdInfo osd in kept) { ShardCounts.Admit(_store.Map, changes, osd.Shards); }
            if (_store.TryGet(StoreKeys.FirstOwnOsd, out _)) { changes.Delete(StoreKeys.FirstOwnOsd); }
            changes.Delete(StoreKeys.RecoversEpoch);
            changes.Delete(StoreKeys.RecoversEra);
            PermitRules.Doubt(_store.Map, changes);
            guard.RemoveMark(changes);
            facts.Reset(reactor.NowNanos);
            facts.Answers.Reset(era);
            _refusedOsds.Clear();
            _comeOsds.Clear();
        });
    }

    /// <summary>Queues one step. It does nothing if an earlier command has ended the recovery.</summary>
    private void Enqueue(Func<MonChanges> begin, Action<MonChanges> fill) => queue.Enqueue(() =>
    {
        if (!guard.IsStoreOld) { return null; }
        MonChanges changes = begin();
        fill(changes);
        return changes;
    });
}
