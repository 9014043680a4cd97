using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Images;
using Fastblock.Roles.Nvmf.Wire;

namespace Fastblock.Roles.Nvmf.Target;

/// <summary>Commands of an I/O queue. A command is one I/O on the image, or a few: large writes arrive in pieces, each
/// of which is written while the next one arrives. IoCommands.Data.cs has the checks, and moves the data.</summary>
internal sealed partial class IoCommands(NvmeQueue queue) : IQueueCommands, IImageIoListener
{
    private readonly Stack<ImageIo> _freeIos = new();

    private TargetCore Core => queue.Core;

    public void Begin(NvmeRequest request)
    {
        if (request.Status != NvmeStatus.Success) // damaged on the way
        {
            if (_first is { } first) { queue.Complete(first, NvmeStatus.FusedMissing); }
            _first = null;
            queue.Complete(request, request.Status);
            return;
        }
        if (request.Command.Opcode == NvmeOpcode.Fabrics)
        {
            if (queue.Talk is { } talk && AuthTransaction.Concerns(in request.Command))
            {
                talk.Begin(request); // once more
                return;
            }
            Refuse(request, NvmeStatus.InvalidOpcode); // to end a queue, the host closes the connection
            return;
        }
        request.FindView();
        if (IsAlone(request)) { Execute(request); }
    }

    private void Execute(NvmeRequest request)
    {
        // The volume may have gone while the data was on its way.
        if (request.View is null || request.View != queue.Seat.Controller.ViewOf(request.Command.Nsid))
        {
            bool isFlushOfAll = request.Command is { Opcode: NvmeOpcode.Flush, Nsid: uint.MaxValue };
            request.Status = isFlushOfAll ? NvmeStatus.Success : NvmeStatus.InvalidNamespace;
            request.IsStarted = true;
            EndIfDone(request);
            return;
        }
        switch (request.Command.Opcode)
        {
            case NvmeOpcode.Read:
                BeginRead(request);
                break;
            case NvmeOpcode.Write:
                BeginWrite(request);
                break;
            case NvmeOpcode.Flush:
                StatsOf(request).Flushes++; // what was answered is durable
                queue.Complete(request, NvmeStatus.Success);
                break;
            case NvmeOpcode.WriteZeroes:
                BeginZeroes(request);
                break;
            case NvmeOpcode.DatasetManagement:
                BeginRanges(request);
                break;
            case NvmeOpcode.ReservationRegister or NvmeOpcode.ReservationAcquire or NvmeOpcode.ReservationRelease:
                BeginReservation(request);
                break;
            case NvmeOpcode.ReservationReport:
                ReportReservation(request);
                break;
            default:
                Refuse(request, NvmeStatus.InvalidOpcode);
                break;
        }
    }

    public void OnData(NvmeRequest request)
    {
        if (request.Partner is not null) { OnHalfData(request); }
        else if (request.Status != NvmeStatus.Success)
        {
            request.IsStarted = true;
            EndIfDone(request);
        }
        else if (request.Command.Opcode == NvmeOpcode.Write) { WritePiece(request); }
        else { Execute(request); }
    }

    /// <summary>Called when there is room for the data of a read, or for the next piece of a write.</summary>
    public void OnRoom(NvmeRequest request)
    {
        if (request.Command.Opcode == NvmeOpcode.Read)
        {
            request.ReadBytes = (int)request.BudgetBytes;
            request.BudgetBytes = 0;
            request.IsStarted = true;
            ImageIo io = Rent(request, ImageOp.Read, request.OffsetBytes, request.LengthBytes);
            io.WantsCrcs = queue.HasDataDigest;
            Submit(io);
            return;
        }
        AskForPiece(request);
    }

    /// <summary>Ends the commands that wait for room or for the host. Those in I/O end with it.</summary>
    public void OnGone()
    {
        _first = null;
        CoreVolume? last = null;
        foreach (NvmeRequest request in queue.Requests)
        {
            if (!request.IsInUse) { continue; }
            request.IsStarted = true;
            if (request is { Command.Opcode: NvmeOpcode.Read, IosInFlight: > 0 })
            {
                // It has no buffer yet, and may take for ever if a PG has no majority. Others need the room.
                Core.Budget.Give(queue.Share, request.ReadBytes);
                request.ReadBytes = 0;
            }
            CoreVolume? volume = request.View?.Volume.On(Core);
            EndIfDone(request);
            if (volume == last) { continue; }
            volume?.Resume(); // ends what it holds for this host
            volume?.Image?.Withdraw();
            last = volume;
        }
    }

