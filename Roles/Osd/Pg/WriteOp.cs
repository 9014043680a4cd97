using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;
using Fastblock.Raft;
using Fastblock.Roles.Osd.Pg.Repair;
using Fastblock.Roles.Osd.Pg.Shares;
using Fastblock.Roles.Osd.Sessions;
using Fastblock.Roles.Shared.Pg;
using Fastblock.Storage.Objects;

namespace Fastblock.Roles.Osd.Pg;

/// <summary>
/// One logged operation on the leader, from the request to the answer. Pooled by its shard.
/// <code>
///            +--- overlaps a write under way ---+
///            v                                  |
/// Free -> Waiting -> Merging (reads the edge blocks) -> Ready -> Proposed -> Free
///            +------------- whole blocks only ------------^
/// </code>
/// A write that covers a block only partly is merged with the block's old contents here, in log order. It waits until
/// every earlier write of its blocks is applied, and later writes of them wait for it.
/// </summary>
internal sealed class WriteOp
{
    internal enum OpStage : byte
    {
        Free,
        Waiting,
        Merging,
        Ready,
        Proposed,
    }

    /// <summary>CRCs of the largest payload: the codec bounds the blocks of a request.</summary>
    private readonly uint[] _crcs = new uint[DataLimits.MaxBlocks];

    private readonly PgShard _shard;
    private ShareCharge _charge;

    public WriteOp(PgShard shard)
    {
        _shard = shard;
        Ticket = new WriteTicket(this);
        Edge = new EdgeRead(this);
    }

    public WriteTicket Ticket { get; private set; }

    /// <summary>The PG's queue that has the operation.</summary>
    public PgWrites? Queue { get; private set; }
    public OpStage Stage { get; set; }

    /// <summary>Header of the log entry in the making.</summary>
    public PgOpHeader Header;

    /// <summary>Connection that gets the answer: that of the copy which arrived last. Null if no client
    /// waits (a purge or cut).</summary>
    public ClientLink? Link { get; set; }

    public ulong Tag { get; set; }

    /// <summary>Times for the statistics: when the request arrived, when it was proposed, and when it was durable in
    /// this node's log.</summary>
    public long ArrivedNanos { get; private set; }
    public long ProposedNanos { get; set; }
    public long DurableNanos { get; private set; }

    /// <summary>The leader's term when the request arrived. In any other term, the preparations are void.</summary>
    public Term Term { get; set; }

    /// <summary>Payload of the entry: whole blocks from the buffer's start. Null when
    /// there is none. One reference.</summary>
    public PooledBuffer? Payload { get; set; }

    /// <summary>Room for the present contents of the edge blocks. One reference.</summary>
    public PooledBuffer? EdgeBuffer { get; set; }

    /// <summary>The range that is actually written, in bytes within the object; multiples of 512.</summary>
    public int StartBytes { get; private set; }
    public int EndBytes { get; private set; }

    /// <summary>Agreed contents, for an operation that makes the copies of a block equal; null for all
    /// others.</summary>
    public BlockRewrite? Rewrite { get; set; }

    /// <summary>True if the data is written only where the block has the expected contents. The payload's second block
    /// has them until the comparison.</summary>
    public bool IsComparison { get; set; }

    /// <summary>True if the holes of the range may be inherited.</summary>
    public bool Inherits { get; set; }

    /// <summary>True if the entry writes a mask. The range is then that of the discard.</summary>
    public bool IsMask => Header.ObjectId.IsMask && Rewrite is null;

    /// <summary>OpenSession: the other writers; null = none.</summary>
    public ulong[]? Fellows { get; set; }

    /// <summary>True if a comparison found other contents. The entry then changes nothing but the session.</summary>
    public bool HasDiffered { get; set; }

    /// <summary>Sequence of the request. The entry of a comparison that has differed bears the next one.</summary>
    public ulong Sequence => HasDiffered ? Header.Sequence - 1 : Header.Sequence;

    /// <summary>Number of the image's cuts when the merge began.</summary>
    public ulong MergedAtCut { get; set; }

    /// <summary>The PG's sessions' verdict on the entry, once it is applied.</summary>
    public SessionVerdict Verdict { get; set; }

    /// <summary>Reads the edge blocks, one after the other.</summary>
    public EdgeRead Edge { get; }

    /// <summary>Number of edge blocks that are still to be read.</summary>
    public int EdgesLeft { get; set; }

    /// <summary>Links in the PG's list of pending operations, in order of arrival.</summary>
    public WriteOp? Next { get; set; }
    public WriteOp? Previous { get; set; }

    /// <summary>CRC-32C of each block of <see cref="Payload"/>, until <see cref="Seal"/>.</summary>
    public Span<uint> PayloadCrcs => _crcs.AsSpan(0, Header.PayloadBlocks);

