using System;
using System.Linq;
using System.Reflection;
using System.Runtime.InteropServices;
using Fastblock.Native.Rdma;
using Xunit;

namespace Fastblock.Tests.Unit.Rdma;

/// <summary>Sizes and offsets of everything that we share with libibverbs and librdmacm, against what a C program (gcc,
/// x86-64, rdma-core 44) printed with sizeof and offsetof.</summary>
public sealed class RdmaLayoutTests
{
    [Theory]
    [InlineData(typeof(Segment), "16: Address 0, Length 8, Key 12")]
    [InlineData(typeof(SendWork), "128: Id 0, Next 8, Segments 16, SegmentCount 24, Opcode 28, Flags 32, "
        + "RemoteAddress 40, RemoteKey 48")]
    [InlineData(typeof(ReceiveWork), "32: Id 0, Next 8, Segments 16, SegmentCount 24")]
    [InlineData(typeof(Completion), "48: Id 0, Status 8, Bytes 20, QueuePair 28")]
    [InlineData(typeof(QueuePairShape), "64: SendCompletions 8, ReceiveCompletions 16, SharedQueue 24, Sends 32, "
        + "Receives 36, SendSegments 40, ReceiveSegments 44, Type 52")]
    [InlineData(typeof(QueuePairChange), "144: State 0, NotReadyTimer 128")]
    [InlineData(typeof(QueuePair), "160: Number 52")]
    [InlineData(typeof(SharedQueueShape), "24: Receives 8, Segments 12")]
    [InlineData(typeof(DeviceLimits), "232: QueueEntries 112, Segments 120, CompletionEntries 132, "
        + "OwnReads 156, SharedQueueEntries 216")]
    [InlineData(typeof(DeviceEvent), "16: Port 0, Kind 8")]
    [InlineData(typeof(MemoryRegion), "48: Key 36")]
    [InlineData(typeof(CompletionChannel), "16: Fd 8")]
    [InlineData(typeof(CmId), "416: Context 0, QueuePair 24, Own 32, Peer 160")]
    [InlineData(typeof(CmParameters), "24: Data 0, DataBytes 8, AnsweredReads 9, OwnReads 10, Retries 12, "
        + "NotReadyRetries 13")]
    [InlineData(typeof(CmEvent), "80: Id 0, Listener 8, Kind 16, Status 20, Parameters 24")]
    public void Structs_are_as_in_C(Type type, string layout) => Assert.Equal(layout, $"{Marshal.SizeOf(type)}: "
        + string.Join(", ", type.GetFields(BindingFlags.Instance | BindingFlags.Public)
            .Select(field => $"{field.Name} {Marshal.OffsetOf(type, field.Name)}")));
}
