using System;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.InteropServices;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.Rdma;
using Fastblock.Native.Reactor;
using Xunit;

namespace Fastblock.Tests.Integration.Rdma;

/// <summary>libibverbs and librdmacm with one device, whose queue pairs reach each other within this process. It notes
/// what a real device would not forgive. As a poller it carries requests out late, and in any order between queue
/// pairs.</summary>
/// <content>The table of functions, memory and completions.</content>
internal sealed unsafe partial class FakeVerbs : IPoller, IDisposable
{
    private readonly Lock _lock = new();
    private readonly Dictionary<string, Function> _functions = [];
    private readonly Dictionary<nint, object> _objects = [];
    private readonly List<nint> _memory = [];
    private readonly List<string> _faults = [];
    private readonly Queue<DeviceEventKind> _events = [];
    private readonly Prng _prng;
    private readonly nint _context;
    private uint _lastKey;

    /// <summary>Every function: all have at most five arguments, and these fit registers.</summary>
    private delegate nint Function(nint a, nint b, nint c, nint d, nint e);

    public FakeVerbs(ulong seed = 1)
    {
        _prng = new Prng(seed);
        _context = Allocate(328);
        *(int*)(_context + 264) = -1; // the descriptor for commands
        EventsFd = NewSignal();
        nint device = *(nint*)_context = Allocate(664);
        "fake0"u8.CopyTo(new Span<byte>((void*)(device + 24), 8));
        DefineVerbs();
        DefineQueues();
        DefineConnections();
        Functions = new RdmaFunctions(AddressOf);
        (int, string)[] table = [(11, "poll_cq"), (12, "req_notify_cq"), (20, "post_srq_recv"), (25, "post_send"),
            (26, "post_recv")];
        foreach ((int index, string name) in table) { ((nint*)_context)[1 + index] = AddressOf(name); }
    }

    public RdmaFunctions Functions { get; }

    /// <summary>Number of bytes that may be registered.</summary>
    public long LockedLimit { get; set; } = long.MaxValue;

    /// <summary>Number of bytes that are registered.</summary>
    public long LockedBytes
    {
        get { lock (_lock) { return All<Region>().Sum(region => region.Bytes); } }
    }

    /// <summary>True = relaxed ordering is refused, as by old kernels.</summary>
    public bool RefusesRelaxed { get; set; }

    /// <summary>Access of each registration so far.</summary>
    public List<int> Accesses { get; } = [];

    /// <summary>Number of asynchronous events that were not read and acknowledged.</summary>
    public int OpenEvents { get; private set; }

    /// <summary>Name of a function that fails for lack of memory.</summary>
    public string? Failing { get; set; }

    /// <summary>Number of things that were made and not destroyed, but for channels of rdma_cm.</summary>
    public int OpenObjects
    {
        get { lock (_lock) { return _objects.Values.Count(one => one is not EventChannel); } }
    }

    private ref int EventsFd => ref *(int*)(_context + 268);

    /// <summary>Raises an asynchronous event on port 1.</summary>
    public void Raise(DeviceEventKind kind)
    {
        lock (_lock)
        {
            _events.Enqueue(kind);
            OpenEvents++;
            Signal(EventsFd);
        }
    }

    public bool TryRest() => !Poll();

    /// <summary>Fails the test if a rule of the libraries was broken.</summary>
    public void Dispose()
    {
        if (_memory.Count > 0) { _ = Libc.close(EventsFd); }
        foreach (nint memory in _memory) { NativeMemory.Free((void*)memory); }
        _memory.Clear();
        Assert.Empty(_faults);
    }

    /// <summary>Registers memory of a test that plays a peer, which others may then read and write.</summary>
    public uint Expose(byte* start, int bytes)
    {
        lock (_lock)
        {
            _exposed.Add(new Region((nint)start, bytes, ++_lastKey));
            return _lastKey;
        }
    }

