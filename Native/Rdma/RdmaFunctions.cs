using System;
using System.Runtime.InteropServices;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;

namespace Fastblock.Native.Rdma;

/// <summary>Functions of libibverbs and librdmacm, opened when they are first needed. They keep the names of their
/// manual pages.</summary>
/// <param name="find">Returns the address of a function.</param>
internal sealed unsafe class RdmaFunctions(Func<string, nint> find)
{
    private static readonly Lazy<Tuple<RdmaFunctions?, string>> Library = new(Open);

    public readonly delegate* unmanaged<void*, DeviceLimits*, int> ibv_query_device =
        (delegate* unmanaged<void*, DeviceLimits*, int>)find("ibv_query_device");
    public readonly delegate* unmanaged<void*, void*> ibv_alloc_pd =
        (delegate* unmanaged<void*, void*>)find("ibv_alloc_pd");
    public readonly delegate* unmanaged<void*, int> ibv_dealloc_pd =
        (delegate* unmanaged<void*, int>)find("ibv_dealloc_pd");

    /// <summary>Domain, memory, its bytes, access.</summary>
    public readonly delegate* unmanaged<void*, void*, nuint, int, MemoryRegion*> ibv_reg_mr =
        (delegate* unmanaged<void*, void*, nuint, int, MemoryRegion*>)find("ibv_reg_mr");
    public readonly delegate* unmanaged<void*, int> ibv_dereg_mr =
        (delegate* unmanaged<void*, int>)find("ibv_dereg_mr");
    public readonly delegate* unmanaged<void*, CompletionChannel*> ibv_create_comp_channel =
        (delegate* unmanaged<void*, CompletionChannel*>)find("ibv_create_comp_channel");
    public readonly delegate* unmanaged<void*, int> ibv_destroy_comp_channel =
        (delegate* unmanaged<void*, int>)find("ibv_destroy_comp_channel");

    /// <summary>Context, entries, tag, channel, interrupt vector.</summary>
    public readonly delegate* unmanaged<void*, int, void*, void*, int, void*> ibv_create_cq =
        (delegate* unmanaged<void*, int, void*, void*, int, void*>)find("ibv_create_cq");
    public readonly delegate* unmanaged<void*, int> ibv_destroy_cq =
        (delegate* unmanaged<void*, int>)find("ibv_destroy_cq");

    /// <summary>Channel, queue, its tag.</summary>
    public readonly delegate* unmanaged<void*, void**, void**, int> ibv_get_cq_event =
        (delegate* unmanaged<void*, void**, void**, int>)find("ibv_get_cq_event");
    public readonly delegate* unmanaged<void*, uint, void> ibv_ack_cq_events =
        (delegate* unmanaged<void*, uint, void>)find("ibv_ack_cq_events");
    public readonly delegate* unmanaged<void*, SharedQueueShape*, void*> ibv_create_srq =
        (delegate* unmanaged<void*, SharedQueueShape*, void*>)find("ibv_create_srq");
    public readonly delegate* unmanaged<void*, int> ibv_destroy_srq =
        (delegate* unmanaged<void*, int>)find("ibv_destroy_srq");

    /// <summary>Queue pair, values, mask of those that count.</summary>
    public readonly delegate* unmanaged<void*, QueuePairChange*, int, int> ibv_modify_qp =
        (delegate* unmanaged<void*, QueuePairChange*, int, int>)find("ibv_modify_qp");
    public readonly delegate* unmanaged<int, byte*> ibv_wc_status_str =
        (delegate* unmanaged<int, byte*>)find("ibv_wc_status_str");

    /// <summary>Context, event.</summary>
    public readonly delegate* unmanaged<void*, DeviceEvent*, int> ibv_get_async_event =
        (delegate* unmanaged<void*, DeviceEvent*, int>)find("ibv_get_async_event");
    public readonly delegate* unmanaged<DeviceEvent*, void> ibv_ack_async_event =
        (delegate* unmanaged<DeviceEvent*, void>)find("ibv_ack_async_event");
    public readonly delegate* unmanaged<DeviceEventKind, byte*> ibv_event_type_str =
        (delegate* unmanaged<DeviceEventKind, byte*>)find("ibv_event_type_str");

    /// <summary>Returns a struct whose only field is its descriptor.</summary>
    public readonly delegate* unmanaged<int*> rdma_create_event_channel =
        (delegate* unmanaged<int*>)find("rdma_create_event_channel");
    public readonly delegate* unmanaged<void*, void> rdma_destroy_event_channel =
        (delegate* unmanaged<void*, void>)find("rdma_destroy_event_channel");
    public readonly delegate* unmanaged<void*, CmEvent**, int> rdma_get_cm_event =
        (delegate* unmanaged<void*, CmEvent**, int>)find("rdma_get_cm_event");
    public readonly delegate* unmanaged<CmEvent*, int> rdma_ack_cm_event =
        (delegate* unmanaged<CmEvent*, int>)find("rdma_ack_cm_event");
    public readonly delegate* unmanaged<int*, void*> rdma_get_devices =
        (delegate* unmanaged<int*, void*>)find("rdma_get_devices");
    public readonly delegate* unmanaged<void*, void> rdma_free_devices =
        (delegate* unmanaged<void*, void>)find("rdma_free_devices");

