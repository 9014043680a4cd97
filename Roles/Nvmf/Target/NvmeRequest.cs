using System;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Nvmf.Wire;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>One command in flight; pooled by its connection.</summary>
/// <param name="tag">Index in the connection's table, by which the host's data names the command.</param>
internal sealed class NvmeRequest(NvmeQueue queue, ushort tag) : IBudgetWaiter
{
    private uint[] _crcs = [];
    private int _crcCount;

    public ushort Tag => tag;
    public NvmeQueue Queue => queue;

    public NvmeCommand Command;

    /// <summary>Time at which the command had arrived.</summary>
    public long ArrivedNanos { get; set; }

    /// <summary>First error; Success = none so far.</summary>
    public ushort Status { get; set; }

    /// <summary>The volume, as the command's controller sees it.</summary>
    public NamespaceView? View { get; private set; }

    /// <summary>Size of the blocks that the command counts. Needs <see cref="View"/>.</summary>
    public long BlockBytes => View!.Volume.BlockBytes;

    /// <summary>Start of the command's blocks in the image, once they are known to lie within it.</summary>
    public long OffsetBytes => (long)Command.Lba * BlockBytes;

    /// <summary>Length of the command's blocks.</summary>
    public long LengthBytes => Command.Blocks * BlockBytes;

    /// <summary>Data from the host that no I/O has taken over yet.</summary>
    public PooledBuffer? Buffer { get; set; }

    /// <summary>Start of the data in the buffer.</summary>
    public int DataAt { get; set; }

    public int DataBytes { get; set; }

    /// <summary>Bytes taken from the budget of data in capsules. They return with the command.</summary>
    public int CapsuleBytes { get; set; }

    /// <summary>Bytes of <see cref="DataBytes"/> that the host was asked for and has not sent.</summary>
    public int AwaitedBytes { get; set; }

    /// <summary>Offset within the command's data of the next awaited byte.</summary>
    public int AwaitedAt { get; set; }

    /// <summary>Over RDMA: key of the host's memory for the command's data.</summary>
    public uint HostKey { get; set; }

    /// <summary>I/Os that have not ended.</summary>
    public int IosInFlight { get; set; }

    /// <summary>Those of them that the image does not have yet.</summary>
    public int IosHeld { get; set; }

    /// <summary>Bytes, or ranges, for which an I/O was started.</summary>
    public long Started { get; set; }

    /// <summary>True if no further I/O follows: the command ends with the last one.</summary>
    public bool IsStarted { get; set; }

    /// <summary>The other half of a fused pair.</summary>
    public NvmeRequest? Partner { get; set; }

    public bool IsInUse { get; set; }

    /// <summary>True while the command waits for room in the budget.</summary>
    public bool IsWaitingForRoom { get; set; }

    /// <summary>Room that the request waits for, or has taken and not passed on to an I/O.</summary>
    public long BudgetBytes { get; set; }

    /// <summary>True for a write whose budget is in <see cref="NvmeQueue.SlowShare"/>.</summary>
    public bool IsSlow { get; set; }

    /// <summary>Room that a read in flight has taken; 0 = given back, because its host has gone.</summary>
    public int ReadBytes { get; set; }

    /// <summary>Sums of the data in the buffer, one for each block of the image that it touches; none if they are not
    /// known.</summary>
    public ReadOnlySpan<uint> BlockCrcs => _crcs.AsSpan(0, _crcCount);

    /// <summary>Finds the volume when the command arrives. It may be gone when the data has.</summary>
    public void FindView() => View = queue.Seat.Controller.ViewOf(Command.Nsid);

    /// <summary>Returns room for the sums.</summary>
    public Span<uint> MakeBlockCrcs(int blocks)
    {
        if (_crcs.Length < blocks) { _crcs = new uint[blocks]; }
        _crcCount = blocks;
        return _crcs.AsSpan(0, blocks);
    }

    public void ForgetBlockCrcs() => _crcCount = 0;

    public void OnRoom()
    {
        IsWaitingForRoom = false;
        queue.Commands!.OnRoom(this);
    }

    public bool TryGiveUp()
    {
        if (!queue.IsGone) { return false; }
        (IsWaitingForRoom, BudgetBytes) = (false, 0);
        return true;
    }

    /// <summary>Releases the data, and clears everything for the next command.</summary>
    public void Clear()
    {
        Buffer?.Release();
        Buffer = null;
        _crcCount = 0;
        (Status, View, Partner) = (NvmeStatus.Success, null, null);
        (DataAt, DataBytes, CapsuleBytes, AwaitedBytes, AwaitedAt) = (0, 0, 0, 0, 0);
        (IosInFlight, Started, IsStarted, IsInUse, BudgetBytes, ReadBytes) = (0, 0, false, false, 0, 0);
        IsSlow = false;
    }
}
