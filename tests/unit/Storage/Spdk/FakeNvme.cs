using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Fastblock.Native.Spdk;

namespace Fastblock.Tests.Unit.Storage.Spdk;

/// <summary>SPDK's driver and a disk behind the function table. Commands stay until the test lets them end, and only
/// then move their data. What a real disk would not survive is noted in <see cref="Faults"/>.</summary>
internal sealed unsafe class FakeNvme
{
    public const int DiskBytes = 8 << 20;

    [ThreadStatic]
    private static FakeNvme? _current;

    private readonly List<(nuint Start, nuint Bytes)> _reachable = [];

    public FakeNvme() => _current = this;

    internal sealed record Command(char Kind, long Offset, int Bytes, uint Flags, nint Callback, nint Argument,
        List<(nint Memory, int Bytes)> Pieces)
    {
        /// <summary>Status code and its type, as in the completion.</summary>
        public ushort Status { get; set; }
    }

    public NvmeFunctions Api { get; } = new(Find);
    public byte[] Disk { get; } = new byte[DiskBytes];
    public List<Command> Pending { get; } = [];
    public List<Command> Sent { get; } = [];
    public List<string> Faults { get; } = [];

    /// <summary>Chooses the pending command that ends next; null = none ends.</summary>
    public Func<int, int>? Choose { get; set; } = _ => 0;

    public int QueueRoom { get; set; } = 512;
    public int QueuesLeft { get; set; } = 2;
    public uint SectorBytes { get; set; } = 512;
    public uint MetadataBytes { get; set; }
    public uint Flags { get; set; } = NvmeFunctions.NS_FLUSH_SUPPORTED | NvmeFunctions.NS_DEALLOCATE_SUPPORTED;
    public uint ControllerStatus { get; set; } = NvmeFunctions.CSTS_READY;
    public bool IsRemoved { get; set; }
    public bool EndsInsideTheCall { get; set; }
    public int SubmitResult { get; set; }
    public int PollResult { get; set; }
    public int RegisterResult { get; set; }
    public bool Translates { get; set; } = true;
    public ushort PciCommand { get; set; } = 0x406;
    public int PciReadResult { get; set; }
    public int Polls { get; private set; }

    /// <summary>Number of controllers, queues and pieces of memory that were not given back.</summary>
    public int Held { get; private set; }

    private static FakeNvme Now => _current!;

    private static void* Find(string name) => name["spdk_".Length..] switch
    {
        "dma_zmalloc" => (delegate* unmanaged<nuint, nuint, void*, void*>)&Allocate,
        "dma_free" => (delegate* unmanaged<void*, void>)&Free,
        "mem_register" => (delegate* unmanaged<void*, nuint, int>)&Register,
        "mem_unregister" => (delegate* unmanaged<void*, nuint, int>)&Unregister,
        "vtophys" => (delegate* unmanaged<void*, void*, ulong>)&Translate,
        "pci_device_is_removed" => (delegate* unmanaged<void*, byte>)&Removed,
        "pci_device_cfg_read16" => (delegate* unmanaged<void*, ushort*, uint, int>)&ReadPci,
        "pci_device_cfg_write16" => (delegate* unmanaged<void*, ushort, uint, int>)&WritePci,
        "nvme_transport_id_parse" => (delegate* unmanaged<void*, void*, int>)&Parse,
        "nvme_connect" => (delegate* unmanaged<void*, void*, nuint, void*>)&Connect,
        "nvme_ctrlr_alloc_io_qpair" => (delegate* unmanaged<void*, void*, nuint, void*>)&MakeQueue,
        "nvme_detach" or "nvme_ctrlr_free_io_qpair" => (delegate* unmanaged<void*, int>)&Release,
        "nvme_ctrlr_get_pci_device" => (delegate* unmanaged<void*, void*>)&Same,
        "nvme_ctrlr_get_regs_csts" => (delegate* unmanaged<void*, uint>)&Status,
        "nvme_ctrlr_process_admin_completions" or "nvme_ns_get_csi" => (delegate* unmanaged<void*, int>)&Zero,
        "nvme_ctrlr_get_ns" => (delegate* unmanaged<void*, uint, void*>)&Namespace,
        "nvme_qpair_process_completions" => (delegate* unmanaged<void*, uint, int>)&Poll,
        "nvme_ns_is_active" => (delegate* unmanaged<void*, byte>)&Active,
        "nvme_ns_get_size" => (delegate* unmanaged<void*, ulong>)&Size,
        "nvme_ns_get_sector_size" => (delegate* unmanaged<void*, uint>)&Sector,
        "nvme_ns_get_md_size" => (delegate* unmanaged<void*, uint>)&Metadata,
        "nvme_ns_get_flags" => (delegate* unmanaged<void*, uint>)&GetFlags,
        "nvme_ns_cmd_read" => (delegate* unmanaged<nint, nint, nint, long, int, nint, nint, uint, int>)&Read,
        "nvme_ns_cmd_write" => (delegate* unmanaged<nint, nint, nint, long, int, nint, nint, uint, int>)&Write,
        "nvme_ns_cmd_readv" => (delegate* unmanaged<nint, nint, long, int, nint, nint, uint, nint, nint, int>)&ReadV,
        "nvme_ns_cmd_writev" => (delegate* unmanaged<nint, nint, long, int, nint, nint, uint, nint, nint, int>)&WriteV,
        "nvme_ns_cmd_flush" => (delegate* unmanaged<nint, nint, nint, nint, int>)&Flush,
        "nvme_ns_cmd_dataset_management" =>
            (delegate* unmanaged<nint, nint, uint, uint*, ushort, nint, nint, int>)&Discard,
        _ => throw new ArgumentException(name),
    };