    /// <summary>Channel, id, tag, port space.</summary>
    public readonly delegate* unmanaged<void*, CmId**, void*, int, int> rdma_create_id =
        (delegate* unmanaged<void*, CmId**, void*, int, int>)find("rdma_create_id");
    public readonly delegate* unmanaged<CmId*, int> rdma_destroy_id =
        (delegate* unmanaged<CmId*, int>)find("rdma_destroy_id");
    public readonly delegate* unmanaged<CmId*, void*, int> rdma_migrate_id =
        (delegate* unmanaged<CmId*, void*, int>)find("rdma_migrate_id");

    /// <summary>Id, level, option, value, its bytes.</summary>
    public readonly delegate* unmanaged<CmId*, int, int, void*, nuint, int> rdma_set_option =
        (delegate* unmanaged<CmId*, int, int, void*, nuint, int>)find("rdma_set_option");
    public readonly delegate* unmanaged<CmId*, SocketAddress*, int> rdma_bind_addr =
        (delegate* unmanaged<CmId*, SocketAddress*, int>)find("rdma_bind_addr");
    public readonly delegate* unmanaged<CmId*, int, int> rdma_listen =
        (delegate* unmanaged<CmId*, int, int>)find("rdma_listen");

    /// <summary>Id, source, destination, milliseconds.</summary>
    public readonly delegate* unmanaged<CmId*, SocketAddress*, SocketAddress*, int, int> rdma_resolve_addr =
        (delegate* unmanaged<CmId*, SocketAddress*, SocketAddress*, int, int>)find("rdma_resolve_addr");
    public readonly delegate* unmanaged<CmId*, int, int> rdma_resolve_route =
        (delegate* unmanaged<CmId*, int, int>)find("rdma_resolve_route");
    public readonly delegate* unmanaged<CmId*, void*, QueuePairShape*, int> rdma_create_qp =
        (delegate* unmanaged<CmId*, void*, QueuePairShape*, int>)find("rdma_create_qp");
    public readonly delegate* unmanaged<CmId*, void> rdma_destroy_qp =
        (delegate* unmanaged<CmId*, void>)find("rdma_destroy_qp");
    public readonly delegate* unmanaged<CmId*, CmParameters*, int> rdma_connect =
        (delegate* unmanaged<CmId*, CmParameters*, int>)find("rdma_connect");
    public readonly delegate* unmanaged<CmId*, CmParameters*, int> rdma_accept =
        (delegate* unmanaged<CmId*, CmParameters*, int>)find("rdma_accept");
    public readonly delegate* unmanaged<CmId*, byte*, byte, int> rdma_reject =
        (delegate* unmanaged<CmId*, byte*, byte, int>)find("rdma_reject");
    public readonly delegate* unmanaged<CmId*, int> rdma_disconnect =
        (delegate* unmanaged<CmId*, int>)find("rdma_disconnect");

    private DeviceList? _devices;

    public DeviceList Devices => LazyInitializer.EnsureInitialized(ref _devices, () => new DeviceList(this));

    /// <summary>The error of the last call on this thread that returned null or -1.</summary>
    public static Errno LastError => (Errno)Marshal.GetLastSystemError();

    /// <summary>Returns the functions of the installed libraries; null if these are missing. The first call
    /// blocks.</summary>
    /// <param name="whyNot">What is wrong, with the packages to install.</param>
    public static RdmaFunctions? TryOpen(out string whyNot)
    {
        whyNot = Library.Value.Item2;
        return Library.Value.Item1;
    }

    // The following five are inline functions in C. They call through a table in the context, which is the first field
    // of every queue. Errors are positive numbers.

    /// <returns>Number of completions; negative = an error.</returns>
    public static int PollCompletions(void* queue, int most, Completion* completions) =>
        ((delegate* unmanaged<void*, int, Completion*, int>)Operation(queue, 11))(queue, most, completions);

    /// <summary>Asks for one event on the queue's channel when the next completion comes.</summary>
    public static Errno RequestEvent(void* queue) =>
        (Errno)((delegate* unmanaged<void*, int, int>)Operation(queue, 12))(queue, 0);

    public static Errno PostSharedReceive(void* queue, ReceiveWork* work) => Post(queue, 20, work);

    public static Errno PostSend(void* queuePair, SendWork* work) => Post(queuePair, 25, work);

    public static Errno PostReceive(void* queuePair, ReceiveWork* work) => Post(queuePair, 26, work);

    /// <summary>Returns the text for the status of a completion.</summary>
    public string TextOf(int status) => Marshal.PtrToStringUTF8((nint)ibv_wc_status_str(status)) ?? "";

    private static Errno Post(void* queue, int index, void* work)
    {
        void* refused;
        return (Errno)Math.Abs(
            ((delegate* unmanaged<void*, void*, void**, int>)Operation(queue, index))(queue, work, &refused));
    }

    private static void* Operation(void* queue, int index) => (*(void***)queue)[1 + index];

    private static Tuple<RdmaFunctions?, string> Open()
    {
        const string Advice = "install rdma-core (Debian: apt install librdmacm1 ibverbs-providers)";
        // A look-up in librdmacm also finds the functions of libibverbs, which it needs.
        SharedLibrary? library = SharedLibrary.TryOpen("librdmacm.so.1", out string whyNot);
        if (library is null) { return new(null, $"{whyNot}: {Advice}"); }
        RdmaFunctions found = new(name => (nint)library.Find(name));
        ResourceLimits.RaiseLockedMemory();
        return library.Missing is null ? new(found, "")
            : new(null, $"the libraries have no function {library.Missing}: {Advice}");
    }
}
