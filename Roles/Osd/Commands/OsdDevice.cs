using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Osd.Settings;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Device;

namespace Fastblock.Roles.Osd.Commands;

/// <summary>The device of one OSD process: a locked file, block device or disk of SPDK, or memory. Every
/// reactor gets its own access.</summary>
internal sealed class OsdDevice : IDisposable
{
    private const string MemoryPrefix = "mem:";

    /// <summary>One OSD populates the machine's memory divided by this.</summary>
    private const int PopulatedPart = 16;

    private readonly IDeviceFile? _file;
    private readonly long _memoryBytes;
    private readonly Dictionary<Reactor, IBlockDevice> _byReactor = []; // looked up, never iterated
    private MemoryDevice? _memory;

    private OsdDevice(IDeviceFile? file, long memoryBytes) => (_file, _memoryBytes) = (file, memoryBytes);

    /// <summary>True for a device in memory. Its contents end with the process, so it is
    /// formatted again at every start.</summary>
    public bool IsMemory => _file is null;

    /// <summary>Kind of the device, for the log: it decides how fast the log can be.</summary>
    public string Kind => _file?.Kind ?? "memory";

    /// <summary>False for a file, memory, or a disk of SPDK.</summary>
    public bool IsBlockDevice => _file is UringFile { IsBlockDevice: true };

    public long SizeBytes => _file?.SizeBytes ?? _memoryBytes;

    public static bool IsInMemory(string path) => path.StartsWith(MemoryPrefix, StringComparison.Ordinal);

    /// <summary>Opens and locks an existing device; <c>mem:SIZE</c> creates one in memory.</summary>
    public static OsdDevice Open(string path, DeviceAccess access)
    {
        if (IsInMemory(path))
        {
            long bytes = SizeText.Parse(path[MemoryPrefix.Length..], "--device mem:SIZE");
            return new OsdDevice(null, Math.Max(Units.BlockBytes, bytes / Units.BlockBytes * Units.BlockBytes));
        }
        DeviceFile.RequireDurable(path, "osd");
        return new OsdDevice(DeviceFile.Open(path, "osd", access), 0);
    }

    /// <inheritdoc cref="IDeviceFile.WhenLost"/>
    public void WhenLost(Action<string> onLost) => _file?.WhenLost(onLost);

    /// <summary>Returns the access of one reactor; the same one every time.</summary>
    public IBlockDevice On(Reactor reactor)
    {
        if (!_byReactor.TryGetValue(reactor, out IBlockDevice? device))
        {
            device = Make(reactor);
            _byReactor.Add(reactor, device);
        }
        return device;
    }

    private IBlockDevice Make(Reactor reactor)
    {
        if (_file is not null) { return _file.On(reactor); }
        if (_memory is null) { return _memory = new MemoryDevice(reactor, _memoryBytes); }
        return new MemoryDevice(reactor, _memory);
    }

    /// <summary>Populates a formatted device in memory: takes a share of the machine's memory before clients come.
    /// Benchmarks then do not measure the kernel's page allocation. It leaves the rest: several OSDs with large devices
    /// may share a small machine.</summary>
    public void Populate() => _memory?.Populate(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / PopulatedPart);

    /// <summary>Returns seats for <paramref name="shards"/> shards, spread over the reactors in turn.</summary>
    public List<ShardContext> SeatsOn(IReadOnlyList<ReactorContext> reactors, int shards)
    {
        List<ShardContext> seats = [];
        for (int shard = 0; shard < shards; shard++)
        {
            ReactorContext seat = reactors[shard % reactors.Count];
            seats.Add(new ShardContext(seat.Reactor, seat.Transport, On(seat.Reactor)));
        }
        return seats;
    }

    public void Dispose()
    {
        _file?.Dispose();
        _memory?.Dispose();
    }
}
