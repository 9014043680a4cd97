using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;

namespace Fastblock.Native.Rdma;

/// <summary>One device as one reactor uses it: a protection domain, registered memory, a completion queue for all queue
/// pairs, and perhaps a shared receive queue. No memory is ever open to peers.</summary>
internal sealed unsafe class RdmaDevice
{
    /// <summary>Size of the completion queue, if the device allows it. It must never overflow, so each queue pair
    /// reserves its entries.</summary>
    private const int MaxCompletions = 65535;
    private const int CompletionsAtOnce = 32;

    /// <summary>Offset of the name in struct ibv_device, to which a context points first.</summary>
    private const int NameOffset = 24;

    /// <summary>Offsets in struct ibv_context: the descriptor of asynchronous events, the number of
    /// interrupts.</summary>
    private const int EventsOffset = 268, VectorsOffset = 272;

    private readonly RdmaHub _hub;
    private readonly Dictionary<uint, RdmaEndpoint> _endpoints = [];
    private readonly List<RdmaMemory> _memory = [];
    private CompletionChannel* _channel;
    private ReadableWatch? _watch;
    private ReadableWatch? _news; // of asynchronous events
    private int _freeCompletions;
    private bool _expectsEvent;

    internal RdmaDevice(RdmaHub hub, void* context)
    {
        _hub = hub;
        Context = context;
        Name = Marshal.PtrToStringUTF8((nint)(*(byte**)context + NameOffset))!;
        Pool = new PoolKeys(hub, this);
    }

    /// <summary>Name as 'rdma link' shows it.</summary>
    public string Name { get; }

    /// <summary>Known once the device is open.</summary>
    public DeviceLimits Limits { get; private set; }

    public PoolKeys Pool { get; }

    /// <summary>True from the first queue pair until the last endpoint leaves.</summary>
    public bool IsOpen { get; private set; }

    /// <summary>Object for the owner of the hub.</summary>
    public object? Tag { get; set; }

    /// <summary>Gets the id of a completion whose queue pair is gone.</summary>
    public Action<ulong>? OnStray { get; set; }

    internal void* Context { get; }

    internal void* Domain { get; private set; }

    internal void* Completions { get; private set; }

    internal void* SharedQueue { get; private set; }

    /// <summary>Number of endpoints.</summary>
    internal int Users { get; set; }

    private RdmaFunctions Api => _hub.Api;

    /// <summary>Allocates and registers memory, which stays until <see cref="Free"/> or the end of the device. A slow
    /// call.</summary>
    public RdmaMemory? TryAllocate(long bytes, out string? whyNot)
    {
        void* start = Libc.mmap(null, (nuint)bytes, Libc.PROT_READ_WRITE,
            Libc.MAP_PRIVATE | Libc.MAP_ANONYMOUS, -1, 0);
        if (start == Libc.MAP_FAILED)
        {
            whyNot = "there is no memory for buffers of RDMA";
            return null;
        }
        RdmaMemory? memory = TryRegister((byte*)start, bytes, isOwn: true, out whyNot);
        if (memory is null) { _ = Libc.munmap(start, (nuint)bytes); }
        return memory;
    }

    /// <summary>Gives memory back that no request points to any more, unless that is done. A slow call.</summary>
    public void Free(RdmaMemory memory)
    {
        if (!_memory.Remove(memory)) { return; }
        _ = Api.ibv_dereg_mr(memory.Region);
        if (memory.IsOwn) { _ = Libc.munmap(memory.Start, (nuint)memory.Bytes); }
    }

    /// <summary>Makes the shared receive queue, unless there is one. A slow call.</summary>
    /// <returns>Null, or why it has failed.</returns>
    public string? CreateSharedQueue(int receives)
    {
        if (SharedQueue is not null) { return null; }
        if (Limits.SharedQueueEntries < receives || !TryReserve(receives))
        {
            return $"{Name} has no shared receive queue for {receives} buffers";
        }
        SharedQueueShape shape = new() { Receives = receives, Segments = 1 };
        SharedQueue = Api.ibv_create_srq(Domain, &shape);
        if (SharedQueue is not null) { return null; }
        Errno error = RdmaFunctions.LastError;
        Unreserve(receives);
        return Explain(error, "a shared receive queue");
    }

    /// <summary>Posts a chain of buffers to the shared receive queue.</summary>
    public Errno PostShared(ReceiveWork* work) => RdmaFunctions.PostSharedReceive(SharedQueue, work);

