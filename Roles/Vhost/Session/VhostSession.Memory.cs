using System;
using System.Buffers.Binary;
using Fastblock.Native.Linux;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Vhost.Block;
using Fastblock.Roles.Vhost.Memory;
using Fastblock.Roles.Vhost.Virtio;

namespace Fastblock.Roles.Vhost.Session;

/// <summary>Memory that the front end shares: the guest's memory, the log of written
/// pages, and the in-flight area.</summary>
internal sealed partial class VhostSession
{
    private const int RegionBytes = 32;

    private DirtyLog? _dirtyLog;
    private InflightArea? _inflight;

    private async ReactorTask<string?> SetMemoryTableAsync()
    {
        if (!Has(8)) { return Short(); }
        uint count = _message.U32(0);
        if (count > UserMessage.MaxDescriptors || !Has(8 + ((int)count * RegionBytes))) { return Short(); }
        if (_message.DescriptorCount != count)
        {
            return $"{_message.DescriptorCount} descriptors came with {count} regions";
        }
        _home.Memory.Clear();
        string? wrong = null;
        for (int i = 0; i < count && wrong is null; i++) { wrong = AddRegion(i); }
        await OnAllAsync(UseMemory);
        return wrong;
    }

    private async ReactorTask<string?> AddMemoryRegionAsync()
    {
        if (!Has(8 + RegionBytes)) { return Short(); }
        if (_message.DescriptorCount != 1)
        {
            return $"{_message.DescriptorCount} descriptors came with it instead of one";
        }
        string? wrong = AddRegion(0);
        await OnAllAsync(UseMemory);
        return wrong;
    }

    private async ReactorTask<string?> RemoveMemoryRegionAsync()
    {
        if (!Has(8 + RegionBytes)) { return Short(); }
        GuestRegionPlace place = PlaceAt(8);
        if (!_home.Memory.Remove(in place))
        {
            return $"there is no region at 0x{place.GuestAddress:x} with {place.SizeBytes} bytes";
        }
        await OnAllAsync(UseMemory);
        return null;
    }

    /// <summary>Gives a core the current memory. Messages change the list of the first core.</summary>
    private void UseMemory(GuestView view)
    {
        if (view != _home) { view.Memory.Mirror(_home.Memory); }
        view.RelocateRings();
    }

    private string? AddRegion(int index)
    {
        GuestRegionPlace place = PlaceAt(8 + (index * RegionBytes));
        string? wrong = _home.Memory.TryAdd(_message.DescriptorAt(index), in place);
        return wrong is null ? null
            : $"the guest's memory at 0x{place.GuestAddress:x}, {place.SizeBytes} bytes, cannot be used: {wrong}";
    }

    private GuestRegionPlace PlaceAt(int at) =>
        new(_message.U64(at), _message.U64(at + 8), _message.U64(at + 16), _message.U64(at + 24));

    private async ReactorTask<string?> SetLogBaseAsync()
    {
        if (!Has(16)) { return Short(); }
        int fd = _message.DescriptorAt(0);
        if (fd < 0) { return "no descriptor came with it"; }
        string? wrong = DirtyLog.TryMap(fd, _message.U64(8), _message.U64(0), out DirtyLog? log);
        if (wrong is not null) { return $"the log of written pages cannot be used: {wrong}"; }
        DirtyLog? old = _dirtyLog;
        _dirtyLog = log;
        await UseLogAsync();
        old?.Unmap();
        return null;
    }

    /// <summary>Starts or ends the log of writes to the guest, which is needed while the guest migrates.</summary>
    private ReactorTask UseLogAsync()
    {
        DirtyLog? log = (_features & VirtioFeatures.LogAll) != 0 ? _dirtyLog : null;
        return OnAllAsync(view => view.Memory.Log = log);
    }

    private async ReactorTask<string?> GetInflightAsync()
    {
        if (!Has(20)) { return Short(); }
        ushort queues = _message.U16(16), size = _message.U16(18);
        if (queues is 0 or > BlkDevice.MaxQueues || size is 0 or > VirtRingSetup.MaxSize)
        {
            return $"an in-flight area for {queues} queues of {size}";
        }
        ulong bytes = InflightArea.BytesFor(queues, size);
        int fd = SharedFile.TryCreate("fastblock-inflight", (long)bytes);
        if (fd < 0) { return $"no memory for the in-flight area: {Native.Base.ErrnoText.Of(Libc.LastErrno)}"; }
        DescribeInflight(bytes, queues, size);
        bool sent = await _socket.SendAsync(_reply, fd);
        _ = Libc.close(fd);
        return sent ? null : "the front end has gone";
    }

    private void DescribeInflight(ulong bytes, ushort queues, ushort size)
    {
        Span<byte> answer = _reply.Begin((uint)UserRequest.GetInflightFd, UserMessage.ReplyFlag, (int)_message.Size);
        BinaryPrimitives.WriteUInt64LittleEndian(answer, bytes);
        BinaryPrimitives.WriteUInt16LittleEndian(answer[16..], queues);
        BinaryPrimitives.WriteUInt16LittleEndian(answer[18..], size);
    }

    private string? SetInflight()
    {
        if (!Has(20)) { return Short(); }
        int fd = _message.DescriptorAt(0);
        if (fd < 0) { return "no descriptor came with it"; }
        string? wrong = InflightArea.TryMap(fd, _message.U64(8), _message.U64(0), _message.U16(16), _message.U16(18),
            out InflightArea? area);
        if (wrong is not null) { return $"the in-flight area cannot be used: {wrong}"; }
        if (IsAnyRunning)
        {
            area!.Unmap();
            return "a ring runs already";
        }
        _inflight?.Unmap();
        _inflight = area;
        return null;
    }
}