    /// <summary>Gives an I/O to the image. Writes wait while their path is shut, and everything waits for the image to
    /// open.</summary>
    /// <param name="mustAsk">True if the image has just refused the write: the path's state is old.</param>
    public void Submit(ImageIo io, bool mustAsk = false)
    {
        NvmeRequest request = (NvmeRequest)io.Owner!;
        CoreVolume volume = request.View!.Volume.On(Core);
        if (queue.IsGone) { End(io, NvmeStatus.AccessTransition); }
        else if (volume.IsGone) { End(io, NvmeStatus.InvalidNamespace); }
        else if (volume.IsInaccessible && request.View.Controller.Path is { KnowsPaths: true })
        {
            End(io, NvmeStatus.Inaccessible);
        }
        else if (volume.IsRefused) { End(io, NvmeStatus.NamespaceNotReady); }
        else if (!request.View.Allows(io.Op)) { End(io, NvmeStatus.ReservationConflict); }
        else if (io.Op != ImageOp.Read && (mustAsk || !request.View.IsOpen)) { HoldWrite(io, request.View); }
        else if (volume.Image is null) { volume.Hold(io); }
        else { volume.Image.Submit(io); }
    }

    /// <summary>Returns the number of writes to a volume that the image has now.</summary>
    public int WritesInFlight(NamespaceView view)
    {
        int count = 0;
        foreach (NvmeRequest request in queue.Requests)
        {
            bool isWrite = request.IsInUse && request.View == view && request.Command.Opcode is NvmeOpcode.Write
                or NvmeOpcode.WriteZeroes or NvmeOpcode.DatasetManagement;
            if (isWrite) { count += request.IosInFlight - request.IosHeld; }
        }
        return count;
    }

    /// <inheritdoc cref="TargetCore.RemovedWrites"/>
    public int RemovedWrites()
    {
        int count = 0;
        foreach (NvmeRequest request in queue.Requests)
        {
            bool isRemoved = request.IsInUse && request.Command.Opcode is not NvmeOpcode.Read
                && request.View is { IsWithdrawn: true } or { Controller.IsDead: true };
            if (isRemoved) { count += request.IosInFlight - request.IosHeld; }
        }
        return count;
    }

    bool IImageIoListener.IsAbandoned(ImageIo io) =>
        queue.IsGone || (io.IsChange && ((NvmeRequest)io.Owner!).View is not { MayWrite: true, IsOpen: true });

    void IImageIoListener.OnCompleted(ImageIo io)
    {
        NvmeRequest request = (NvmeRequest)io.Owner!;
        if (io.Status == Errno.None && io.Op == ImageOp.Read)
        {
            CoreVolume volume = request.View!.Volume.On(Core);
            if (request.View.IsWithdrawn) // the data may be that of the volume's next user
            {
                End(io, NvmeStatus.InvalidNamespace);
                return;
            }
            if (!request.View.MayRead) // the read may have waited while the reservation's new holder wrote
            {
                End(io, NvmeStatus.ReservationConflict);
                return;
            }
            if (volume.IsAhead && !queue.IsGone)
            {
                volume.Hold(Renew(io, request));
                return;
            }
            VolumeStats stats = volume.Stats;
            stats.Reads++;
            stats.ReadBytes += io.LengthBytes;
            Core.Stats.ReadLatency.Record(Core.Reactor.NowNanos - request.ArrivedNanos);
            request.IosInFlight--;
            queue.CompleteRead(request, io);
            Return(io);
            return;
        }
        if (io is { Status: not Errno.None, Op: not ImageOp.CompareAndWrite }
            && request.View!.Volume.On(Core).Image?.TakesAgain(io.Status) is true)
        {
            Submit(Renew(io, request));
            return;
        }
        // A comparison may have written before it was cut off. Repeated, it would differ from its own data, and the
        // host would hear that nothing was written.
        bool mayRepeat = io is not ({ Op: ImageOp.Read } or { Op: ImageOp.CompareAndWrite, Status: Errno.Stale });
        bool isLost = io.Status is Errno.Stale or Errno.ReadOnly && mayRepeat;
        if ((isLost || io.Status == Errno.Canceled) && !queue.IsGone && !request.View!.Volume.IsReadOnly)
        {
            Submit(Renew(io, request), mustAsk: isLost);
            return;
        }
        if (io is { Op: ImageOp.Flush, Status: Errno.None })
        {
            Reserve(io, request);
            return;
        }
        End(io, io is { Status: Errno.Io, Op: not ImageOp.Read } ? NvmeStatus.WriteFault : StatusOf(io.Status));
    }