    /// <summary>Opens the device, unless that is done. A slow call.</summary>
    /// <returns>Null, or why it has failed.</returns>
    internal string? Open()
    {
        if (_watch is not null) { return null; }
        if (_hub.AllowedDevices.Length > 0
            && !$",{_hub.AllowedDevices},".Contains($",{Name},", StringComparison.Ordinal))
        {
            return $"the address belongs to {Name}, which net.rdma_devices does not name";
        }
        DeviceLimits limits;
        Errno error = (Errno)Api.ibv_query_device(Context, &limits);
        if (error is not Errno.None) { return Explain(error, "its limits"); }
        Limits = limits;
        _freeCompletions = Math.Min(MaxCompletions, limits.CompletionEntries);
        if ((Domain = Api.ibv_alloc_pd(Context)) is not null) { Api.Devices.ChangeUsers(1); }
        // Reactors of a machine should not all be woken by one core.
        int vectors = Math.Max(1, *(int*)((byte*)Context + VectorsOffset));
        int vector = (Environment.ProcessId + _hub.Reactor.Index) % vectors;
        bool isOpen = Domain is not null
            && (_channel = Api.ibv_create_comp_channel(Context)) is not null
            && (Completions = Api.ibv_create_cq(Context, _freeCompletions, null, _channel, vector)) is not null
            && (_watch = ReadableWatch.TryCreate(_hub.Reactor, _channel->Fd, OnEvent)) is not null;
        if (isOpen)
        {
            _news = ReadableWatch.TryCreate(_hub.Reactor, *(int*)((byte*)Context + EventsOffset), OnNews);
            return null;
        }
        error = RdmaFunctions.LastError;
        Destroy();
        return Explain(error, "a completion queue");
    }

    /// <summary>A slow call.</summary>
    internal RdmaMemory? TryRegister(byte* start, long bytes, bool isOwn, out string? whyNot)
    {
        MemoryRegion* region =
            Api.ibv_reg_mr(Domain, start, (nuint)bytes, MemoryRegion.LocalWrite | MemoryRegion.RelaxedOrdering);
        if (region is null && RdmaFunctions.LastError is not Errno.NoMemory)
        {
            region = Api.ibv_reg_mr(Domain, start, (nuint)bytes, MemoryRegion.LocalWrite);
        }
        whyNot = region is null ? Explain(RdmaFunctions.LastError, $"{bytes / Units.KiB} KiB of buffers") : null;
        if (region is null) { return null; }
        RdmaMemory memory = new(start, bytes, region, isOwn);
        _memory.Add(memory);
        return memory;
    }

    /// <summary>Takes entries of the completion queue; within slow calls.</summary>
    internal bool TryReserve(int entries)
    {
        if (entries > _freeCompletions) { return false; }
        _freeCompletions -= entries;
        return true;
    }

    internal void Unreserve(int entries) => _freeCompletions += entries;

    internal string Explain(Errno error, string what) => $"{Name} refuses {what}: {ErrnoText.Of(error)}"
        + (error is Errno.NoMemory or Errno.NotPermitted
            ? "; raise the limit of locked memory (ulimit -l, LimitMEMLOCK=infinity)" : "");

    internal void Add(uint queuePair, RdmaEndpoint endpoint)
    {
        _endpoints[queuePair] = endpoint;
        if (!IsOpen) { _news?.Arm(); }
        IsOpen = true;
    }

    /// <summary>Delivers the last completions of a queue pair that is about to be destroyed.</summary>
    internal void Remove(uint queuePair)
    {
        for (int turn = 0; turn <= MaxCompletions / CompletionsAtOnce && Poll(); turn++) { }
        _ = _endpoints.Remove(queuePair);
    }

    /// <returns>True if this was the last user: the device is to be destroyed.</returns>
    internal bool Leave()
    {
        if (--Users > 0) { return false; }
        IsOpen = false;
        _watch?.Close();
        _news?.Close();
        return true;
    }

    internal bool Poll()
    {
        if (!IsOpen) { return false; }
        Completion* done = stackalloc Completion[CompletionsAtOnce];
        int count = RdmaFunctions.PollCompletions(Completions, CompletionsAtOnce, done);
        for (int i = 0; i < count; i++)
        {
            if (_endpoints.TryGetValue(done[i].QueuePair, out RdmaEndpoint? endpoint))
            {
                endpoint.Handler!.OnCompletion(endpoint, in done[i]);
            }
            else
            {
                OnStray?.Invoke(done[i].Id);
            }
        }
        return count > 0;
    }

    /// <summary>Asks for an event, then looks once more: a completion in between causes none.</summary>
    internal bool TryRest()
    {
        if (!IsOpen || _expectsEvent) { return true; }
        _expectsEvent = true;
        _ = RdmaFunctions.RequestEvent(Completions); // fails only on a device that is gone, which rdma_cm announces
        _watch!.Arm();
        return !Poll();
    }

    /// <summary>A slow call, after the last queue pair is destroyed.</summary>
    internal void Destroy()
    {
        if (Users > 0)
        {
            _watch?.Abandon();
            _news?.Abandon();
        }
        if (SharedQueue is not null) { _ = Api.ibv_destroy_srq(SharedQueue); }
        while (_memory.Count > 0) { Free(_memory[^1]); }
        if (Completions is not null) { _ = Api.ibv_destroy_cq(Completions); }
        if (_channel is not null) { _ = Api.ibv_destroy_comp_channel(_channel); }
        if (Domain is not null)
        {
            _ = Api.ibv_dealloc_pd(Domain);
            Api.Devices.ChangeUsers(-1);
        }
        SharedQueue = Completions = Domain = _channel = null;
    }

    private void OnNews()
    {
        if (_hub.DeviceEvents.Read(this)) { _news!.Arm(); }
    }

    private void OnEvent()
    {
        void* queue, tag;
        // Without an event the descriptor has failed: another wait for it would end at once, again and again.
        if (Api.ibv_get_cq_event(_channel, &queue, &tag) != 0) { return; }
        Api.ibv_ack_cq_events(queue, 1);
        _expectsEvent = false;
    }
}
