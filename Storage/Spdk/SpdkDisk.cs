using System;
using System.Collections.Generic;
using System.Text;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Spdk;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Spdk;

/// <summary>One namespace of a controller that SPDK's driver has attached, with a queue for each reactor. A disk that
/// is lost stays lost: it is never reset, since a reset drops an unknown part of its cache.</summary>
internal sealed unsafe class SpdkDisk : IDisposable
{
    private const uint PciCommandRegister = 4, PciBusMaster = 1 << 2;

    private readonly Lock _lock = new(); // never taken for a request
    private readonly List<SpdkQueue> _queues = [];
    private readonly List<(long Start, long Bytes)> _registered = [];
    private void* _controller;
    private bool _isLost;

    /// <exception cref="SpdkException">The disk cannot be used.</exception>
    public SpdkDisk(NvmeFunctions api, SpdkName name, int queues)
    {
        Api = api;
        byte* id = stackalloc byte[NvmeFunctions.TransportIdBytes];
        new Span<byte>(id, NvmeFunctions.TransportIdBytes).Clear();
        fixed (byte* text = Encoding.UTF8.GetBytes($"trtype:PCIe traddr:{name.Address}\0"))
        {
            _controller = api.spdk_nvme_transport_id_parse(id, text) == 0 ? api.spdk_nvme_connect(id, null, 0) : null;
        }
        if (_controller is null)
        {
            throw new SpdkException(Errno.Io, "SPDK cannot attach the disk: its own lines above and dmesg say why");
        }
        try
        {
            OpenNamespace(name.Namespace);
            while (_queues.Count < queues) { _queues.Add(new SpdkQueue(api, _controller, _queues.Count)); }
        }
        catch (SpdkException)
        {
            Dispose();
            throw;
        }
    }

    public NvmeFunctions Api { get; }
    public void* Namespace { get; private set; }
    public int SectorBytes { get; private set; }

    /// <summary>Size in bytes, whole blocks only.</summary>
    public long SizeBytes { get; private set; }

    /// <summary>True if the disk has a cache that loses writes with the power.</summary>
    public bool HasVolatileCache { get; private set; }

    public bool CanDiscard { get; private set; }

    /// <summary>True if the disk is gone for good. It moves no data any more.</summary>
    public bool IsLost => Volatile.Read(ref _isLost);

    /// <inheritdoc cref="IDeviceFile.WhenLost"/>
    public Action<string>? OnLost { get; set; }

    public SpdkQueue QueueAt(int index) => _queues[index];

    /// <summary>Lets the disk reach memory of this process until it is disposed.</summary>
    /// <param name="measureLocked">Returns the bytes of this process that the kernel keeps in place.</param>
    /// <returns>False if the disk cannot reach it.</returns>
    public bool TryRegister(byte* memory, long bytes, Func<long> measureLocked)
    {
        long before = measureLocked();
        if (Api.spdk_mem_register(memory, (nuint)bytes) != 0) { return false; }
        // SPDK reports success, and translates the addresses, even if the IOMMU has refused the mapping.
        byte* last = memory + bytes - Units.BlockBytes;
        if (measureLocked() - before < bytes || Api.spdk_vtophys(memory, null) != (ulong)memory
            || Api.spdk_vtophys(last, null) != (ulong)last)
        {
            _ = Api.spdk_mem_unregister(memory, (nuint)bytes);
            return false;
        }
        _registered.Add(((long)memory, bytes));
        return true;
    }

