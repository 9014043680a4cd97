namespace Fastblock.Tests.E2e.Kit;

/// <summary>Linux 6.1 in QEMU as a host of NVMe/TCP, with the shell of busybox: see nvmf.sh.</summary>
/// <param name="hasMultipath">One disk for all paths to a volume; otherwise each path is a disk of its own.</param>
/// <param name="hasRdma">True if it has soft-RoCE, and runs the servers itself.</param>
internal sealed class NvmfGuest(bool hasMultipath, bool hasRdma = false)
    : ShellGuest("nvmf.sh", [hasMultipath ? "Y" : "N"], $"FASTBLOCK_RDMA={(hasRdma ? Binary.Path : "")}");
