using System;
using Fastblock.Native.Base;
using Fastblock.Native.Linux;
using Fastblock.Native.OpenSsl;
using Fastblock.Native.Reactor;
using Fastblock.Native.Spdk;
using Fastblock.Storage.Device;

namespace Fastblock.Storage.Spdk;

/// <summary>A namespace of an NVMe disk, or a blob in one, opened through SPDK's driver. A process can open one disk
/// only, though again and again.</summary>
internal sealed unsafe class SpdkFile : IDeviceFile
{
    /// <summary>SPDK's own memory: for the controller and a blobstore's metadata, and for each queue.</summary>
    private const int BaseMib = 32, QueueMib = 4;

    private readonly PciDisk _pci;
    private readonly SpdkDisk _disk;
    private readonly DiskExtents _extents = new();
    private readonly bool _isReadOnly;
    private int _reactors;
    private bool _lacksPool;

    /// <exception cref="SpdkException">The text names the missing step.</exception>
    public SpdkFile(string path, DeviceAccess access)
    {
        (Path, _isReadOnly) = (path, access.IsReadOnly);
        SpdkName name = SpdkName.Parse(path);
        if (access.NewBlobBytes > 0 && name.Blob is null)
        {
            throw new SpdkException(Errno.Invalid, "a namespace has its size: leave out --size, or name a /blob=NAME");
        }
        // SPDK needs OpenSSL without naming it, and our own start of OpenSSL must be the first.
        if (OpenSslLibrary.WhyMissing is { } missing) { throw new SpdkException(Errno.NotFound, missing); }
        NvmeFunctions api = SpdkLibraries.OpenNvme();
        _pci = new PciDisk(name.Address, access.AllowsNoIommu);
        try
        {
            _pci.Lock();
            if (!SpdkEnvironment.IsStarted)
            {
                int mib = BaseMib + (access.Reactors * QueueMib);
                ResourceLimits.RaiseLockedMemory();
                _pci.RequireMemory(mib);
                SpdkEnvironment.Start(name.Address, mib, _pci.NeedsHugePages);
            }
            _disk = new SpdkDisk(api, name, access.Reactors);
            if (name.Blob is null) { _extents.Add(0, _disk.SizeBytes); }
            else { IsNew = BlobStore.Locate(_disk, name.Blob, access, _extents); }
        }
        catch (SpdkException)
        {
            _disk?.Dispose();
            _pci.Dispose();
            throw;
        }
    }

    public string Path { get; }

    public long SizeBytes => _extents.SizeBytes;

    /// <summary>True for a blob that was made just now.</summary>
    public bool IsNew { get; }

    public string Kind =>
        !_pci.HasIommu ? "SPDK without an IOMMU, so all data is copied"
        : _pci.NeedsHugePages ? "SPDK with a narrow IOMMU, so all data is copied"
        : _lacksPool ? "SPDK, which copies data since it cannot lock the buffers: set LimitMEMLOCK=infinity"
        : "SPDK with an IOMMU";

    public IBlockDevice On(Reactor reactor)
    {
        bool reachesPool = !_pci.NeedsHugePages
            && _disk.TryRegister(reactor.Buffers.Region, reactor.Buffers.RegionBytes, PciDisk.MeasureLockedBytes);
        _lacksPool |= !reachesPool;
        return new SpdkDevice(reactor, _disk, _reactors++, _extents)
        {
            IsReadOnly = _isReadOnly,
            ReachesPool = reachesPool,
        };
    }

    public void WhenLost(Action<string> onLost) => _disk.OnLost = onLost;

    public void Dispose()
    {
        _disk.Dispose();
        _pci.Dispose();
    }
}
