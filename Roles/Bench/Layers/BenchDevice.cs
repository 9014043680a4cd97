using System;
using System.IO;
using System.Threading;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Device;
using Fastblock.Storage.Spdk;

namespace Fastblock.Roles.Bench.Layers;

/// <summary>The device of a layer bench: memory, or a file that exists only for the run. An existing file or device is
/// used if it may be destroyed, or is only read.</summary>
internal sealed class BenchDevice : IDisposable, IRunnable
{
    private const string MemoryPrefix = "mem:";

    private readonly Reactor _reactor;
    private readonly SemaphoreSlim _closed = new(0);
    private readonly IDeviceFile? _file;
    private readonly MemoryDevice? _memory;
    private readonly bool _isOurs;

    /// <param name="writes">True if existing data will be overwritten.</param>
    public BenchDevice(Reactor reactor, LayerOptions options, bool writes)
    {
        _reactor = reactor;
        string path = options.Device;
        if (path.StartsWith(MemoryPrefix, StringComparison.Ordinal))
        {
            long bytes = SizeText.Parse(path[MemoryPrefix.Length..], "--device mem:SIZE") / Units.BlockBytes
                * Units.BlockBytes;
            Device = _memory = new MemoryDevice(reactor, Math.Max(bytes, Units.BlockBytes));
            IsNew = true;
            return;
        }
        if (!SpdkName.IsMeant(path) && !Path.Exists(path) && !options.IsReadOnly)
        {
            Errno made = UringFile.TryCreate(path, options.FileBytes);
            if (made is not Errno.None) { throw OperatorException.FromErrno(made, $"{path} cannot be made"); }
            IsNew = _isOurs = true;
        }
        else if (writes && !options.Overwrite)
        {
            throw new OperatorException(ExitCode.Exists,
                $"{path} exists and would be overwritten: choose a new path, only read (--rw randread), or give "
                + "--overwrite");
        }
        DeviceAccess access = new() { IsReadOnly = !writes && !IsNew, AllowsNoIommu = options.AllowsNoIommu };
        _file = DeviceFile.TryOpen(path, access, out Errno error, out string whyNot);
        if (_file is null) { throw new OperatorException(OperatorException.CodeOf(error), whyNot); }
        Device = _file.On(reactor);
    }

    public IBlockDevice Device { get; }

    /// <summary>True if the device is still empty: reads would measure holes.</summary>
    public bool IsNew { get; }

    /// <summary>Call it on another thread than the reactor's, while the reactor runs.</summary>
    public void Dispose()
    {
        _reactor.Post(this);
        _closed.Wait();
        _closed.Dispose();
        _memory?.Dispose();
        if (_isOurs) { File.Delete(_file!.Path); }
    }

    /// <summary>Closes the file on the reactor, which may be polling it.</summary>
    void IRunnable.Run()
    {
        _file?.Dispose();
        _ = _closed.Release();
    }
}