    private int Take(char kind, long first, int count, uint flags, nint callback, nint argument,
        List<(nint Memory, int Bytes)> pieces)
    {
        if (SubmitResult != 0) { return SubmitResult; }
        if (Pending.Count >= QueueRoom) { return -12; }
        Command command = new(kind, first * SectorBytes, count * (int)SectorBytes, flags, callback, argument, pieces);
        Sent.Add(command);
        if (EndsInsideTheCall) { End(command); } else { Pending.Add(command); }
        return 0;
    }

    private void End(Command command)
    {
        int at = (int)command.Offset;
        foreach ((nint memory, int bytes) in command.Status == 0 ? command.Pieces : [])
        {
            if (!_reachable.Exists(range => (nuint)memory >= range.Start
                && (nuint)(memory + bytes) <= range.Start + range.Bytes))
            {
                Faults.Add("memory that the disk cannot reach");
            }
            Span<byte> host = new((void*)memory, bytes), disk = Disk.AsSpan(at, bytes);
            if (command.Kind == 'w') { host.CopyTo(disk); } else { disk.CopyTo(host); }
            at += bytes;
        }
        ushort* completion = stackalloc ushort[8];
        completion[7] = (ushort)((command.Status << 1) | 1); // with the phase bit, which means nothing
        ((delegate* unmanaged<nint, ushort*, void>)command.Callback)(command.Argument, completion);
    }

    /// <summary>Collects the memory as SPDK does for a disk with a small limit: in parts of three blocks, each after a
    /// seek.</summary>
    private static List<(nint Memory, int Bytes)> Gather(int count, nint argument, nint seek, nint next)
    {
        List<(nint Memory, int Bytes)> pieces = [];
        for (int at = 0, all = count * (int)Now.SectorBytes; at < all;)
        {
            ((delegate* unmanaged<nint, uint, void>)seek)(argument, (uint)at);
            for (int end = Math.Min(all, at + (3 * 4096)); at < end; at += pieces[^1].Bytes)
            {
                nint memory;
                int bytes;
                if (((delegate* unmanaged<nint, nint*, int*, int>)next)(argument, &memory, &bytes) != 0)
                {
                    Now.Faults.Add("too little memory for a command");
                    return pieces;
                }
                pieces.Add((memory, Math.Min(bytes, end - at)));
            }
        }
        return pieces;
    }

    [UnmanagedCallersOnly]
    private static int Poll(void* pair, uint most)
    {
        Now.Polls++;
        if (Now.PollResult != 0 || Now.Choose is null || Now.Pending.Count == 0) { return Now.PollResult; }
        int index = Now.Choose(Now.Pending.Count);
        Command command = Now.Pending[index];
        Now.Pending.RemoveAt(index);
        Now.End(command);
        return 1;
    }

    [UnmanagedCallersOnly]
    private static int Read(nint space, nint pair, nint memory, long first, int count, nint done, nint own, uint flags)
        => Now.Take('r', first, count, flags, done, own, [(memory, count * (int)Now.SectorBytes)]);

