using System;
using System.Buffers.Binary;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Transport.Tcp;
using Fastblock.Roles.Vhost.Block;
using Fastblock.Roles.Vhost.Memory;
using Fastblock.Roles.Vhost.Virtio;

namespace Fastblock.Roles.Vhost.Session;

/// <summary>One front end, usually QEMU, and the guest behind it. Its messages are handled in order.
/// VhostSession.Memory.cs handles the guest's memory, VhostSession.Queues.cs the rings.
/// <para>An error in a message or in a ring ends this session with one line in the log. A front end that reconnects
/// starts over. Its pending requests survive in the in-flight area.</para></summary>
internal sealed partial class VhostSession
{
    private const int MaxConfigBytes = 256;

    /// <summary>Maximum wait for room in the disk's <see cref="DescriptorCloser"/>.</summary>
    private const int CloserMillis = 2000;

    private readonly Reactor _reactor;
    private readonly UringEventSource _source;
    private readonly IVhostDisk _disk;
    private readonly BlkDevice _device;
    private readonly Log _log;
    private readonly UserSocket _socket;
    private readonly int _pid;
    private string? _guest; // determined at the first use
    private readonly UserMessage _message = new();
    private readonly UserMessage _reply = new();
    private VirtioFeatures _features;
    private UserFeatures _userFeatures;
    private UserSocket? _backend; // connection for requests to the front end
    private long _number;
    private long _knownBytes = -1; // size of the disk when the front end last read it
    private bool _isTelling;
    private bool _mustTellAgain;
    private byte _status;
    private string _problem = "";

    /// <param name="fd">The front end's connection, now owned by the session.</param>
    public VhostSession(Reactor reactor, IVhostDisk disk, Log log, int fd)
    {
        (_reactor, _disk, _device, _log) = (reactor, disk, disk.Device, log);
        _source = (UringEventSource)reactor.Source;
        _pid = LocalPeer.PidOf(fd);
        _socket = new UserSocket(_source, disk.Closer, fd);
        _home = new GuestView(disk.PortOf(0));
        _views.Add(_home);
    }

    /// <summary>Serves the front end until it disconnects, breaks the protocol, or <see cref="Close"/> is called. After
    /// that the guest is no longer touched, but some of its requests may still be in flight
    /// (<see cref="BlkDevice.Orphans"/>).</summary>
    public async ReactorTask RunAsync()
    {
        _number = _device.BeginSession();
        while (await AwaitCloserAsync() && await _socket.ReceiveAsync(_message))
        {
            string? wrong = await HandleAsync();
            if (wrong is null || _problem.Length > 0) { continue; }
            string text = $"{_message.Request}: {wrong}";
            if (!WantsAcknowledgement)
            {
                _problem = text;
                break;
            }
            _log.Warn($"disk '{_device.Name}': refused to the front end: {text}");
            if (!await ReplyAsync(1)) { break; }
        }
        if (_home.Memory.IsLost) { _problem = MemoryLoss.Text; } // any error in a ring only follows from it
        if (_problem.Length == 0) { _problem = _socket.Problem; }
        if (_problem.Length > 0)
        {
            _log.Warn($"disk '{_device.Name}': the connection to its front end was closed: {_problem}");
        }
        await EndAsync();
    }

    /// <summary>Describes the current state of the session.</summary>
    public SessionInfo Describe()
    {
        (int rings, int requests) = (0, 0);
        foreach (VhostQueue queue in _queues.Values)
        {
            if (queue.Worker is not { } worker) { continue; }
            (rings, requests) = (rings + 1, requests + worker.InFlight); // at most a moment old
        }
        return new SessionInfo(_number, _guest ??= GuestProcess.Describe(_pid), rings, requests);
    }

    /// <summary>Ends the session soon.</summary>
    public void Close() => _socket.Shutdown();

    /// <summary>Tells the guest that the disk's size has changed, if its front end accepts such messages. A device
    /// whose rings are all stopped sends nothing.</summary>
    public void OnConfigChanged()
    {
        if (_backend is null || !IsAnyRunning) { return; } // the guest is told when a ring starts
        _mustTellAgain = true;
        if (!_isTelling) { TellAsync(_backend).Start(); }
    }

    private bool WantsAcknowledgement => (_userFeatures & UserFeatures.ReplyAck) != 0 && _message.WantsReply;

