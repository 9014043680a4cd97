using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft.Host.Records;
using Fastblock.Storage.Log;

namespace Fastblock.Raft.Host;

// Stores the doubts about a tail that the log has cut off (docs/design/log.md, "Doubts"). The log keeps a mark in its
// superblock until they are durable. A start that still finds the mark no longer finds the tail, and doubts everything.
internal sealed partial class RaftHost
{
    /// <summary>Tells whether the operator has given a member of a group up; null = the role does not know.</summary>
    public Func<PgId, GroupMember, bool>? IsGivenUp { get; set; }

    /// <summary>True if the cut tail may have held promises of a replica that votes alone, so that no election can
    /// resolve its doubt. Ask before <see cref="SettleDamageAsync"/>.</summary>
    public bool HasCutOnlyCopy => DiskLog.HasCutTail
        && _stored.Exists(stored => stored.Members.Voters.Length == 1 && DoubtOfTail(stored) != default);

    private async ReactorTask<Errno> SettleCutTailAsync()
    {
        if (!DiskLog.HasCutTail) { return Errno.None; }
        List<StoredGroup> changed = TakeDoubts(out Term highest);
        if (highest.Value > DiskLog.TermCeiling)
        {
            Errno raised = await DiskLog.RaiseTermCeilingAsync(CeilingFor(highest.Value));
            if (raised != Errno.None) { return raised; }
        }
        if (changed.Count > 0)
        {
            Reached.Mark("replication: replicas doubt a tail that was cut off");
            Log.Info($"the log's last write is incomplete: {changed.Count} replicas are in doubt, and may wait for "
                + "all other members before their groups go on");
        }
        foreach (StoredGroup stored in changed)
        {
            Errno status;
            while ((status = SaveDoubt(stored)) == Errno.Again) { await Reactor.Delay(Units.NanosPerMilli); }
            // The doubts count in memory, and the mark stays for the next start.
            if (status == Errno.NoSpace) { return Errno.None; }
            if (status != Errno.None) { return status; }
        }
        return await DiskLog.AcknowledgeCutTailAsync();
    }

    /// <summary>Adds the tail to the doubts of the stored groups.</summary>
    /// <param name="highest">Highest term in which one of them goes on.</param>
    /// <returns>The groups whose doubt has grown.</returns>
    private List<StoredGroup> TakeDoubts(out Term highest)
    {
        List<StoredGroup> changed = [];
        highest = default;
        for (int i = 0; i < _stored.Count; i++)
        {
            StoredGroup stored = _stored[i];
            Doubt doubt = stored.Doubt.And(DoubtOfTail(stored));
            if (doubt == stored.Doubt || stored.IsSuspended) { continue; }
            _stored[i] = stored with { Doubt = doubt };
            changed.Add(_stored[i]);
            if (doubt.Term > highest) { highest = doubt.Term; }
        }
        return changed;
    }

    private Doubt DoubtOfTail(StoredGroup stored)
    {
        if (Sabotage.Is(SabotageKind.CutTailTrusted)) { return default; }
        _ = DiskLog.TryGetGroup(stored.Id, out LogGroupInfo info);
        _ = DiskLog.TryGetTerm(stored.Id, info.LastIndex, out ulong lastTerm);
        LogEnd own = new(new Term(lastTerm), new LogIndex(info.LastIndex));
        Doubt doubt = _replay.Tail.Find(stored.Id, stored.Config.Incarnation, own);
        if (DiskLog.IsCutTailKnown) { return doubt; }
        Reached.Mark("replication: a doubt without a known end");
        return doubt.And(Doubt.Unknown(new Term(DiskLog.TermCeiling)));
    }

    private Errno SaveDoubt(StoredGroup stored)
    {
        _batch.Clear();
        bool fits = _batch.TryPut(GroupRecords.DoubtKey(stored.Id),
            GroupRecords.EncodeDoubt(stored.Config.Incarnation, stored.Doubt));
        Invariant.Require(fits);
        return Kv.Commit(_batch, listener: null, out _, cleaning: true);
    }

    private Doubt ReadDoubt(PgId id, ulong incarnation) =>
        Kv.TryGet(GroupRecords.DoubtKey(id), out ReadOnlySpan<byte> value)
        && GroupRecords.TryDecodeDoubt(value, incarnation, out Doubt doubt) ? doubt : default;
}
