namespace Fastblock.Native.Spdk;

/// <summary>The functions of SPDK's NVMe driver and of its environment, as spdk/nvme.h and spdk/env.h declare them. A
/// byte stands for a bool of C.</summary>
internal sealed unsafe class NvmeFunctions(FindFunction find)
{
    public const uint NS_DEALLOCATE_SUPPORTED = 1 << 0;
    public const uint NS_FLUSH_SUPPORTED = 1 << 1;
    public const uint IO_FLAGS_FORCE_UNIT_ACCESS = 1 << 30;
    public const uint DSM_ATTR_DEALLOCATE = 1 << 2;
    public const uint CSTS_READY = 1 << 0;
    public const uint CSTS_FATAL = 1 << 1;
    public const int CSI_NVM = 0;

    /// <summary>More than the size of struct spdk_nvme_transport_id, which is opaque here.</summary>
    public const int TransportIdBytes = 2048;

    /// <summary>Bytes, alignment, unused. Returns memory that the disk can reach.</summary>
    public readonly delegate* unmanaged<nuint, nuint, ulong*, byte*> spdk_dma_zmalloc =
        (delegate* unmanaged<nuint, nuint, ulong*, byte*>)find("spdk_dma_zmalloc");
    public readonly delegate* unmanaged<void*, void> spdk_dma_free =
        (delegate* unmanaged<void*, void>)find("spdk_dma_free");
    public readonly delegate* unmanaged<void*, nuint, int> spdk_mem_register =
        (delegate* unmanaged<void*, nuint, int>)find("spdk_mem_register");
    public readonly delegate* unmanaged<void*, nuint, int> spdk_mem_unregister =
        (delegate* unmanaged<void*, nuint, int>)find("spdk_mem_unregister");

    /// <summary>Returns the address under which the disk reaches memory; all ones = none.</summary>
    public readonly delegate* unmanaged<void*, ulong*, ulong> spdk_vtophys =
        (delegate* unmanaged<void*, ulong*, ulong>)find("spdk_vtophys");
    public readonly delegate* unmanaged<void*, byte> spdk_pci_device_is_removed =
        (delegate* unmanaged<void*, byte>)find("spdk_pci_device_is_removed");
    public readonly delegate* unmanaged<void*, ushort*, uint, int> spdk_pci_device_cfg_read16 =
        (delegate* unmanaged<void*, ushort*, uint, int>)find("spdk_pci_device_cfg_read16");
    public readonly delegate* unmanaged<void*, ushort, uint, int> spdk_pci_device_cfg_write16 =
        (delegate* unmanaged<void*, ushort, uint, int>)find("spdk_pci_device_cfg_write16");
    public readonly delegate* unmanaged<void*, byte*, int> spdk_nvme_transport_id_parse =
        (delegate* unmanaged<void*, byte*, int>)find("spdk_nvme_transport_id_parse");
    public readonly delegate* unmanaged<void*, void*, nuint, void*> spdk_nvme_connect =
        (delegate* unmanaged<void*, void*, nuint, void*>)find("spdk_nvme_connect");
    public readonly delegate* unmanaged<void*, int> spdk_nvme_detach =
        (delegate* unmanaged<void*, int>)find("spdk_nvme_detach");
    public readonly delegate* unmanaged<void*, void*> spdk_nvme_ctrlr_get_pci_device =
        (delegate* unmanaged<void*, void*>)find("spdk_nvme_ctrlr_get_pci_device");
    public readonly delegate* unmanaged<void*, uint> spdk_nvme_ctrlr_get_regs_csts =
        (delegate* unmanaged<void*, uint>)find("spdk_nvme_ctrlr_get_regs_csts");
    public readonly delegate* unmanaged<void*, int> spdk_nvme_ctrlr_process_admin_completions =
        (delegate* unmanaged<void*, int>)find("spdk_nvme_ctrlr_process_admin_completions");
    public readonly delegate* unmanaged<void*, uint, void*> spdk_nvme_ctrlr_get_ns =
        (delegate* unmanaged<void*, uint, void*>)find("spdk_nvme_ctrlr_get_ns");
    public readonly delegate* unmanaged<void*, void*, nuint, void*> spdk_nvme_ctrlr_alloc_io_qpair =
        (delegate* unmanaged<void*, void*, nuint, void*>)find("spdk_nvme_ctrlr_alloc_io_qpair");
    public readonly delegate* unmanaged<void*, int> spdk_nvme_ctrlr_free_io_qpair =
        (delegate* unmanaged<void*, int>)find("spdk_nvme_ctrlr_free_io_qpair");
    public readonly delegate* unmanaged<void*, uint, int> spdk_nvme_qpair_process_completions =
        (delegate* unmanaged<void*, uint, int>)find("spdk_nvme_qpair_process_completions");
    public readonly delegate* unmanaged<void*, byte> spdk_nvme_ns_is_active =
        (delegate* unmanaged<void*, byte>)find("spdk_nvme_ns_is_active");
    public readonly delegate* unmanaged<void*, int> spdk_nvme_ns_get_csi =
        (delegate* unmanaged<void*, int>)find("spdk_nvme_ns_get_csi");
    public readonly delegate* unmanaged<void*, ulong> spdk_nvme_ns_get_size =
        (delegate* unmanaged<void*, ulong>)find("spdk_nvme_ns_get_size");
    public readonly delegate* unmanaged<void*, uint> spdk_nvme_ns_get_sector_size =
        (delegate* unmanaged<void*, uint>)find("spdk_nvme_ns_get_sector_size");
    public readonly delegate* unmanaged<void*, uint> spdk_nvme_ns_get_md_size =
        (delegate* unmanaged<void*, uint>)find("spdk_nvme_ns_get_md_size");
    public readonly delegate* unmanaged<void*, uint> spdk_nvme_ns_get_flags =
        (delegate* unmanaged<void*, uint>)find("spdk_nvme_ns_get_flags");

