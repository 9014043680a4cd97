using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Raft;
using Fastblock.Roles.Osd.Pg.Snapshots;
using Fastblock.Roles.Osd.Space;
using Fastblock.Storage.Objects;
using Fastblock.Storage.Objects.Lost;
using Fastblock.Storage.Objects.Tables;

namespace Fastblock.Roles.Osd.Pg.StateTransfer;

/// <summary>Follower: the objects that are arriving. Several arrive at a time, so that the device stays busy while
/// others become durable. The parts of one object are written in order. An object becomes valid as a whole, with its
/// last part.
/// </summary>
/// <param name="index">Index of the state that is handed over.</param>
/// <param name="isUrgent">True if the state transfer does not wait for clients.</param>
/// <param name="answer">Sends the answer to the part with the given tag.</param>
internal sealed class StateTransferObjects(PgShard shard, PgReplica pg, ulong index, bool isUrgent,
    Action<uint, Errno> answer)
{
    /// <summary>Maximum number of pending parts: no leader sends more at once.</summary>
    private const int MaxParts = 64;

    /// <summary>Maximum number of histories that are fetched at a time.</summary>
    private const int MaxPulls = 4;

    /// <summary>Number of <see cref="PgReplica.LateFailures"/> after which an attempt fails on the object at once, and
    /// so removes it, unless it has an object's room more than any of them had. A slow disk would retry for ever
    /// otherwise. A single one can come from a brief shortage.</summary>
    private const int MaxLateFailures = 2;

    /// <summary>One message.</summary>
    private sealed class Part
    {
        public uint Tag;
        public uint[] Crcs = [];
        public uint[] Blocks = [];
        public PooledBuffer? Payload;
        public bool IsLast;
        public bool HasLost;
        public bool HasHistory;
    }

    /// <summary>Maximum number of pauses while the store tidies an object.</summary>
    private const int MaxWaits = 100;

    /// <summary>Maximum number of pauses for borrowed pages. That outlasts a rest of the log's cleaner, but not the
    /// leader's patience.</summary>
    private const int MaxWaitsForPages = 700;

    /// <summary>The same soon after a wait in vain. Otherwise a nearly full replica would take a few objects in each
    /// attempt, and wait in each.</summary>
    private const int MaxFurtherWaitsForPages = 10;

    private const long WaitNanos = 10 * Units.NanosPerMilli;

    /// <summary>An object between its first part and its last.</summary>
    private sealed class Incoming(ObjectId target, ulong version, ulong? changedUnits)
    {
        public ulong Version { get; } = version;

        /// <summary>Units that the leader sends, one bit each; null = the whole object.</summary>
        public ulong? ChangedUnits { get; } = changedUnits;

        public readonly ObjectId Target = target;
        public readonly Queue<Part> Parts = new();

        /// <summary>Null if this replica has the object already, or if the installation failed.</summary>
        public ObjectInstall? Install;
        public Errno Status;
        public bool IsRunning;
    }

    private readonly List<Incoming> _incoming = []; // short enough for a linear search
    private readonly ReactorSignal<bool> _left = new();
    private readonly Term _term = pg.Group!.Term;
    private int _parts;
    private int _pulls;
    private bool _isStopped;

    /// <summary>Decides how much of the shard's reserve the objects may take.</summary>
    public RoomPurpose Purpose { get; init; } = RoomPurpose.Needed;

    /// <summary>True if no part is pending.</summary>
    public bool IsIdle => _incoming.Count == 0 && _parts == 0;

    /// <summary>Takes a message with data.</summary>
    /// <returns>False if the message is invalid: no leader sends it.</returns>
    public bool TryTake(in StateTransferMessage message, PooledBuffer? payload)
    {
        if (_parts == MaxParts || (message.Count > 0 && message.Blocks[^1] >= (uint)pg.BlocksPerObject))
        {
            return false;
        }
        Incoming incoming = Find(message.Object) ?? Begin(in message);
        payload?.Retain();
        incoming.Parts.Enqueue(new Part
        {
            Tag = message.Tag,
            Crcs = message.Crcs.ToArray(), // the frame is gone when the part's turn comes
            Blocks = message.Blocks.ToArray(),
            Payload = payload,
            IsLast = !message.HasMore,
            HasLost = message.HasLost,
            HasHistory = (message.Flags & StateTransferMessage.History) != 0,
        });
        _parts++;
        if (!incoming.IsRunning) { RunAsync(incoming).Start(); }
        return true;
    }

    /// <summary>Stops after the connection is lost: no more parts arrive, and none are answered. Returns once no object
    /// changes any more, because a running commit cannot be aborted.</summary>
    public async ReactorTask StopAsync()
    {
        _isStopped = true;
        for (int i = _incoming.Count - 1; i >= 0; i--)
        {
            if (!_incoming[i].IsRunning) { Leave(_incoming[i]); } // otherwise its task removes it
        }
        if (_incoming.Count > 0) { _ = await _left; }
    }

    private Incoming? Find(ObjectId target)
    {
        foreach (Incoming incoming in _incoming)
        {
            if (incoming.Target == target) { return incoming; }
        }
        return null;
    }

    private Incoming Begin(in StateTransferMessage message)
    {
        Incoming incoming = new(message.Object, message.Version, message.HasChanges ? message.ChangedUnits : null);
        BeginInstall(incoming);
        _incoming.Add(incoming);
        return incoming;
    }

    private void BeginInstall(Incoming incoming)
    {
        Errno begun = shard.Objects.BeginInstall(pg.Id, incoming.Target, incoming.Version, index, out incoming.Install);
        incoming.Status = begun == Errno.Stale ? Errno.None : begun;
        if (incoming.Install is { } install) { install.LeavesBytes = shard.Space.FloorOf(Purpose); }
        if (incoming.ChangedUnits is { } units) { incoming.Install?.Replace(units); }
    }

    private void Leave(Incoming incoming)
    {
        incoming.Install?.Abort();
        incoming.Install = null;
        _ = _incoming.Remove(incoming);
    }

    private async ReactorTask RunAsync(Incoming incoming)
    {
        incoming.IsRunning = true;
        bool isOver = false;
        for (int i = 0; i < MaxWaits && incoming.Status == Errno.Busy && !_isStopped; i++)
        {
            await shard.Reactor.Delay(WaitNanos);
            if (!_isStopped) { BeginInstall(incoming); }
        }
        while (incoming.Parts.TryDequeue(out Part? part))
        {
            Errno status = await WriteAsync(incoming, part);
            part.Payload?.Release();
            isOver |= part.IsLast;
            if (part.IsLast && status == Errno.None) { status = await TakeHistoryAsync(incoming, part); }
            if (isOver && !_isStopped && status == Errno.None && incoming.Install is { } install)
            {
                incoming.Install = null; // the commit ends the installation, even if it fails
                status = await install.CommitAsync();
                if (status == Errno.None) { shard.Counters.RecoveredObjects++; }
            }
            if (status != Errno.None) { Fail(incoming, status); }
            shard.Counters.RecoveredBytes += part.Blocks.Length * Units.BlockBytes;
            if (isOver && incoming.Parts.Count == 0) { Leave(incoming); }
            AnswerAsync(part, status).Start(); // not awaited: the parts behind it hold buffers until they are written
        }
        incoming.IsRunning = false;
        if (!_isStopped) { return; }
        Leave(incoming);
        if (_incoming.Count == 0) { _left.Set(true); }
    }

    /// <summary>Gives the object the leader's history, before it gets the new blocks. A copy that has begun goes on
    /// without the connection. A large history would never be complete otherwise.</summary>
    private async ReactorTask<Errno> TakeHistoryAsync(Incoming incoming, Part last)
    {
        (int failures, long mostRoom) = pg.LateFailures.GetValueOrDefault(incoming.Target);
        long room = shard.Objects.Budget.AvailableBytes - shard.Space.FloorOf(Purpose);
        bool isHopeless = failures >= MaxLateFailures && room < mostRoom + (pg.BlocksPerObject * Units.BlockBytes);
        if (isHopeless && last.HasHistory && incoming.Install is not null && !_isStopped)
        {
            _ = pg.LateFailures.Remove(incoming.Target);
            Reached.Mark("osd: state transfer makes room for a history that keeps failing late");
            return Errno.NoSpace;
        }
        while (last.HasHistory && _pulls == MaxPulls && !_isStopped) { await shard.Reactor.Delay(Units.NanosPerMilli); }
        if (_isStopped || incoming.Install is not { } install) { return Errno.None; }
        if (!last.HasHistory)
        {
            shard.Objects.History.Drop(install.Number);
            return Errno.None;
        }
        _pulls++;
        Errno status = await new HistoryPull(shard, pg, incoming.Target).TransferAsync(install, _term, isUrgent);
        _pulls--;
        if (status == Errno.None) { _ = pg.LateFailures.Remove(incoming.Target); }
        if (status == Errno.NoSpace && _isStopped)
        {
            pg.LateFailures[incoming.Target] = (failures + 1, Math.Max(room, mostRoom));
        }
        return status;
    }

    /// <summary>Charges a written part to the budget, then answers it. The delayed answer slows the leader
    /// down.</summary>
    private async ReactorTask AnswerAsync(Part part, Errno status)
    {
        if (!_isStopped && part.Blocks.Length > 0)
        {
            await shard.Recovery.PayAsync(part.Blocks.Length * Units.BlockBytes, isUrgent);
        }
        _parts--;
        if (!_isStopped) { answer(part.Tag, status); }
    }

    private async ReactorTask<Errno> WriteAsync(Incoming incoming, Part part)
    {
        if (_isStopped || incoming.Status != Errno.None || incoming.Install is null || part.Payload is null)
        {
            return incoming.Status;
        }
        if (part.HasLost) { await FindLostAsync(incoming.Target, part); }
        for (int i = 0; ; i++)
        {
            Errno written = await incoming.Install.WriteAsync(part.Blocks, part.Payload, part.Crcs, part.HasLost);
            if (written != Errno.Again || _isStopped) { return written; }
            // The entries that hold the pages may be waiting for this very transfer. The old contents must go then.
            if (i >= (shard.Reactor.NowNanos < pg.ExpectsNoPagesUntilNanos ? MaxFurtherWaitsForPages : MaxWaitsForPages)
                && !Sabotage.Is(SabotageKind.BorrowedPagesAwaitedForEver))
            {
                pg.ExpectsNoPagesUntilNanos = shard.Reactor.NowNanos + (MaxWaitsForPages * WaitNanos);
                return Errno.NoSpace;
            }
            await shard.Reactor.Delay(WaitNanos);
        }
    }

    /// <summary>Looks for blocks that arrived without a good copy in this replica's old version of the object. It may
    /// be the last replica that has them. Blocks not found here either are queued for repair.</summary>
    private async ReactorTask FindLostAsync(ObjectId target, Part part)
    {
        AwaitedRead read = new(shard.Objects);
        for (int i = 0; i < part.Blocks.Length; i++)
        {
            int block = (int)part.Blocks[i];
            int offset = i * Units.BlockBytes;
            if (BlockSum.Matches(part.Payload!.Span(offset, Units.BlockBytes), part.Crcs[i], out uint crc)
                || crc != shard.Objects.ZeroBlockCrc || part.Crcs[i] == LostMarks.Crc)
            {
                continue;
            }
            Errno status = await read.RunAsync(pg.Id, target, block, 1, part.Payload, offset);
            // A plain CRC is no proof: an older version of the block may have it, too.
            bool isSame = BlockSum.Of(part.Payload.Span(offset, Units.BlockBytes)) == part.Crcs[i];
            if (status == Errno.None && isSame) { continue; }
            Reached.Mark("osd: block without a good copy taken over");
            Span<byte> contents = part.Payload.Span(offset, Units.BlockBytes);
            // It reads as an error, but it is probably the last good copy, which the operator may have salvaged.
            if (status == Errno.None && BlockSum.Matches(contents, part.Crcs[i]) && shard.Repairs.MayMarkUnproven)
            {
                part.Crcs[i] = CrcPageFormat.Unproven;
            }
            else { LostBlock.Write(contents); }
            shard.Repairs.AddLostBlock(pg.Id, target, block);
        }
    }

    private void Fail(Incoming incoming, Errno status)
    {
        if (incoming.Status != Errno.None) { return; }
        incoming.Status = status;
        incoming.Install?.Abort();
        incoming.Install = null;
        // The old contents are removed if the new ones need their space or cannot build on them. The state counts as
        // incomplete anyway, and the next attempt finds the object missing.
        bool isInTheWay = status == Errno.NoSpace || status == Errno.Stale;
        if (isInTheWay && !_isStopped) { shard.Objects.RemoveObject(pg.Id, incoming.Target); }
    }
}
