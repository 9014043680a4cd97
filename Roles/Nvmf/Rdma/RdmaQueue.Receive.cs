using System;
using Fastblock.Native.Base;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Roles.Nvmf.Wire;

namespace Fastblock.Roles.Nvmf.Rdma;

/// <content>The receiving side. The device fills the slots in turn, and each is posted again once its command is taken.
/// Data in a capsule is copied for that: pooled buffers in the slots of idle hosts would empty the pool.</content>
internal sealed unsafe partial class RdmaQueue
{
    private const ulong ReceiveId = ulong.MaxValue;

    private readonly int[] _lengths = new int[slots];
    private int _next;       // slot of the next command
    private int _arrived;    // filled slots from there on
    private bool _isBlocked; // waits for room or a buffer
    private bool _isPaused;  // waits for the data of the next command, or for the verdict on a Connect
    private bool _isFetched; // that data is in the slot

    private uint _key; // of the command that is being taken

    protected override void Block() => _isBlocked = true;

    protected override void Unblock()
    {
        if (_isBlocked) { Wake(); }
    }

    private void PostSlot(int slot)
    {
        Errno error = _endpoint.PostReceive(ReceiveId, _memory!.SegmentAt(slot * SlotBytes, SlotBytes));
        if (error != Errno.None) { Fail($"the device takes no buffer: {ErrnoText.Of(error)}"); }
    }

    private void OnArrived(int bytes)
    {
        Core.Reactor.PolledBytes += bytes;
        _lengths[(_next + _arrived++) % slots] = bytes;
        Wake();
    }

    private void TakeCommands()
    {
        _isBlocked = WaitsForRoom;
        while (_arrived > 0 && !IsGone && !_isBlocked && !_isPaused && _copiedBytes <= UnsentCopiesMax && TryTake())
        {
            if (!IsGone) { PostSlot(_next); }
            (_next, _isFetched) = ((_next + 1) % slots, false);
            _arrived--;
        }
    }

    /// <returns>False if the command stays in its slot.</returns>
    private bool TryTake()
    {
        ReadOnlySpan<byte> slot = new(_memory!.Start + _next * SlotBytes, SlotBytes);
        int dataBytes = _lengths[_next] - NvmeCommand.SizeBytes;
        // The host cannot have seen an answer that is not posted.
        if (dataBytes < 0 || InFlight + _unpostedAnswers >= (Commands is null ? slots : Seat.Entries))
        {
            Terminate(dataBytes < 0 ? "it has sent less than a command" : "it has sent more commands than it may");
            return false;
        }
        NvmeCommand command = NvmeCommand.Read(slot);
        ushort status = Translate(ref command);
        bool needsData = command is { Opcode: NvmeOpcode.Fabrics, SglType: NvmeCommand.SglTransport, SglBytes: > 0 }
            && command.FabricsType is NvmeOpcode.Connect or NvmeOpcode.AuthenticationSend;
        if (needsData && command.SglBytes > NvmfLimits.RdmaCapsuleDataBytes) { status = NvmeStatus.SglLengthInvalid; }
        if (needsData && status == NvmeStatus.Success)
        {
            dataBytes = (int)command.SglBytes;
            if (!_isFetched)
            {
                Fetch(command.SglAddress, dataBytes);
                return false;
            }
            (command.SglType, command.SglAddress) = (NvmeCommand.SglInCapsule, 0);
        }
        ReadOnlySpan<byte> data = slot.Slice(NvmeCommand.SizeBytes, dataBytes);
        if (Commands is null)
        {
            Connect(command, data, status);
            return true;
        }
        if ((dataBytes == 0 ? Rent(in command) : TryRent(in command, dataBytes)) is not { } request) { return false; }
        if (dataBytes > 0) { data.CopyTo(request.Buffer!.Span(request.DataAt, dataBytes)); }
        (request.HostKey, request.Status) = (_key, status);
        Commands.Begin(request);
        return true;
    }

    /// <summary>Takes the key out of a command, which then describes its data as on every transport.</summary>
    /// <returns>Status with which the command fails; Success = none.</returns>
    private ushort Translate(ref NvmeCommand command)
    {
        _key = command.SglKey;
        if (command.SglType is not (NvmeCommand.SglKeyed or NvmeCommand.SglKeyedOnce))
        {
            bool isSound = command.SglBytes == 0 || command is { SglType: NvmeCommand.SglInCapsule, Reads: false };
            return isSound ? NvmeStatus.Success : NvmeStatus.SglTypeInvalid;
        }
        command.SglBytes &= NvmeCommand.KeyedBytesMax;
        command.SglType = NvmeCommand.SglTransport;
        return command.SglAddress > ulong.MaxValue - command.SglBytes ? NvmeStatus.InvalidField : NvmeStatus.Success;
    }

    /// <summary>Reads data that hosts of other transports put into the capsule.</summary>
    private void Fetch(ulong address, int bytes)
    {
        _isPaused = true;
        RdmaWork work = Add(RdmaWork.Kind.Slot);
        (work.HostAddress, work.HostKey, work.Bytes) = (address, _key, bytes);
    }

    /// <summary>Has the first core judge the first command.</summary>
    private void Connect(NvmeCommand command, ReadOnlySpan<byte> data, ushort status)
    {
        uint place = command.Cdw10 >> 16 != queueId ? ConnectData.PlaceOfQueue
            : (command.Cdw11 & 0xFFFF) >= slots ? ConnectData.PlaceOfEntries : 0;
        status = command is not { Opcode: NvmeOpcode.Fabrics, FabricsType: NvmeOpcode.Connect }
            ? NvmeStatus.SequenceError
            : status != NvmeStatus.Success ? status
            : command.SglBytes != ConnectData.SizeBytes || data.Length != ConnectData.SizeBytes
                ? NvmeStatus.SglLengthInvalid
            : command.SglAddress != 0 ? NvmeStatus.SglOffsetInvalid
            : place != 0 ? NvmeStatus.ConnectParameters : NvmeStatus.Success;
        if (status != NvmeStatus.Success)
        {
            SendResponse(command.Cid, status, status == NvmeStatus.ConnectParameters ? place : 0);
            return;
        }
        _isPaused = true;
        Judge(command, ConnectData.Read(data));
    }

    private void Judge(NvmeCommand command, ConnectData data) => Gateway.First.Reactor.Post(new Posted(() =>
    {
        ushort status = Gateway.Connect(this, in command, data, out QueueSeat seat, out uint place);
        Core.Reactor.Post(new Posted(() => OnJudged(command.Cid, status, place, seat)));
    }));

    private void OnJudged(ushort cid, ushort status, uint place, in QueueSeat seat)
    {
        _isPaused = false;
        if (status != NvmeStatus.Success) { SendResponse(cid, status, place); }
        else if (IsGone || seat.Controller.IsDead)
        {
            if (!seat.NeedsProof || queueId == 0) { Gateway.OnQueueGone(seat, wasIdle: true); }
            Abort();
        }
        else
        {
            TakeSeat(in seat);
            if (queueId == 0) { Core.Reactor.Arm(this, Core.Reactor.NowNanos + ProbeNanos); }
        }
    }
}