    /// <summary>Ends the key of such memory.</summary>
    public void Withdraw(uint key)
    {
        lock (_lock) { _ = _exposed.RemoveAll(region => region.Key == key); }
    }

    private static nint Fail(Errno error, nint result = -1)
    {
        Marshal.SetLastSystemError((int)error);
        return result;
    }

    private static int NewSignal() => Libc.eventfd(0, Libc.EFD_CLOEXEC | Libc.O_NONBLOCK | 1); // counts down by one

    private static void Signal(int fd)
    {
        ulong one = 1;
        _ = Libc.write(fd, &one, sizeof(ulong));
    }

    private static bool TryTakeSignal(int fd)
    {
        ulong one;
        return Libc.read(fd, &one, sizeof(ulong)) == sizeof(ulong);
    }

    private nint AddressOf(string name) => Marshal.GetFunctionPointerForDelegate(_functions[name]);

    /// <param name="failure">Result if the function is <see cref="Failing"/>.</param>
    private void Define(string name, Function body, nint failure = -1) => _functions[name] = (a, b, c, d, e) =>
    {
        nint result;
        int error;
        lock (_lock)
        {
            try
            {
                result = Failing == name ? Fail(Errno.NoMemory, failure) : body(a, b, c, d, e);
            }
            catch (Exception fault) when (fault is KeyNotFoundException or InvalidCastException)
            {
                _faults.Add($"{name} got something that is destroyed");
                result = failure;
            }
            error = Marshal.GetLastSystemError();
        }
        Marshal.SetLastSystemError(error);
        return result;
    };

    private void Require(bool holds, string fault)
    {
        if (!holds) { _faults.Add(fault); }
    }

    private IEnumerable<T> All<T>() => _objects.Values.OfType<T>();

    private T Get<T>(nint address) => (T)_objects[address];

    private nint Allocate(int bytes)
    {
        _memory.Add((nint)NativeMemory.AllocZeroed((nuint)bytes));
        return _memory[^1];
    }

    /// <summary>Returns the struct for a new object, whose first field is the context.</summary>
    private nint Make(object state, int bytes)
    {
        nint address = Allocate(bytes);
        *(nint*)address = _context;
        _objects[address] = state;
        return address;
    }

    private T Destroy<T>(nint address)
    {
        T state = Get<T>(address);
        _ = _objects.Remove(address);
        return state;
    }

