using System;
using System.IO;
using System.Numerics;
using Fastblock.Native.Reactor;
using Fastblock.Roles.Vhost.Block;
using Fastblock.Roles.Vhost.Virtio;

namespace Fastblock.Roles.Vhost.Session;

/// <summary>One virtqueue. Messages set it up one part at a time; the request for its base stops it. Called on the core
/// of its view.</summary>
/// <param name="isEnabled">True if the front end cannot enable queues, so that all start enabled.</param>
/// <param name="onBroken">Called on the view's core with the driver's error.</param>
internal sealed class VhostQueue(int index, GuestView view, bool isEnabled, Action<string> onBroken)
{
    private const uint LogsRing = 1;
    private const ulong NoDescriptor = 0x100;

    private readonly UringEventSource _source = (UringEventSource)view.Reactor.Source;
    private int _size;
    private ulong _descriptors;
    private ulong _driverArea;
    private ulong _deviceArea;
    private bool _isLogged;
    private bool _isEnabled = isEnabled; // kept while the ring is stopped
    private bool _isStarted; // set by SetVringKick
    private EventReceiver? _kick;
    private EventSender? _call;

    public GuestView View => view;

    /// <summary>Position in the ring at which it resumes after a stop.</summary>
    public uint Base { get; private set; }

    /// <summary>Worker of a running ring, otherwise null. The session starts it.</summary>
    public RingWorker? Worker { get; private set; }

    /// <summary>Applies a message about this queue. After the last part of its setup,
    /// the queue has a <see cref="Worker"/>.</summary>
    /// <returns>Null, or the error in the message.</returns>
    public string? Apply(UserMessage message, VirtioFeatures features, InflightArea? inflight)
    {
        uint value = message.U32(4);
        switch (message.Request)
        {
            case UserRequest.SetVringNum:
                if (Worker is not null) { return "the ring runs"; }
                if (value is 0 or > VirtRingSetup.MaxSize) { return $"a ring of {value} descriptors"; }
                _size = (int)value;
                return null;
            case UserRequest.SetVringBase:
                if (Worker is not null) { return "the ring runs"; }
                Base = value;
                return null;
            case UserRequest.SetVringAddress:
                return message.Size >= 40 ? SetAddress(message, value) : $"its {message.Size} bytes are too few";
            case UserRequest.SetFeatures:
                return Enable(true, features, inflight);
            case UserRequest.SetVringEnable:
                return Enable(value == 1, features, inflight);
            case UserRequest.SetVringCall:
                _call?.Close();
                _call = TakeEvent(message) is var call and >= 0 ? new EventSender(_source, call) : null;
                if (_call is null && (message.U64(0) & NoDescriptor) == 0)
                {
                    return "no eventfd for calls came with it";
                }
                if (Worker is not null) { Signal(); } // for requests completed in the meantime
                return null;
            case UserRequest.SetVringKick:
                _kick?.Close();
                _kick = TakeEvent(message) is var kick and >= 0 ? new EventReceiver(_source, kick, OnKick) : null;
                if (_kick is null && (message.U64(0) & NoDescriptor) == 0)
                {
                    return "no eventfd for kicks came with it";
                }
                if (Worker is not null) { Worker.IsPolled = _kick is null; }
                _isStarted = true;
                OnKick(); // a kick may have been lost with the old descriptor
                return TryStart(features, inflight);
            default:
                return "we do not know this message";
        }
    }

    /// <summary>Stops taking requests, or resumes if the queue is enabled.</summary>
    public void Pause(bool isPaused)
    {
        if (Worker is not null) { Worker.IsPaused = isPaused || !_isEnabled; }
    }

    /// <summary>Stops the ring, and all access to the guest's memory.</summary>
    public void Stop()
    {
        _isStarted = false;
        if (Worker is null) { return; }
        Base = Worker.Ring.Base;
        Worker.Stop();
        Worker = null;
    }

    /// <summary>Stops the ring until it is enabled again.</summary>
    public void Reset()
    {
        Stop();
        _isEnabled = false;
    }

    public void Close()
    {
        Stop();
        _kick?.Close();
        _call?.Close();
        (_kick, _call) = (null, null);
    }

    /// <summary>Notifies the driver, if it has supplied an eventfd.</summary>
    private void Signal() => _call?.Signal();

    private void OnKick() => Worker?.OnKick();

    /// <returns>The message's eventfd, now owned by the caller; -1 = none.</returns>
    private static int TakeEvent(UserMessage message)
    {
        int fd = (message.U64(0) & NoDescriptor) != 0 ? -1 : message.DescriptorAt(0);
        // An eventfd does not block on close, and has no other surprises.
        return fd >= 0 && new FileInfo($"/proc/self/fd/{fd}").LinkTarget is "anon_inode:[eventfd]"
            ? message.TakeDescriptor() : -1;
    }

    private string? SetAddress(UserMessage message, uint flags)
    {
        (ulong descriptors, ulong device, ulong driver) = (message.U64(8), message.U64(16), message.U64(24));
        _isLogged = (flags & LogsRing) != 0;
        if (Worker is not null)
        {
            if ((descriptors, device, driver) != (_descriptors, _deviceArea, _driverArea)) { return "the ring runs"; }
            Worker.Ring.SetLogged(_isLogged); // a live migration begins or ends
        }
        (_descriptors, _deviceArea, _driverArea) = (descriptors, device, driver);
        return null;
    }

    private string? Enable(bool isEnabled, VirtioFeatures features, InflightArea? inflight)
    {
        _isEnabled = isEnabled;
        Pause(isPaused: false);
        return TryStart(features, inflight);
    }

    private string? TryStart(VirtioFeatures features, InflightArea? inflight)
    {
        if (Worker is not null || !_isStarted || !_isEnabled) { return null; }
        bool isPacked = (features & VirtioFeatures.PackedRing) != 0;
        if (_size == 0 || (!isPacked && !BitOperations.IsPow2(_size)))
        {
            return $"queue {index}: a ring of {_size} descriptors cannot be served";
        }
        VirtRingSetup setup = new()
        {
            Size = _size,
            Descriptors = _descriptors,
            DriverArea = _driverArea,
            DeviceArea = _deviceArea,
            IsLogged = _isLogged,
            Base = Base,
            HasEventIndex = (features & VirtioFeatures.EventIndex) != 0,
        };
        VirtRing ring = isPacked ? new PackedRing(view.Memory, setup, inflight?.ForPacked(index, _size))
            : new SplitRing(view.Memory, setup, inflight?.ForSplit(index, _size));
        if (ring.Open() is string wrong) { return $"queue {index}: {wrong}"; }
        Worker = new RingWorker(view.Reactor, ring, view.Memory,
            Signal, problem => onBroken($"queue {index}: {problem}"))
        {
            IsPolled = _kick is null,
        };
        Signal(); // for requests that an earlier process completed
        return null;
    }
}
