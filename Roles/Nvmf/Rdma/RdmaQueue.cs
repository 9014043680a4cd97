using Fastblock.Native.Base;
using Fastblock.Native.Rdma;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Nvmf.Pages;
using Fastblock.Roles.Nvmf.Target;
using Fastblock.Roles.Nvmf.Wire;

namespace Fastblock.Roles.Nvmf.Rdma;

/// <summary>A queue over RDMA. Commands arrive in slots of the connection's own. All larger data goes between the
/// host's memory and pooled buffers, by reads and writes that this side starts: no key of ours leaves the process.
/// <para>Back-pressure: a command stays in its slot until there is room for it, and a host has only as many commands
/// under way as there are slots.</para>
/// RdmaQueue.Receive.cs and RdmaQueue.Send.cs have the two directions.</summary>
/// <param name="queueId">Number of the queue, as the host has announced it.</param>
/// <param name="slots">Number of commands that can arrive at a time.</param>
internal sealed partial class RdmaQueue(Gateway gateway, TargetCore core, ushort queueId, int slots)
    : NvmeQueue(gateway, core), IRdmaHandler, IRunnable
{
    /// <summary>Time after which a host that sends no signs of life is probed. RDMA notices a dead machine only when
    /// it sends.</summary>
    private const long ProbeNanos = 60 * Units.NanosPerSecond;

    private const int SlotBytes = NvmeCommand.SizeBytes + NvmfLimits.RdmaCapsuleDataBytes;

    private RdmaEndpoint _endpoint = null!;
    private RdmaMemory? _memory; // the slots, then a completion for each place in the send queue
    private bool _isQueued;

    /// <summary>Begins with a request to connect that the first core has given away.</summary>
    public void Start(MovedRequest request, string peer)
    {
        Peer = peer;
        Core.Add(this);
        Core.Reactor.Arm(this, Core.Reactor.NowNanos + GreetingNanos);
        _endpoint = Core.Rdma!.Adopt(request, this);
    }

    public override void Abort()
    {
        BeginEnding();
        _endpoint.Close(OnFreed);
    }

    /// <summary>Takes the commands that have arrived, and posts all that has gathered with one call.</summary>
    public void Run()
    {
        TakeCommands();
        _isQueued = false;
        PostWorks();
    }

    public override void OnTimer(long nowNanos)
    {
        if (Commands is null)
        {
            Abort(); // the host was too slow
            return;
        }
        if (queueId == 0)
        {
            Core.Reactor.Arm(this, nowNanos + ProbeNanos);
            if (Seat.Controller.KeepAliveMillis == 0 && _works.IsEmpty) { _ = Add(RdmaWork.Kind.Probe); }
        }
        Wake();
    }

    void IRdmaHandler.OnReady(RdmaEndpoint endpoint) =>
        endpoint.CreateQueuePair(SendEntries, slots, segments: 1, Allocate, Accept);

    void IRdmaHandler.OnFailed(RdmaEndpoint endpoint, string? why)
    {
        if (why is null) { Abort(); } else { Fail(why); }
    }

    void IRdmaHandler.OnCompletion(RdmaEndpoint endpoint, in Completion completion)
    {
        if (IsGone) { return; } // data that arrives now must not be written: the host may have repeated the command
        if (completion.Status == Completion.Flushed) { Abort(); }
        else if (completion.Status != 0) { Fail(Core.Rdma!.Api.TextOf(completion.Status)); }
        else if (completion.Id == ReceiveId) { OnArrived(completion.Bytes); }
        else { OnDone(completion.Id); }
    }

    /// <summary>Has <see cref="Run"/> called, after the other completions of this iteration.</summary>
    private void Wake()
    {
        if (_isQueued) { return; }
        _isQueued = true;
        Core.Reactor.Enqueue(this);
    }

    /// <summary>A slow call.</summary>
    private string? Allocate()
    {
        _memory = _endpoint.Device!.TryAllocate(slots * SlotBytes + SendEntries * NvmeCompletion.SizeBytes,
            out string? whyNot);
        return whyNot;
    }

    private void Accept()
    {
        for (int slot = 0; slot < slots && !IsGone; slot++) { PostSlot(slot); }
        if (!IsGone) { _endpoint.Accept(RdmaGreeting.Acceptance(slots), ownReads: SendEntries); }
    }

    private void Fail(string why)
    {
        Gateway.OnRdmaFailed(Peer, why);
        Abort();
    }

    /// <summary>Ends the connection because the host broke the protocol. RDMA has no message that says why.</summary>
    private void Terminate(string why)
    {
        Core.Stats.ProtocolErrors++;
        BeginEnding(isBroken: true);
        Fail(why);
    }

    /// <summary>Called when the device has let go of all memory.</summary>
    private void OnFreed()
    {
        while (_works.TryPopFront(out RdmaWork? work)) { Release(work); }
        Core.Rdma!.Calls.Add(() =>
        {
            if (_memory is not null) { _endpoint.Device!.Free(_memory); }
            return null;
        }, _ =>
        {
            Core.OnRdmaClosed();
            EndAfterClose();
        });
    }
}
