using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using Xunit;

namespace Fastblock.Tests.Unit.Nvmf.Kit;

/// <summary>A host's association with a controller, made in the order in which Linux makes it.</summary>
internal sealed class HostController
{
    private const uint Capabilities = 0, Configuration = 0x14, Status = 0x1C;

    /// <summary>Enabled; entries of 64 and 16 bytes.</summary>
    private const uint Enable = 1 | (6 << 16) | (4 << 20);

    private const byte QueueCount = 7, AsyncEvents = 0x0B;

    /// <summary>Changed namespaces and ANA states.</summary>
    private const uint WantedEvents = 0x900;

    private HostIo? _event;

    private HostController(HostName host, string subsystem, HostQueue admin)
    {
        (Host, Subsystem, Admin) = (host, subsystem, admin);
    }

    public HostName Host { get; }
    public string Subsystem { get; }
    public HostQueue Admin { get; }
    public List<HostQueue> Queues { get; } = [];
    public ushort Id => Admin.ControllerId;

    /// <summary>Events so far, each as dword 0 of its completion.</summary>
    public List<uint> Events { get; } = [];

    /// <summary>What Identify says of the controller.</summary>
    public byte[] Page { get; private set; } = [];

    /// <param name="connect">Makes a new connection.</param>
    /// <param name="queues">I/O queues to connect; 0 leaves one for the test.</param>
    /// <param name="proof">Proves who the host is, on each queue; null = it need not.</param>
    public static HostController Connect(Func<IHostWire> connect, HostName host, string subsystem, int queues = 1,
        int entries = 128, byte digests = 0, bool hasNoFlowControl = false, uint keepAliveMillis = 5000,
        ProvingHost? proof = null)
    {
        HostQueue admin = HostQueue.Over(connect(), digests);
        ulong answer = admin.Connect(host, subsystem, keepAliveMillis: keepAliveMillis).Ok().Result;
        Assert.Equal(proof is not null, (answer & ProvingHost.IsWanted) != 0);
        Assert.Equal(0, proof?.Prove(admin) ?? 0);
        HostController controller = new(host, subsystem, admin);
        controller.Start(entries);
        uint events = BinaryPrimitives.ReadUInt32LittleEndian(controller.Page.AsSpan(92)) & WantedEvents;
        _ = admin.Run(NvmeCommand.SetFeature(AsyncEvents, events)).Ok();
        controller.AskForEvent();
        uint wanted = (uint)(Math.Max(queues, 1) - 1) * 0x10001;
        ulong granted = admin.Run(NvmeCommand.SetFeature(QueueCount, wanted)).Ok().Result;
        Assert.True((int)(granted & 0xFFFF) + 1 >= queues, $"{(granted & 0xFFFF) + 1} queues");
        for (ushort i = 1; i <= queues; i++)
        {
            HostQueue queue = HostQueue.Over(connect(), digests);
            queue.Wire.WhileWaiting = controller.TakeEvents;
            queue.CapsuleDataBytes = (BinaryPrimitives.ReadInt32LittleEndian(controller.Page.AsSpan(1792)) * 16) - 64;
            _ = queue.Connect(host, subsystem, i, controller.Id, entries, hasNoFlowControl: hasNoFlowControl).Ok();
            Assert.Equal(0, proof?.Prove(queue) ?? 0);
            controller.Queues.Add(queue);
        }
        return controller;
    }

    /// <summary>Takes what has come on the admin queue. As Linux does, it asks for the next event at once.</summary>
    public void TakeEvents()
    {
        AskForEvent(); // it may have come while another command ran
        while (Admin.Wire.HasBytes && Admin.Step()) { AskForEvent(); }
    }

    private void AskForEvent()
    {
        if (_event is { IsDone: false }) { return; }
        if (_event is not null) { Events.Add((uint)_event.Ok().Result); }
        _event = Admin.Submit(NvmeCommand.AsyncEvent());
    }

    private void Start(int entries)
    {
        ulong capabilities = Admin.Run(NvmeCommand.GetProperty(Capabilities, isLong: true)).Ok().Result;
        Assert.True((int)(capabilities & 0xFFFF) + 1 >= entries, $"MQES {capabilities & 0xFFFF}");
        Assert.NotEqual(0ul, capabilities & (1ul << 37)); // the NVM command set
        Assert.Equal(0ul, Admin.Run(NvmeCommand.GetProperty(Status)).Ok().Result & 1);
        _ = Admin.Run(NvmeCommand.SetProperty(Configuration, Enable)).Ok();
        ulong status = 0;
        for (int i = 0; i < 100 && (status & 1) == 0; i++)
        {
            status = Admin.Run(NvmeCommand.GetProperty(Status)).Ok().Result;
        }
        Assert.Equal(1ul, status & 3); // ready, no fatal error
        Page = Admin.Run(NvmeCommand.Identify(1)).Ok().Received;
        Assert.Equal(Id, BinaryPrimitives.ReadUInt16LittleEndian(Page.AsSpan(78)));
        Assert.NotEqual(0, BinaryPrimitives.ReadUInt16LittleEndian(Page.AsSpan(320))); // keep-alive support
        Assert.NotEqual(0u, BinaryPrimitives.ReadUInt32LittleEndian(Page.AsSpan(536)) & 3); // SGLs
        Assert.True(BinaryPrimitives.ReadUInt32LittleEndian(Page.AsSpan(1792)) >= 4); // a capsule holds a command
        Assert.Equal(0, BinaryPrimitives.ReadUInt16LittleEndian(Page.AsSpan(1800))); // data follow directly
    }
}