    [UnmanagedCallersOnly]
    private static int Write(nint space, nint pair, nint memory, long first, int count, nint done, nint own, uint flags)
        => Now.Take('w', first, count, flags, done, own, [(memory, count * (int)Now.SectorBytes)]);

    [UnmanagedCallersOnly]
    private static int ReadV(
        nint space, nint pair, long first, int count, nint done, nint own, uint flags, nint seek, nint next) =>
        Now.Take('r', first, count, flags, done, own, Gather(count, own, seek, next));

    [UnmanagedCallersOnly]
    private static int WriteV(
        nint space, nint pair, long first, int count, nint done, nint own, uint flags, nint seek, nint next) =>
        Now.Take('w', first, count, flags, done, own, Gather(count, own, seek, next));

    [UnmanagedCallersOnly]
    private static int Flush(nint space, nint pair, nint done, nint own) => Now.Take('f', 0, 0, 0, done, own, []);

    [UnmanagedCallersOnly]
    private static int Discard(nint space, nint pair, uint kind, uint* range, ushort ranges, nint done, nint own) =>
        Now.Take('d', *(long*)(range + 2), (int)range[1], kind, done, own, []);

    [UnmanagedCallersOnly]
    private static void* Allocate(nuint bytes, nuint alignment, void* physical)
    {
        void* memory = NativeMemory.AlignedAlloc(bytes, alignment);
        Now._reachable.Add(((nuint)memory, bytes));
        Now.Held++;
        return memory;
    }

    [UnmanagedCallersOnly]
    private static void Free(void* memory)
    {
        Now.Held -= Now._reachable.RemoveAll(range => range.Start == (nuint)memory);
        NativeMemory.AlignedFree(memory);
    }

    [UnmanagedCallersOnly]
    private static int Register(void* memory, nuint bytes)
    {
        if (Now.RegisterResult != 0) { return Now.RegisterResult; }
        Now._reachable.Add(((nuint)memory, bytes));
        Now.Held++;
        return 0;
    }

    [UnmanagedCallersOnly]
    private static int Unregister(void* memory, nuint bytes)
    {
        Now.Held -= Now._reachable.Remove(((nuint)memory, bytes)) ? 1 : 0;
        return 0;
    }

    [UnmanagedCallersOnly]
    private static void* Connect(void* id, void* options, nuint bytes) => (void*)++Now.Held;

    [UnmanagedCallersOnly]
    private static void* MakeQueue(void* controller, void* options, nuint bytes) =>
        Now.QueuesLeft-- > 0 ? (void*)++Now.Held : null;

    [UnmanagedCallersOnly]
    private static int Release(void* handle) => --Now.Held & 0;

    [UnmanagedCallersOnly]
    private static int ReadPci(void* device, ushort* value, uint offset)
    {
        *value = Now.PciCommand;
        return Now.PciReadResult;
    }

    [UnmanagedCallersOnly]
    private static int WritePci(void* device, ushort value, uint offset)
    {
        if (offset == 4) { Now.PciCommand = value; }
        return 0;
    }

    [UnmanagedCallersOnly]
    private static ulong Translate(void* memory, void* bytes) => Now.Translates ? (ulong)memory : ulong.MaxValue;

    [UnmanagedCallersOnly]
    private static byte Removed(void* device) => (byte)(Now.IsRemoved ? 1 : 0);

    [UnmanagedCallersOnly]
    private static int Parse(void* id, void* text) => 0;

    [UnmanagedCallersOnly]
    private static void* Same(void* handle) => handle;

    [UnmanagedCallersOnly]
    private static uint Status(void* controller) => Now.ControllerStatus;

    [UnmanagedCallersOnly]
    private static int Zero(void* handle) => 0;

    [UnmanagedCallersOnly]
    private static void* Namespace(void* controller, uint number) => number <= 2 ? (void*)number : null;

    [UnmanagedCallersOnly]
    private static byte Active(void* space) => (byte)((nuint)space == 1 ? 1 : 0);

    [UnmanagedCallersOnly]
    private static ulong Size(void* space) => DiskBytes;

    [UnmanagedCallersOnly]
    private static uint Sector(void* space) => Now.SectorBytes;

    [UnmanagedCallersOnly]
    private static uint Metadata(void* space) => Now.MetadataBytes;

    [UnmanagedCallersOnly]
    private static uint GetFlags(void* space) => Now.Flags;
}
