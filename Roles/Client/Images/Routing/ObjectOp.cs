using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Codec;

namespace Fastblock.Roles.Client.Images.Routing;

/// <summary>One request to one PG: a part of an <see cref="ImageIo"/>, or the opening or closing of a
/// session. Pooled by the <see cref="RequestTable"/>. Always in exactly one list: the free list, its PG's
/// queue, or its PG's sent or parked requests.</summary>
internal sealed class ObjectOp(int slot)
{
    public const int MaxSlots = 1 << 24;

    /// <summary>Place in the reactor's table, and part of the tag.</summary>
    public int Slot { get; } = slot;

    /// <summary>Counts the uses of this object, so that a late reply to an earlier use is recognised.</summary>
    public uint Generation { get; set; }

    /// <summary>Number of times this use was sent. A "not here" counts only if it answers the latest attempt.</summary>
    public byte Attempt { get; set; }

    public ObjectOpState State { get; set; }
    public DataOp Op { get; set; }
    public DataFlags Flags { get; set; }

    /// <summary>Null for session requests.</summary>
    public ImageIo? Io { get; set; }

    public PgRequests Pg { get; set; } = null!;
    public uint ObjectIndex { get; set; }
    public uint OffsetBytes { get; set; }
    public int LengthBytes { get; set; }

    /// <summary>Start of this part within its I/O.</summary>
    public long IoOffsetBytes { get; set; }

    /// <summary>Number of this part within its I/O.</summary>
    public int PieceIndex { get; set; }

    /// <summary>0 until the first sending, and always for a request that is not logged under a sequence.</summary>
    public ulong Sequence { get; set; }

    /// <summary>Owner generation of the last sending.</summary>
    public ulong SentAs { get; set; }

    /// <summary>Time at which the request entered its PG's queue.</summary>
    public long QueuedNanos { get; set; }

    /// <summary>Time of the last sending.</summary>
    public long SentNanos { get; set; }

    public OsdLink? Link { get; set; }

    /// <summary>Counts the request while it is sent to its PG's target.</summary>
    public LinkDepth? Depth { get; set; }

    /// <summary>A private copy of the data, made after its checksum did not match on arrival.</summary>
    public PooledBuffer? Bounce { get; set; }

    public bool WantsBounce { get; set; }

    /// <summary>True if a parked request waits for room, not for a Fill.</summary>
    public bool WaitsForRoom { get; set; }

    /// <summary>True if an attempt was given up without a final answer, and so may still be applied.</summary>
    public bool HasOpenAttempt { get; set; }

    /// <summary>True if the newest attempt has got a reply.</summary>
    public bool IsAnswered { get; set; }

    /// <summary>The error that the request ends with once its PG has cancelled it; None = it has not failed.</summary>
    public Errno Failure { get; set; }

    public ObjectOp? Previous { get; set; }
    public ObjectOp? Next { get; set; }

    /// <summary>True if the request writes zeros that no buffer of the I/O holds.</summary>
    public bool IsZeroFill => Op == DataOp.Write && Io!.IsZeroFill;

    public bool NeedsSequence =>
        Op is DataOp.Write or DataOp.Discard or DataOp.WriteZeroes or DataOp.CompareAndWrite or DataOp.Mask;

    /// <summary>Number of sequences that the request takes, if it needs any.</summary>
    public int Sequences => Op == DataOp.CompareAndWrite ? 2 : 1;

    /// <summary>True if the payload is the data to write, and nothing else.</summary>
    public bool IsWrite => Op is DataOp.Write or DataOp.Fill;

    /// <summary>True if buffers of the I/O hold data for this request.</summary>
    public bool HasData => IsWrite || Op is DataOp.CompareAndWrite;

    /// <summary>Number of data bytes that the I/O holds for this request.</summary>
    public int DataBytes => Op == DataOp.CompareAndWrite ? 2 * LengthBytes : LengthBytes;

    public bool IsSessionOp => Op is DataOp.OpenSession or DataOp.CloseSession or DataOp.Withdraw;

    /// <summary>True if the request only shows that the owner lives.</summary>
    public bool IsSignOfLife => (Flags & DataFlags.WithoutMonitors) != 0;

    /// <summary>Slot (24 bits), attempt (8), generation (32).</summary>
    public ulong Tag => (uint)Slot | ((ulong)Attempt << 24) | ((ulong)Generation << 32);

    /// <summary>Counts over all uses of the slot, and so names one wait.</summary>
    public long TimesParked { get; set; }

    public static int SlotOf(ulong tag) => (int)(tag & 0xFF_FFFF);
    public static byte AttemptOf(ulong tag) => (byte)(tag >> 24 & 0xFF);
    public static uint GenerationOf(ulong tag) => (uint)(tag >> 32);
}
