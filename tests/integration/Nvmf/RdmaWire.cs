using System;
using System.Buffers.Binary;
using System.Collections.Generic;
using System.Net;
using System.Runtime.InteropServices;
using Fastblock.Native.Base;
using Fastblock.Native.Rdma;
using Fastblock.Tests.Unit.Nvmf.Kit;
using Xunit;

namespace Fastblock.Tests.Integration.Nvmf;

/// <summary>A host's connection over RDMA behind the PDUs of TCP, so that <see cref="HostQueue"/> can use it. As Linux
/// does, it puts only small data of I/O queues into capsules, and asks for the end of each key. The target gets exactly
/// the memory of a command.</summary>
internal sealed unsafe class RdmaWire(RdmaBench bench) : IHostWire, IRdmaHandler
{
    private const int Places = 300, CapsuleBytes = 8192, AnswerBytes = 16;
    private const ulong SendId = ulong.MaxValue;

    private readonly Queue<byte> _received = [];
    private readonly Dictionary<ushort, (byte[] Memory, bool Reads, uint Key)> _open = [];
    private RdmaEndpoint? _endpoint;
    private RdmaMemory? _memory;
    private byte[] _greeting = [];
    private bool _isEstablished;
    private bool _isAdmin;
    private int _sent;

    public bool HasEnded { get; private set; }
    public bool HasBytes => _received.Count > 0 || HasEnded;
    public Action? WhileWaiting { get; set; }

    /// <summary>Changes the next capsule before it is sent.</summary>
    public Func<byte[], byte[]>? Change { get; set; }

    /// <summary>False = buffers for answers are not posted again.</summary>
    public bool TakesAnswers { get; set; } = true;

    /// <summary>Number of buffers for answers.</summary>
    public int Receives { get; init; } = 128;

    /// <summary>Asks for the connection, and waits for the outcome.</summary>
    /// <param name="sendSize">Zero-based.</param>
    public bool Open(ushort queue = 0, ushort sendSize = 31, ushort receiveSize = 32, ushort format = 0)
    {
        _greeting = new byte[32];
        MemoryMarshal.AsBytes<ushort>([format, queue, receiveSize, sendSize]).CopyTo(_greeting);
        _isAdmin = queue == 0;
        _endpoint = bench.HostHub.Resolve(IPAddress.Loopback, new IPEndPoint(IPAddress.Loopback, RdmaBench.Port), this);
        bench.Until(() => _isEstablished || HasEnded);
        return !HasEnded;
    }

    public void Close()
    {
        HasEnded = true;
        _endpoint?.Close();
    }

    public void Send(ReadOnlySpan<byte> bytes)
    {
        if ((PduType)bytes[0] == PduType.ICReq)
        {
            Deliver(HostPdu.Make(PduType.ICResp, 128).Set32(12, 4096));
            return;
        }
        Assert.Equal(PduType.CapsuleCmd, (PduType)bytes[0]);
        byte[] capsule = bytes[8..72].ToArray();
        ReadOnlySpan<byte> data = bytes[72..];
        if (_endpoint is null)
        {
            ushort size = BinaryPrimitives.ReadUInt16LittleEndian(capsule.AsSpan(44));
            Assert.True(Open(capsule[42], size, (ushort)(size + 1)));
        }
        if (!_isAdmin && data.Length is > 0 and <= 4096) { capsule = [.. capsule, .. data]; }
        else { Expose(capsule, data); }
        (capsule, Change) = (Change?.Invoke(capsule) ?? capsule, null);
        Segment segment = _memory!.SegmentAt(_sent++ % Places * CapsuleBytes, capsule.Length);
        capsule.CopyTo(new Span<byte>(segment.Address, segment.Length));
        SendWork work = new()
        {
            Id = SendId,
            Segments = &segment,
            SegmentCount = 1,
            Opcode = SendWork.Send,
            Flags = SendWork.Signaled,
        };
        _ = _endpoint!.PostSend(&work);
    }

    public int Receive(Span<byte> into)
    {
        bench.Until(() =>
        {
            WhileWaiting?.Invoke();
            return HasBytes;
        });
        int count = 0;
        while (count < into.Length && _received.TryDequeue(out byte next)) { into[count++] = next; }
        return count;
    }

    void IRdmaHandler.OnReady(RdmaEndpoint endpoint) => endpoint.CreateQueuePair(Receives + 32, Receives, 1, () =>
    {
        _memory = endpoint.Device!.TryAllocate(Places * (CapsuleBytes + AnswerBytes), out string? whyNot);
        return whyNot;
    }, () =>
    {
        for (int place = 0; place < Receives; place++) { Post(place); }
        endpoint.Connect(_greeting);
    });

    void IRdmaHandler.OnEstablished(RdmaEndpoint endpoint) => _isEstablished = true;

    void IRdmaHandler.OnFailed(RdmaEndpoint endpoint, string? why) => Close();

    void IRdmaHandler.OnCompletion(RdmaEndpoint endpoint, in Completion completion)
    {
        if (completion.Status != 0) { Close(); }
        if (HasEnded || completion.Id == SendId) { return; }
        Assert.Equal(AnswerBytes, completion.Bytes);
        HostPdu answer = HostPdu.Make(PduType.CapsuleResp, 24);
        new Span<byte>(AnswerAt((int)completion.Id).Address, AnswerBytes).CopyTo(answer.Header.AsSpan(8));
        if (TakesAnswers) { Post((int)completion.Id); }
        ushort id = answer.Get16(20);
        if (_open.Remove(id, out (byte[] Memory, bool Reads, uint Key) open)) { bench.Verbs.Withdraw(open.Key); }
        if (open.Reads && answer.Get16(22) == 0)
        {
            Deliver(HostPdu.Make(PduType.C2HData, 24, open.Memory, HostPdu.Last).Set16(8, id)
                .Set32(16, (uint)open.Memory.Length));
        }
        Deliver(answer);
    }

    private void Expose(byte[] command, ReadOnlySpan<byte> data)
    {
        int bytes = BinaryPrimitives.ReadInt32LittleEndian(command.AsSpan(32));
        command[39] = bytes == 0 ? (byte)0x40 : (byte)0x4F;
        if (bytes == 0) { return; }
        byte[] memory = GC.AllocateArray<byte>(bytes, pinned: true);
        memory.AsSpan().Fill(0xEE);
        data.CopyTo(memory);
        fixed (byte* start = memory)
        {
            uint key = bench.Verbs.Expose(start, bytes);
            _open[BinaryPrimitives.ReadUInt16LittleEndian(command.AsSpan(2))] = (memory, data.IsEmpty, key);
            BinaryPrimitives.WriteUInt64LittleEndian(command.AsSpan(24), (ulong)start);
            BinaryPrimitives.WriteUInt32LittleEndian(command.AsSpan(35), key);
        }
    }

    private Segment AnswerAt(int place) => _memory!.SegmentAt(Places * CapsuleBytes + place * AnswerBytes, AnswerBytes);

    private void Post(int place) => Assert.Equal(Errno.None, _endpoint!.PostReceive((ulong)place, AnswerAt(place)));

    private void Deliver(HostPdu pdu)
    {
        foreach (byte one in pdu.Encode(0)) { _received.Enqueue(one); }
    }
}
