using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using System.Threading;
using Fastblock.Roles.Nvmf.Local.Kernel;
using Fastblock.Roles.Nvmf.Local.State;
using Fastblock.Roles.Shared.Management;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.E2e.Platforms.Map;

/// <summary>Plays the kernel with the tests' own NVMe host, on real sockets. Like Linux, it gives a free number to the
/// next device.</summary>
internal sealed class SocketKernel : IMapKernel, IDisposable
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, Disk> _disks = [];

    public string Use { get; set; } = "";
    public bool RefusesConnects { get; set; }
    public bool HasMultipath { get; set; } = true;

    public Disk this[DeviceMapRow row]
    {
        get
        {
            lock (_gate) { return _disks.Values.Single(disk => disk.Node == row.Device); }
        }
    }

    public bool LacksMultipath() => !HasMultipath;

    public IReadOnlyCollection<string> Subsystems(ushort? port = null)
    {
        lock (_gate) { return [.. _disks.Keys.Where(nqn => port is null || _disks[nqn].Entry.Port == port)]; }
    }

    public KernelDevice?[] Find(IReadOnlyList<DeviceEntry> entries)
    {
        lock (_gate)
        {
            return [.. entries.Select(entry => _disks.GetValueOrDefault(entry.Nqn) is { } disk
                ? new KernelDevice(disk.Node, disk.SizeBytes, IsLive: true) : null)];
        }
    }

    public void Connect(DeviceEntry entry, int queues)
    {
        if (RefusesConnects) { throw new IOException("no NVMe here"); }
        lock (_gate)
        {
            string node = Enumerable.Range(0, _disks.Count + 1).Select(number => $"disk{number}")
                .Except(_disks.Values.Select(disk => disk.Node)).First();
            _disks.Add(entry.Nqn, new Disk(entry, node, queues));
            _disks[entry.Nqn].Reconnect();
        }
    }

    public string UseOf(string device) => Use;

    public void Disconnect(string nqn)
    {
        lock (_gate)
        {
            if (_disks.Remove(nqn, out Disk? disk)) { disk.Dispose(); }
        }
    }

    /// <summary>Deletes all controllers.</summary>
    public void Dispose()
    {
        lock (_gate) { _disks.Keys.ToList().ForEach(Disconnect); }
    }

    internal sealed class Disk(DeviceEntry entry, string node, int queues) : IDisposable
    {
        private readonly List<SocketWire> _wires = [];

        public DeviceEntry Entry => entry;
        public string Node => node;
        public long SizeBytes { get; private set; }
        public int BlockBytes { get; private set; }
        public HostController Controller { get; private set; } = null!;

        /// <summary>The last queue, which a second core serves if there is one.</summary>
        public HostQueue Queue => Controller.Queues[^1];

        public void Reconnect()
        {
            Dispose();
            Controller = HostController.Connect(() =>
            {
                _wires.Add(new SocketWire(new IPEndPoint(IPAddress.Loopback, entry.Port)));
                return _wires[^1];
            }, HostName.Number(1), entry.Nqn, queues, keepAliveMillis: 0);
            _ = Scan();
        }

        public long Scan()
        {
            byte[] page = Controller.Admin.Run(NvmeCommand.Identify(0, 1)).Ok().Received;
            Assert.Equal(entry.Uuid, new Guid(page.AsSpan(104, 16), bigEndian: true));
            BlockBytes = 1 << page[130];
            return SizeBytes = BlockBytes * BinaryPrimitives.ReadInt64LittleEndian(page);
        }

        public HostIo BeginWrite(byte value, long block = 0) =>
            Queue.Submit(NvmeCommand.Write(1, block, 8), [.. Enumerable.Repeat(value, 4096)]);

        public HostIo Write(byte value, long block = 0) => Queue.Finish(BeginWrite(value, block));

        public HostIo TryRead() => Queue.Run(NvmeCommand.Read(1, 0, 8));

        public int Read() => Assert.Single(TryRead().Ok().Received.Distinct());

        public void Dispose()
        {
            _wires.ForEach(wire => wire.Dispose());
            _wires.Clear();
        }
    }
}