    /// <summary>Looks for a removal or a failure, which an idle disk does not announce; from any thread.</summary>
    public void Check()
    {
        lock (_lock)
        {
            if (_controller is null || _isLost) { return; }
            uint status = Api.spdk_pci_device_is_removed(Api.spdk_nvme_ctrlr_get_pci_device(_controller)) != 0
                ? uint.MaxValue : Api.spdk_nvme_ctrlr_get_regs_csts(_controller);
            // The kernel begins a removal by forbidding transfers. The disk may then report a failure until it is gone.
            if (status == uint.MaxValue || (status & (NvmeFunctions.CSTS_READY | NvmeFunctions.CSTS_FATAL)) == 0
                || !MayTransfer())
            {
                Lose("the disk was removed or reset");
            }
            else if ((status & NvmeFunctions.CSTS_FATAL) != 0
                || Api.spdk_nvme_ctrlr_process_admin_completions(_controller) < 0)
            {
                Lose("the disk's controller has failed");
            }
        }
    }

    /// <summary>Gives the disk up; from any thread. On return the memory of its requests may be used again.</summary>
    public void Lose(string why)
    {
        lock (_lock)
        {
            if (_controller is null || _isLost) { return; }
            // Otherwise a disk that wakes up would write into buffers that have new owners.
            void* device = Api.spdk_nvme_ctrlr_get_pci_device(_controller);
            ushort command;
            if (Api.spdk_pci_device_cfg_read16(device, &command, PciCommandRegister) == 0)
            {
                _ = Api.spdk_pci_device_cfg_write16(device, (ushort)(command & ~PciBusMaster), PciCommandRegister);
            }
            OnLost?.Invoke(why); // first: the reason precedes the failed requests
            Volatile.Write(ref _isLost, true);
        }
    }

    /// <summary>Tells the disk to shut down, and frees it for other processes. The end of the process frees a lost
    /// disk: SPDK would wait 10 s for its shutdown, and the kernel's removal would wait with it.</summary>
    public void Dispose()
    {
        lock (_lock)
        {
            if (_controller is null) { return; }
            foreach (SpdkQueue queue in _queues) { queue.Close(_isLost); }
            foreach ((long start, long bytes) in _registered)
            {
                _ = Api.spdk_mem_unregister((void*)start, (nuint)bytes);
            }
            if (!_isLost) { _ = Api.spdk_nvme_detach(_controller); }
            _controller = null;
        }
    }

    /// <summary>True if the kernel still has the disk, and lets it reach memory.</summary>
    private bool MayTransfer()
    {
        void* device = Api.spdk_nvme_ctrlr_get_pci_device(_controller);
        ushort command;
        return Api.spdk_pci_device_cfg_read16(device, &command, PciCommandRegister) == 0
            && (command & PciBusMaster) != 0;
    }

    private void OpenNamespace(uint number)
    {
        Namespace = Api.spdk_nvme_ctrlr_get_ns(_controller, number);
        if (Namespace is null || Api.spdk_nvme_ns_is_active(Namespace) == 0)
        {
            throw new SpdkException(Errno.NotFound, $"the disk has no namespace {number}");
        }
        uint sector = Api.spdk_nvme_ns_get_sector_size(Namespace), more = Api.spdk_nvme_ns_get_md_size(Namespace);
        if (sector is not (Units.SectorBytes or Units.BlockBytes) || more != 0)
        {
            throw new SpdkException(Errno.NotSupported, $"the namespace has sectors of {sector} bytes with {more} "
                + "bytes of metadata: format it with 512 or 4096 bytes and none ('nvme format --lbaf')");
        }
        SectorBytes = (int)sector;
        ulong bytes = Api.spdk_nvme_ns_get_size(Namespace);
        if (Api.spdk_nvme_ns_get_csi(Namespace) != NvmeFunctions.CSI_NVM || bytes is < Units.MiB or > long.MaxValue)
        {
            throw new SpdkException(Errno.NotSupported, "the namespace is zoned, holds no blocks, or less than 1 MiB");
        }
        SizeBytes = (long)bytes / Units.BlockBytes * Units.BlockBytes;
        uint flags = Api.spdk_nvme_ns_get_flags(Namespace);
        HasVolatileCache = (flags & NvmeFunctions.NS_FLUSH_SUPPORTED) != 0;
        CanDiscard = (flags & NvmeFunctions.NS_DEALLOCATE_SUPPORTED) != 0;
    }
}