    /// <summary>Waits for room for the descriptors of the next message. It counts steps, so that a pause of the whole
    /// process ends no session.</summary>
    /// <returns>False if the session must end.</returns>
    private async ReactorTask<bool> AwaitCloserAsync()
    {
        for (int waited = 0; _problem.Length == 0 && !_disk.Closer.IsBelow(DescriptorCloser.MessageLimit); waited++)
        {
            if (waited == CloserMillis) { _problem = "a descriptor from a front end of this disk cannot be closed"; }
            else { await _reactor.Delay(Units.NanosPerMilli); }
        }
        return _problem.Length == 0;
    }

    /// <summary>Handles the message and answers it.</summary>
    /// <returns>Null, or the error in the message.</returns>
    private async ReactorTask<string?> HandleAsync()
    {
        switch (_message.Request)
        {
            case UserRequest.GetFeatures:
                return await AnswerAsync((ulong)_device.Features);
            case UserRequest.GetProtocolFeatures:
                return await AnswerAsync((ulong)UserFeatures.All);
            case UserRequest.GetQueueNum:
                return await AnswerAsync(BlkDevice.MaxQueues);
            case UserRequest.GetMaxMemorySlots:
                return await AnswerAsync(GuestMemory.MaxRegions);
            case UserRequest.GetStatus:
                return await AnswerAsync(_status);
            case UserRequest.GetConfig:
                return await GetConfigAsync();
            case UserRequest.GetInflightFd:
                return await GetInflightAsync();
            case UserRequest.GetVringBase:
                return await GetVringBaseAsync();
            case UserRequest.SetLogBase:
                // The only remaining message that always gets an answer.
                return await SetLogBaseAsync() ?? await AnswerAsync(0);
        }
        string? wrong = await ApplyAsync();
        return wrong is null && WantsAcknowledgement && !await ReplyAsync(0) ? "the front end has gone" : wrong;
    }

    private async ReactorTask<string?> ApplyAsync()
    {
        switch (_message.Request)
        {
            case UserRequest.SetOwner:
                await ForgetGuestAsync(); // a new device may reuse the connection of a removed one
                return null;
            case UserRequest.ResetOwner or UserRequest.SetLogFd or UserRequest.SetVringError:
                return null; // nothing to do; descriptors are closed with the message
            case UserRequest.SetFeatures:
                return Has(8) ? await SetFeaturesAsync((VirtioFeatures)_message.U64(0)) : Short();
            case UserRequest.SetProtocolFeatures:
                return Has(8) ? SetProtocolFeatures((UserFeatures)_message.U64(0)) : Short();
            case UserRequest.SetConfig:
                return SetConfig();
            case UserRequest.SetBackendFd:
                return SetBackend();
            case UserRequest.SetStatus:
                if (!Has(8)) { return Short(); }
                _status = (byte)(_message.U64(0) & 0xFF);
                // QEMU stops a guest with status 0, and then asks for the base of each ring. Only that second step
                // waits for the ring's last requests.
                await OnAllAsync(view => view.PauseRings(_status == 0));
                return null;
            case UserRequest.ResetDevice:
                await OnAllAsync(view => view.ResetRings());
                (_status, _features, _areEnabled) = (0, VirtioFeatures.None, false);
                return null;
            case UserRequest.SetMemoryTable:
                return await SetMemoryTableAsync();
            case UserRequest.AddMemoryRegion:
                return await AddMemoryRegionAsync();
            case UserRequest.RemoveMemoryRegion:
                return await RemoveMemoryRegionAsync();
            case UserRequest.SetInflightFd:
                return SetInflight();
            default:
                return await ApplyToQueueAsync();
        }
    }

    private async ReactorTask<string?> SetFeaturesAsync(VirtioFeatures features)
    {
        if ((features & ~_device.Features) != 0)
        {
            return $"it wants features that were not offered: 0x{(ulong)(features & ~_device.Features):x}";
        }
        _features = features;
        await UseLogAsync();
        // Without protocol features no message enables a ring, so all rings are enabled.
        return (features & VirtioFeatures.ProtocolFeatures) == 0 ? await EnableAllAsync() : null;
    }

    private string? SetProtocolFeatures(UserFeatures features)
    {
        if ((features & ~UserFeatures.All) != 0)
        {
            return $"it wants protocol features that were not offered: 0x{(ulong)(features & ~UserFeatures.All):x}";
        }
        _userFeatures = features;
        return null;
    }