    /// <summary>All CRC slots: while the request is being checked, the size of the entry's payload may still be
    /// open.</summary>
    public Span<uint> CrcSlots => _crcs;

    public bool FirstBlockIsPartial => StartBytes % Units.BlockBytes != 0 || (Header.Blocks == 1 && LastBlockIsCut);

    /// <summary>False if the last block is also the first.</summary>
    public bool LastBlockIsPartial => Header.Blocks > 1 && LastBlockIsCut;

    private bool LastBlockIsCut => EndBytes % Units.BlockBytes != 0;

    /// <summary>Turns the CRC of each block into its <see cref="BlockSum"/>, before the entry is proposed. A further
    /// call does nothing.</summary>
    public void Seal()
    {
        if (Header.PayloadBlocks == 0 || Header.CarriesSums) { return; }
        Header.Flags |= PgOpHeader.HasSums;
        // A rewrite has chosen its checksum, of either kind.
        if (Rewrite is not null || Sabotage.Is(SabotageKind.PlainSums)) { return; }
        Span<uint> crcs = PayloadCrcs;
        for (int i = 0; i < crcs.Length; i++)
        {
            crcs[i] = BlockSum.Of(Payload!.Span(i * Units.BlockBytes, Units.BlockBytes), crcs[i]);
        }
    }

    /// <summary>True if existing data must be read before the operation can be logged.</summary>
    public bool NeedsMerge =>
        Rewrite is not null || IsComparison || IsMask || Header.IsFill
        || (Header.Kind is PgOpKind.Write or PgOpKind.WriteZeroes or PgOpKind.CutImage
        && (FirstBlockIsPartial || LastBlockIsPartial));

    public void Begin(PgWrites queue, in PgOpHeader header, ClientLink? link, ulong tag, int startBytes, int endBytes)
    {
        Invariant.Require(Stage == OpStage.Free);
        Queue = queue;
        Header = header;
        Link = link;
        Tag = tag;
        ArrivedNanos = _shard.Reactor.NowNanos;
        DurableNanos = 0;
        if (link is not null) { _charge = _shard.Shares.Charge(); }
        StartBytes = startBytes;
        EndBytes = endBytes;
        Stage = OpStage.Waiting;
    }

    /// <summary>True if the two operations touch a common block. A Fill depends on its object's mask, too.</summary>
    public bool Overlaps(WriteOp other) =>
        Header.Blocks > 0 && other.Header.Blocks > 0 && Header.Image == other.Header.Image
        && (Header.ObjectIndex ^ other.Header.ObjectIndex) switch
        {
            0 => Header.FirstBlock < other.Header.FirstBlock + other.Header.Blocks
                && other.Header.FirstBlock < Header.FirstBlock + Header.Blocks,
            ObjectId.MaskBit => Header.IsFill || other.Header.IsFill,
            _ => false,
        };

    /// <summary>Releases the buffers, and returns the operation to its pool.</summary>
    public void End()
    {
        Invariant.Require(Stage != OpStage.Free);
        if (Stage == OpStage.Proposed) { _shard.Shares.OnServed(in _charge, isRead: false, ArrivedNanos); }
        _shard.Shares.Release(ref _charge);
        Payload?.Release();
        EdgeBuffer?.Release();
        (Payload, EdgeBuffer, Link, Queue, Rewrite) = (null, null, null, null, null);
        (IsComparison, HasDiffered, Inherits, Fellows) = (false, false, false, null);
        Stage = OpStage.Free;
        _shard.WriteOps.Return(this);
    }

    public void OnDurable() => DurableNanos = _shard.Reactor.NowNanos;

    /// <summary>Breaks down the operation's time by stage, if it ends at <paramref name="now"/>.</summary>
    public ServerTimes TimesAt(long now)
    {
        // 0: other replicas were faster, and the write did not wait for this device
        long durable = DurableNanos > 0 ? DurableNanos : ProposedNanos;
        return new ServerTimes
        {
            WaitNanos = ProposedNanos - ArrivedNanos,
            StorageNanos = durable - ProposedNanos,
            TotalNanos = now - ArrivedNanos,
        };
    }

    /// <summary>Stops waiting for the proposed entry.</summary>
    public void LeaveTicket()
    {
        Ticket.Leave();
        Ticket = new WriteTicket(this);
    }

    /// <summary>Reads the present contents of a block that a write covers only partly.</summary>
    internal sealed class EdgeRead(WriteOp op) : ObjectRead
    {
        protected override void OnCompleted(Errno status) => op.Queue!.OnEdgeRead(op, status);
    }
}