    private void DefineVerbs()
    {
        nint status = Allocate(32);
        "transport retry counter exceeded"u8[..31].CopyTo(new Span<byte>((void*)status, 32));
        Define("ibv_wc_status_str", (_, _, _, _, _) => status);
        nint kind = Allocate(16);
        "some event"u8.CopyTo(new Span<byte>((void*)kind, 16));
        Define("ibv_event_type_str", (_, _, _, _, _) => kind);
        Define("ibv_get_async_event", (_, one, _, _, _) =>
        {
            if (!HasDevice) { return Fail(Errno.Io); }
            if (!TryTakeSignal(EventsFd)) { return Fail(Errno.Again); }
            *(DeviceEvent*)one = new DeviceEvent { Port = 1, Kind = _events.Dequeue() };
            return 0;
        });
        Define("ibv_ack_async_event", (_, _, _, _, _) => --OpenEvents);
        Define("ibv_query_device", (_, limits, _, _, _) =>
        {
            *(DeviceLimits*)limits = new DeviceLimits
            {
                QueueEntries = 16384,
                Segments = 16,
                CompletionEntries = 1 << 22,
                OwnReads = 16,
                SharedQueueEntries = 16384,
            };
            return 0;
        }, (int)Errno.NoMemory);
        Define("ibv_alloc_pd", (_, _, _, _, _) => Make("domain", 16), 0);
        Define("ibv_dealloc_pd", (domain, _, _, _, _) =>
        {
            _ = Destroy<string>(domain);
            Require(!All<Region>().Any(region => region.Domain == domain), "a domain ends before its memory");
            return 0;
        });
        Define("ibv_reg_mr", (domain, start, bytes, access, unused) =>
        {
            Require(((int)access & ~MemoryRegion.RelaxedOrdering) == MemoryRegion.LocalWrite,
                "memory is open to peers");
            if (RefusesRelaxed && (int)access != MemoryRegion.LocalWrite) { return Fail(Errno.Invalid, 0); }
            Accesses.Add((int)access);
            _ = Get<string>(domain);
            if (LockedBytes + bytes > LockedLimit) { return Fail(Errno.NoMemory, 0); }
            nint region = Make(new Region(start, bytes, ++_lastKey, domain), sizeof(MemoryRegion));
            ((MemoryRegion*)region)->Key = _lastKey;
            return region;
        }, 0);
        Define("ibv_dereg_mr", (region, _, _, _, _) => Destroy<Region>(region) is null ? -1 : 0);
        Define("ibv_create_comp_channel", (_, _, _, _, _) =>
        {
            nint channel = Make(new Queue<nint>(), sizeof(CompletionChannel));
            ((CompletionChannel*)channel)->Fd = NewSignal();
            return channel;
        }, 0);
        Define("ibv_destroy_comp_channel", (channel, _, _, _, _) =>
        {
            _ = Destroy<Queue<nint>>(channel);
            return Libc.close(((CompletionChannel*)channel)->Fd);
        });
        Define("ibv_create_cq", (_, entries, _, channel, _) => Make(new Completions((int)entries, channel), 128), 0);
        Define("ibv_destroy_cq", (queue, _, _, _, _) =>
        {
            Require(Destroy<Completions>(queue).Unacknowledged == 0, "an event was not acknowledged: this hangs");
            Require(!All<Pair>().Any(pair => pair.Completions == queue), "a completion queue ends too early");
            return 0;
        });
        Define("req_notify_cq", (queue, _, _, _, _) =>
        {
            Get<Completions>(queue).IsArmed = true;
            return 0;
        });
        Define("ibv_get_cq_event", (channel, queue, _, _, _) =>
        {
            if (!TryTakeSignal(((CompletionChannel*)channel)->Fd)) { return Fail(Errno.Again); }
            Get<Completions>(*(nint*)queue = Get<Queue<nint>>(channel).Dequeue()).Unacknowledged++;
            return 0;
        });
        Define("ibv_ack_cq_events", (queue, count, _, _, _) => Get<Completions>(queue).Unacknowledged -= (int)count);
        Define("poll_cq", (queue, most, completions, _, _) =>
        {
            int count = 0;
            Queue<Completion> done = Get<Completions>(queue).Done;
            while (count < (int)most && done.TryDequeue(out ((Completion*)completions)[count])) { count++; }
            return count;
        });
    }

    private void Complete(Pair pair, ulong id, int status, int bytes = 0)
    {
        Completions queue = Get<Completions>(pair.Completions);
        Require(queue.Done.Count < queue.Entries, "a completion queue overflows");
        queue.Done.Enqueue(new Completion { Id = id, Status = status, Bytes = bytes, QueuePair = pair.Number });
        if (!queue.IsArmed) { return; }
        queue.IsArmed = false;
        Get<Queue<nint>>(queue.Channel).Enqueue(pair.Completions);
        Signal(((CompletionChannel*)queue.Channel)->Fd);
    }

    private sealed record Region(nint Start, long Bytes, uint Key, nint Domain = 0)
    {
        public bool Holds(nint address, int bytes, uint key) =>
            key == Key && address >= Start && address + bytes <= Start + Bytes;
    }

    private sealed record Completions(int Entries, nint Channel)
    {
        public Queue<Completion> Done { get; } = [];
        public bool IsArmed { get; set; }
        public int Unacknowledged { get; set; }
    }
}
