using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Client.FrontEnd;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Wire;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>One connection of a host, which is one queue: its place in a controller, its requests and their room in the
/// budgets. A transport derives from it and moves the bytes. The commands themselves are the matter of
/// <see cref="IQueueCommands"/>.</summary>
internal abstract class NvmeQueue : TimerEntry
{
    /// <summary>Time in which a host has to send its Connect.</summary>
    protected const long GreetingNanos = 10 * Units.NanosPerSecond;

    /// <summary>Pause before the next attempt to get a buffer from an empty pool.</summary>
    protected const long BufferRetryNanos = Units.NanosPerMilli;

    /// <summary>Unsent bytes of answers that take no room from a budget, above which no further command is
    /// read.</summary>
    protected const int UnsentCopiesMax = (int)(64 * Units.KiB);

    /// <summary>Says in the answer to a Connect that the host has to prove who it is.</summary>
    private const uint ProofNeeded = 1 << 17;

    private readonly List<NvmeRequest> _requests = [];
    private readonly Stack<NvmeRequest> _free = new();
    private readonly BudgetShare _capsules;
    private readonly CapsuleWish _wish;
    private bool _hasEnded;
    private int _head; // head of the submission queue

    protected NvmeQueue(Gateway gateway, TargetCore core)
    {
        (Gateway, Core) = (gateway, core);
        _capsules = new BudgetShare(core.Capsules);
        (Share, SlowShare) = (new BudgetShare(core.Budget), new BudgetShare(core.Budget));
        _wish = new CapsuleWish(this);
    }

    public TargetCore Core { get; }

    /// <summary>Index in the core's list.</summary>
    public int Index { get; set; }

    /// <summary>Number of connections that the core has had before this one.</summary>
    public long Arrival { get; set; }

    /// <summary>True once the connection was ended to make room.</summary>
    public bool IsDisplaced { get; set; }

    /// <summary>Set once the host has connected to a controller.</summary>
    public IQueueCommands? Commands { get; private set; }

    /// <summary>Proves who the host is; null = it need not.</summary>
    public AuthTransaction? Talk { get; private set; }

    /// <summary>The connection's place in a controller; set together with <see cref="Commands"/>.</summary>
    public QueueSeat Seat { get; private set; }

    /// <summary>Share in the core's buffers, for the data of reads and of large writes.</summary>
    public BudgetShare Share { get; }

    /// <summary>Share of the writes that may wait for a limit or for room. They must not hold up other I/O.</summary>
    public BudgetShare SlowShare { get; }

    /// <summary>True if the host gets no further answer.</summary>
    public bool IsGone { get; private set; }

    /// <summary>Requests of this connection, in use or not.</summary>
    public IReadOnlyList<NvmeRequest> Requests => _requests;

    /// <summary>Address of the host; empty if unknown.</summary>
    public string Peer { get; protected set; } = "";

    /// <summary>True if the peer is root or the gateway's user on this machine, or is in a trusted network. Only such a
    /// peer may connect as a host that has no secret.</summary>
    public bool IsTrusted { get; init; }

    /// <summary>Address at which the host has connected; null if unknown.</summary>
    public PortRecord? Port { get; set; }

    /// <summary>NQNs for which the host has proved by TLS that it has the key; empty without TLS.</summary>
    public (string Host, string Subsystem) Proved { get; protected set; } = ("", "");

    /// <summary>True if the sums of blocks are of use for reads.</summary>
    public virtual bool HasDataDigest => false;

    protected Gateway Gateway { get; }

    /// <summary>True once the transport has let go of the connection.</summary>
    protected bool IsClosed { get; private set; }

    /// <summary>Number of commands that were taken and not answered.</summary>
    protected int InFlight { get; private set; }

    /// <summary>True while the data of the next command waits for room.</summary>
    protected bool WaitsForRoom => _wish.IsWaiting;

    /// <summary>Head of the submission queue, as a completion names it. Without flow control there is none: the answer
    /// to the Connect has to say so.</summary>
    protected ushort Head => Commands is null || Seat.HasFlowControl ? (ushort)_head : ushort.MaxValue;

    /// <summary>Answers a command, and frees it.</summary>
    /// <param name="result">Value of the command, in the first bytes of the completion.</param>
    public abstract void Complete(NvmeRequest request, ushort status, ulong result = 0);

    /// <summary>Sends the result of a read from the buffers in which it arrived, and ends the command. The budget
    /// gets the bytes back when they are sent.</summary>
    public abstract void CompleteRead(NvmeRequest request, ImageIo io);

    /// <summary>Sends a short result, which is copied, and ends the command.</summary>
    public abstract void CompleteWith(NvmeRequest request, ReadOnlySpan<byte> data);

    /// <summary>Gets the next data of a command from the host, into the buffer in the request.</summary>
    /// <param name="at">Offset within the command's data.</param>
    public abstract void AskForData(NvmeRequest request, int at);

    /// <summary>Ends the connection at once. Commands in flight end without an answer.</summary>
    public abstract void Abort();

    /// <summary>Ends a command, after its answer if it gets one.</summary>
    public void Free(NvmeRequest request)
    {
        int capsule = request.CapsuleBytes;
        request.Clear();
        _free.Push(request);
        InFlight--;
        if (capsule > 0) { Core.Capsules.Give(_capsules, capsule); }
        EndIfIdle();
    }

    /// <summary>Answers a command that has no request: one before the host has a controller.</summary>
    protected abstract void SendResponse(ushort cid, ushort status, ulong result);

    /// <summary>Takes no further command for now.</summary>
    protected abstract void Block();

    /// <summary>Goes on with the commands, if they were held up.</summary>
    protected abstract void Unblock();