    /// <summary>Namespace, queue pair, memory, first sector, sectors, callback, its argument, flags.</summary>
    public readonly delegate* unmanaged<void*, void*, byte*, ulong, uint, void*, void*, uint, int>
        spdk_nvme_ns_cmd_read =
        (delegate* unmanaged<void*, void*, byte*, ulong, uint, void*, void*, uint, int>)find("spdk_nvme_ns_cmd_read");
    public readonly delegate* unmanaged<void*, void*, byte*, ulong, uint, void*, void*, uint, int>
        spdk_nvme_ns_cmd_write =
        (delegate* unmanaged<void*, void*, byte*, ulong, uint, void*, void*, uint, int>)find("spdk_nvme_ns_cmd_write");

    /// <summary>The same without memory, and with two callbacks that hand it out: seek, next.</summary>
    public readonly delegate* unmanaged<void*, void*, ulong, uint, void*, void*, uint, void*, void*, int>
        spdk_nvme_ns_cmd_readv =
        (delegate* unmanaged<void*, void*, ulong, uint, void*, void*, uint, void*, void*, int>)
        find("spdk_nvme_ns_cmd_readv");
    public readonly delegate* unmanaged<void*, void*, ulong, uint, void*, void*, uint, void*, void*, int>
        spdk_nvme_ns_cmd_writev =
        (delegate* unmanaged<void*, void*, ulong, uint, void*, void*, uint, void*, void*, int>)
        find("spdk_nvme_ns_cmd_writev");
    public readonly delegate* unmanaged<void*, void*, void*, void*, int> spdk_nvme_ns_cmd_flush =
        (delegate* unmanaged<void*, void*, void*, void*, int>)find("spdk_nvme_ns_cmd_flush");

    /// <summary>Namespace, queue pair, attributes, ranges, their number, callback, its argument.</summary>
    public readonly delegate* unmanaged<void*, void*, uint, void*, ushort, void*, void*, int>
        spdk_nvme_ns_cmd_dataset_management =
        (delegate* unmanaged<void*, void*, uint, void*, ushort, void*, void*, int>)
        find("spdk_nvme_ns_cmd_dataset_management");
}
