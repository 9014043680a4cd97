using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Mon;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Hosting;
using Fastblock.Storage.Device;
using Fastblock.Storage.Label;
using Fastblock.Tests.Sim.Disk;
using Fastblock.Tests.Sim.World;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Sim.Mon;

/// <summary>One simulated monitor: a host with a disk, and the production server on it.</summary>
internal sealed class MonNode
{
    private readonly MonWorld _world;
    private readonly SimDisk _disk;
    private IBlockDevice? _device;

    public MonNode(MonWorld world, uint id, long diskBytes)
    {
        _world = world;
        Id = id;
        Host = world.Sim.AddHost($"mon{id}");
        _disk = Host.AddDisk(diskBytes);
        Address = new NetAddress(Host.Address, 7300);
    }

    public uint Id { get; private set; }
    public SimHost Host { get; }
    public NetAddress Address { get; set; }

    /// <summary>The running server; null while it is down.</summary>
    public MonServer? Server { get; private set; }

    /// <summary>Why it did not start, or what making it said; empty = it did.</summary>
    public string Refusal { get; private set; } = "";

    /// <summary>What it said when it ended because it is no monitor any more; empty = it did not.</summary>
    public string Removed { get; private set; } = "";

    /// <summary>Settings for its next start; null = it sends no reports.</summary>
    public ConfigReload? Settings { get; set; }

    public List<string> Lines { get; } = [];

    public bool IsLeader => Server is { IsLeader: true };

    public string Dump() => string.Join('\n', Server!.Store.Values.Select(
        pair => $"{pair.Key} {pair.Value.Revision} {Convert.ToHexString(pair.Value.Bytes)}"));

    /// <summary>Runs `mon mkfs` on the disk; the process ends with it.</summary>
    public void Make(Guid cluster, Guid store, IReadOnlyList<NetAddress> mons, bool force = false,
        FoundingKeys? keys = null)
    {
        Make(new MonMkfs
        {
            Cluster = cluster,
            Id = new MonId(Id),
            Mons = mons,
            Store = store,
            Force = force,
            Founding = keys,
            Shards = 2,
        });
    }

    private void Make(MonMkfs mkfs)
    {
        SimSeat seat = Host.Start().Seats[0];
        bool done = false;
        seat.Do(() => RunAsync().Start());
        _world.Require(() => done, "mkfs ends");
        Host.EndOrderly();

        async ReactorTask RunAsync()
        {
            LabelResult result = await mkfs.RunAsync(seat.Reactor, _disk.Open(seat));
            Refusal = result.Text;
            done = true;
        }
    }

    /// <summary>Runs `mon restore` on a new disk.</summary>
    public void Restore(MonBackup backup)
    {
        Assert.True(BackupFile.TryDecode(BackupFile.Encode(backup), out backup, out ClusterInfo? cluster, out _));
        _disk.Replace();
        Id = backup.MonId;
        Make(MonMkfs.Of(backup, cluster, Address));
        Assert.Equal("", Refusal);
    }

    /// <summary>Works on the disk as a command does: beside the monitor, or in a process of its own.</summary>
    public T OnDevice<T>(Func<IBlockDevice, Guid, ReactorTask<T>> work)
    {
        SimSeat seat = Server is null ? Host.Start().Seats[0] : Host.Process!.Seats[0];
        IBlockDevice device = Server is null ? _disk.Open(seat) : _device!;
        List<T> result = [];
        seat.Do(() => RunAsync().Start());
        _world.Require(() => result.Count > 0, "the command ends");
        if (Server is null) { Host.EndOrderly(); }
        return result[0];

        async ReactorTask RunAsync() =>
            result.Add(await work(device, (await LabelledDevice.ReadLabelAsync(device)).Label!.Device));
    }

    /// <summary>Runs `mon add` on the disk: an id from the running monitors, then the store.</summary>
    public void MakeJoining(Guid store)
    {
        ControlReply reply = _world.Ask(new ControlRequest
        {
            MonAdd = new MonAddRequest
            {
                Level = Levels.Own,
                StoreUuid = UuidBytes.ToBytes(store),
                Address = Address.ToString(),
            },
        }, seconds: 120);
        if (reply.Status is not ControlStatus.StatusOk)
        {
            Refusal = reply.Text;
            return;
        }
        Id = reply.MonAddResult.Id;
        MonMkfs mkfs = new()
        {
            Cluster = MonWorld.Cluster,
            Id = new MonId(Id),
            Joins = [.. reply.MonAddResult.Mons.Select(
                record => MonInfo.TryRead(record, out MonInfo? mon) ? mon : throw new InvalidOperationException())],
            JoinsRevision = reply.Revision,
            Store = store,
            Force = true,
            Shards = 2,
        };
        Make(mkfs);
    }

    public void Start()
    {
        SimSeat seat = Host.Start().Seats[0];
        IBlockDevice device = _device = _disk.Open(seat);
        Refusal = "";
        ISecretSource? secrets = _world.HasKeys ? new PrngSecrets(_world.Sim.Prng.Fork()) : null;
        MonServer server = new(_world.Options with { Secrets = secrets }, seat.Reactor, seat.Transport, device,
            new Log($"mon{Id}", seat.Reactor.Clock, new Lined(Lines), LogLevel.Debug))
        {
            OnRemoved = OnRemoved,
            Settings = Settings,
        };
        Server = server;
        seat.Process.Own(server);
        seat.Do(() => RunAsync().Start());

        async ReactorTask RunAsync()
        {
            Refusal = await server.StartAsync() ?? "";
            // The process of its former life may have been killed between noting that and ending.
            if (Refusal.Contains("has been removed", StringComparison.Ordinal)) { OnRemoved(Refusal); }
        }
    }

    /// <summary>The process ends, a moment later.</summary>
    private void OnRemoved(string text)
    {
        Removed = text;
        MonServer? server = Server;
        _world.Sim.Schedule(1, () =>
        {
            if (Server == server && server is not null) { Kill(); }
        });
    }

    public void Kill()
    {
        Host.Kill();
        Server = null;
    }

    public void CutPower()
    {
        Host.CutPower();
        Server = null;
    }

    /// <summary>An empty disk in place of the old one.</summary>
    public void ReplaceDisk() => _disk.Replace();

    private sealed class Lined(List<string> lines) : ILogOutput
    {
        public void Write(string line) => lines.Add(line);
    }
}