    private async ReactorTask<string?> GetConfigAsync()
    {
        if (!Has(12)) { return Short(); }
        uint offset = _message.U32(0), size = _message.U32(4);
        if (offset <= MaxConfigBytes && size <= MaxConfigBytes - offset) { FillConfig((int)offset, (int)size); }
        // an empty answer means "no such configuration"
        else { _ = _reply.Begin((uint)UserRequest.GetConfig, UserMessage.ReplyFlag, 0); }
        return await _socket.SendAsync(_reply) ? null : "the front end has gone";
    }

    private void FillConfig(int offset, int size)
    {
        Span<byte> answer = _reply.Begin((uint)UserRequest.GetConfig, UserMessage.ReplyFlag, 12 + size);
        _message.Payload[..12].CopyTo(answer);
        Span<byte> config = stackalloc byte[MaxConfigBytes];
        _device.WriteConfig(config);
        if (offset == 0 && size >= sizeof(long)) { _knownBytes = _device.SizeBytes; }
        config.Slice(offset, size).CopyTo(answer[12..]);
    }

    private string? SetConfig()
    {
        if (!Has(12)) { return Short(); }
        uint offset = _message.U32(0), size = _message.U32(4);
        if (size > _message.Size - 12 || offset > MaxConfigBytes) { return Short(); }
        const uint Migration = 1; // a migrated guest sends its whole configuration, but the disk's own applies
        return _message.U32(8) == Migration
            || _device.TryChangeConfig((int)offset, _message.Payload.Slice(12, (int)size))
            ? null : $"{size} bytes of configuration at {offset} cannot be changed by a guest";
    }

    private string? SetBackend()
    {
        int fd = _message.TakeDescriptor();
        if (fd < 0) { return "no descriptor came with it"; }
        CloseBackend();
        _backend = new UserSocket(_source, _disk.Closer, fd);
        return null;
    }

    /// <summary>Reports the disk's size after the first ring has started. The disk may have grown while it was not
    /// served. A front end that reconnects does not ask for the size, nor does it listen before all of its rings
    /// run.</summary>
    private async ReactorTask TellOfSizeAsync()
    {
        await _reactor.Delay(Units.NanosPerSecond);
        if (IsAnyRunning && _knownBytes != _device.SizeBytes) { OnConfigChanged(); }
    }

    private async ReactorTask TellAsync(UserSocket backend)
    {
        const uint ConfigChanged = 2;
        _isTelling = true;
        UserMessage message = new();
        while (_mustTellAgain && IsAnyRunning)
        {
            _mustTellAgain = false;
            _ = message.Begin(ConfigChanged, 0, 0);
            if (!await backend.SendAsync(message)) { break; }
        }
        _isTelling = false;
        if (backend != _backend) { backend.Free(); }
    }

    /// <summary>Closes the connection for requests to the front end. If a message is being
    /// sent, the sender frees it.</summary>
    private void CloseBackend()
    {
        if (_backend is null) { return; }
        _backend.Shutdown();
        if (!_isTelling) { _backend.Free(); }
        _backend = null;
    }

    private async ReactorTask<string?> AnswerAsync(ulong value) =>
        await ReplyAsync(value) ? null : "the front end has gone";

    private ReactorTask<bool> ReplyAsync(ulong value)
    {
        BinaryPrimitives.WriteUInt64LittleEndian(_reply.Begin((uint)_message.Request, UserMessage.ReplyFlag, 8), value);
        return _socket.SendAsync(_reply);
    }

    private bool Has(int bytes) => _message.Size >= bytes;

    private string Short() => $"its {_message.Size} bytes are too few";

    /// <summary>Ends all access to the guest's memory and its rings.</summary>
    private async ReactorTask ForgetGuestAsync()
    {
        await OnAllAsync(view => view.Close());
        _queues.Clear();
        if (_home.Memory.IsLost) { _inflight?.Spoil(); }
        _dirtyLog?.Unmap();
        _inflight?.Unmap();
        (_dirtyLog, _inflight) = (null, null);
    }

    private async ReactorTask EndAsync()
    {
        await ForgetGuestAsync();
        CloseBackend();
        _message.Clear(_disk.Closer);
        _socket.Free();
    }
}