    /// <summary>Returns the status for an outcome of the image.</summary>
    public static ushort StatusOf(Errno outcome) => outcome switch
    {
        Errno.None => NvmeStatus.Success,
        Errno.Stale or Errno.ShutDown => NvmeStatus.AccessTransition,
        Errno.ReadOnly => NvmeStatus.WriteProtected,
        Errno.NoSpace => NvmeStatus.NoSpace,
        Errno.Invalid => NvmeStatus.OutOfRange,
        Errno.Io => NvmeStatus.Unrecovered,
        Errno.NotFound => NvmeStatus.InvalidNamespace,
        Errno.NoDevice => NvmeStatus.InternalError | NvmeStatus.DoNotRetry, // EIO on Linux, unlike a media error
        Errno.Differs => NvmeStatus.CompareFailed,
        Errno.NotSupported => NvmeStatus.InvalidOpcode,
        _ => NvmeStatus.InternalError,
    };

    /// <summary>Keeps a write until the gateway has decided about its path.</summary>
    private void HoldWrite(ImageIo io, NamespaceView view)
    {
        if (view.IsWithdrawn)
        {
            End(io, NvmeStatus.InvalidNamespace);
            return;
        }
        view.Volume.On(Core).Hold(io);
        if (view.TryAsk()) { view.Controller.AskToWrite(view); }
    }

    /// <summary>Replaces an I/O that has ended by the same one, with the same data.</summary>
    private ImageIo Renew(ImageIo io, NvmeRequest request)
    {
        ImageIo next = Rent(request, io.Op, io.OffsetBytes, io.LengthBytes);
        (next.NoHole, next.WantsCrcs) = (io.NoHole, io.WantsCrcs);
        foreach (ref readonly PayloadPart part in io.Data) { next.AddData(part.Buffer, part.Offset, part.Length); }
        request.IosInFlight--;
        Return(io);
        return next;
    }

    /// <summary>Refuses a command that this target does not have, and notes it once for each host.</summary>
    private void Refuse(NvmeRequest request, ushort status)
    {
        queue.Seat.Controller.NoteRefusal($"I/O command {request.Command.Opcode:X2}h", status);
        queue.Complete(request, status);
    }

    /// <summary>Ends an I/O, and the command with its last one.</summary>
    public void End(ImageIo io, ushort status)
    {
        NvmeRequest request = (NvmeRequest)io.Owner!;
        if (request.Status == NvmeStatus.Success) { request.Status = status; }
        request.IosInFlight--;
        VolumeStats stats = StatsOf(request);
        if (io.Op == ImageOp.Read) { Core.Budget.Give(queue.Share, request.ReadBytes); }
        if (io.Op == ImageOp.Write)
        {
            foreach (ref readonly PayloadPart part in io.Data) { part.Buffer.Release(); }
            if (status == NvmeStatus.Success) { stats.WrittenBytes += io.LengthBytes; }
            if (request.CapsuleBytes == 0) { Core.Budget.Give(ShareOf(request), io.LengthBytes); }
        }
        if (io.Op == ImageOp.Discard && !request.IsStarted && !queue.IsGone)
        {
            Return(io);
            FreeNext(request);
            return;
        }
        bool isPair = io.Op == ImageOp.CompareAndWrite;
        Return(io);
        if (isPair) { EndFirst(request); }
        EndIfDone(request);
    }

    private void EndIfDone(NvmeRequest request)
    {
        if (request.IosInFlight > 0 || !request.IsStarted || request.IsWaitingForRoom) { return; }
        if (request.AwaitedBytes > 0 && !queue.IsGone) { return; } // the host still sends data for it
        DropData(request);
        Count(request);
        queue.Complete(request, request.Status);
    }

    private void Count(NvmeRequest request)
    {
        if (request.View is null) { return; }
        VolumeStats stats = StatsOf(request);
        if (request.Status != NvmeStatus.Success) { stats.Errors++; }
        else if (request.Command.Opcode == NvmeOpcode.Write)
        {
            stats.Writes++;
            Core.Stats.WriteLatency.Record(Core.Reactor.NowNanos - request.ArrivedNanos);
        }
        else if (request.Command.Opcode is NvmeOpcode.WriteZeroes or NvmeOpcode.DatasetManagement)
        {
            stats.Discards++;
        }
    }

    private VolumeStats StatsOf(NvmeRequest request) => request.View!.Volume.On(Core).Stats;

    private ImageIo Rent(NvmeRequest request, ImageOp op, long offsetBytes, long lengthBytes)
    {
        ImageIo io = _freeIos.TryPop(out ImageIo? free) ? free : new ImageIo(this);
        io.Prepare(op, offsetBytes, lengthBytes);
        io.Owner = request;
        request.IosInFlight++;
        return io;
    }

    private void Return(ImageIo io)
    {
        io.Reset();
        io.Owner = null;
        _freeIos.Push(io);
    }
}