    /// <summary>Gives back the budget of data that was sent meanwhile.</summary>
    protected virtual void GiveSent() { }

    /// <summary>Answers the Connect: commands follow.</summary>
    protected void TakeSeat(in QueueSeat seat)
    {
        Core.Reactor.Disarm(this);
        Seat = seat;
        IQueueCommands commands = seat.QueueId == 0 ? new AdminCommands(this, Gateway) : new IoCommands(this);
        Commands = commands;
        if (seat.NeedsProof)
        {
            Talk = new AuthTransaction(this, Gateway, seat.Secrets!, () => Admit(commands));
            Commands = new ProofCommands(this, Gateway, Talk);
        }
        _head = 1;
        SendResponse(seat.ConnectCid, NvmeStatus.Success, seat.Controller.Id | (seat.NeedsProof ? ProofNeeded : 0));
    }

    /// <summary>Takes a request for a new command.</summary>
    protected NvmeRequest Rent(in NvmeCommand command)
    {
        if (!_free.TryPop(out NvmeRequest? request))
        {
            request = new NvmeRequest(this, (ushort)_requests.Count);
            _requests.Add(request);
        }
        request.Command = command;
        request.IsInUse = true;
        request.ArrivedNanos = Core.Reactor.NowNanos;
        InFlight++;
        _head = _head + 1 == Seat.Entries ? 0 : _head + 1;
        return request;
    }

    /// <summary>Takes a request with a buffer for the data that its command brings.</summary>
    /// <returns>Null if there is no room: the connection is blocked until there may be some.</returns>
    protected NvmeRequest? TryRent(in NvmeCommand command, int dataBytes)
    {
        // Aligned as in the image's blocks, so that the data need not be moved.
        bool isWrite = Seat.QueueId != 0 && command.Opcode == NvmeOpcode.Write;
        int lead = isWrite ? (int)(command.Lba % (Units.BlockBytes / Units.SectorBytes)) * Units.SectorBytes : 0;
        if (lead > 0 && Seat.Controller.ViewOf(command.Nsid)?.Volume.BlockBytes == Units.BlockBytes) { lead = 0; }
        if (!TryTakeCapsule(dataBytes)) { return null; }
        if (Core.Reactor.Buffers.TryRent(lead + dataBytes) is not { } buffer)
        {
            Core.Reactor.Arm(this, Core.Reactor.NowNanos + BufferRetryNanos);
            Block();
            return null;
        }
        _wish.IsGranted = false;
        NvmeRequest request = Rent(in command);
        (request.Buffer, request.DataAt, request.DataBytes) = (buffer, lead, dataBytes);
        request.CapsuleBytes = dataBytes;
        return request;
    }

    /// <param name="isBroken">True if the host broke the protocol: then it cannot be trusted with its other queues
    /// either.</param>
    protected virtual void BeginEnding(bool isBroken = false)
    {
        if (IsGone) { return; }
        IsGone = true;
        bool wasIdle = InFlight == 0 && !isBroken;
        Core.Reactor.Disarm(this);
        Core.Budget.GiveUp(Share);
        Core.Budget.GiveUp(SlowShare);
        Core.Capsules.GiveUp(_capsules);
        if (_wish.IsGranted) { Core.Capsules.Give(_capsules, _wish.BudgetBytes); }
        _wish.IsGranted = false;
        if (Commands is null) { return; }
        // A stranger must not end the queues of the host whose name it uses.
        if (Commands is not ProofCommands || Seat.QueueId == 0) { Gateway.OnQueueGone(Seat, wasIdle); }
        Commands.OnGone();
        Talk?.OnGone();
    }

    /// <summary>Called when the transport has let go of the connection. The queue ends with its last I/O.</summary>
    protected void EndAfterClose()
    {
        IsClosed = true;
        Core.Lingering++;
        BeginEnding();
        EndIfIdle();
    }

    /// <summary>Ends this object before it has had a command: another one goes on with the connection.</summary>
    protected void Detach()
    {
        Core.Reactor.Disarm(this);
        (IsGone, IsClosed, _hasEnded) = (true, true, true);
        Core.Remove(this);
    }

    /// <summary>Lets a host in that has proved who it is.</summary>
    private void Admit(IQueueCommands commands)
    {
        Commands = commands;
        Gateway.OnProved(this);
    }

    /// <summary>Takes room for the data of a capsule, or blocks the connection until there is some.</summary>
    private bool TryTakeCapsule(int bytes)
    {
        if (_wish.IsGranted) { return true; } // the same capsule, at the next attempt
        _wish.BudgetBytes = bytes;
        _wish.IsWaiting = true;
        Core.Capsules.Start(_capsules, _wish);
        if (_wish.IsWaiting) { Block(); }
        return _wish.IsGranted;
    }

    private void EndIfIdle()
    {
        if (!IsClosed || InFlight > 0 || _hasEnded) { return; }
        _hasEnded = true;
        Core.Lingering--;
        Core.Reactor.Disarm(this);
        GiveSent();
        Invariant.Require(Share.UnderWayBytes == 0 && SlowShare.UnderWayBytes == 0 && _capsules.UnderWayBytes == 0);
        Core.Remove(this);
    }

    /// <summary>Waits for room for the data of a capsule, which stays unread meanwhile.</summary>
    private sealed class CapsuleWish(NvmeQueue queue) : IBudgetWaiter
    {
        public bool IsWaiting { get; set; }
        public bool IsGranted { get; set; }
        public long BudgetBytes { get; set; }

        public void OnRoom()
        {
            (IsWaiting, IsGranted) = (false, true);
            queue.Unblock();
        }

        public bool TryGiveUp()
        {
            IsWaiting &= !queue.IsGone;
            return queue.IsGone;
        }
    }
}
