using System.Runtime.InteropServices;
using Fastblock.Native.IoUring;
using Fastblock.Native.Linux;

namespace Fastblock.Native.Reactor;

/// <summary>One request at a time on an eventfd of another process. It always goes through the ring: every process that
/// holds the descriptor may make it blocking at any time, and that must not stop this thread.</summary>
internal abstract unsafe class EventOperation : UringOperation
{
    private readonly UringEventSource _source;
    private readonly CancelRequests _cancel;
    private ulong* _value = (ulong*)NativeMemory.Alloc(sizeof(ulong));
    private int _fd;

    /// <param name="fd">The descriptor, which this object owns from now on.</param>
    protected EventOperation(UringEventSource source, int fd)
    {
        (_source, _fd) = (source, fd);
        _cancel = new CancelRequests(source, FreeWhenIdle);
        *_value = 1;
    }

    protected bool IsClosing { get; private set; }

    /// <summary>Stops all requests. The descriptor is closed when the kernel is done with it.</summary>
    public void Close()
    {
        if (IsClosing) { return; }
        IsClosing = true;
        if (IsInFlight) { _cancel.Start(_fd); }
        FreeWhenIdle();
    }

    /// <summary>Closes the descriptor after the ring is gone.</summary>
    public void Abandon()
    {
        IsClosing = true;
        FreeWhenIdle();
    }

    /// <summary>Begins a read or a write of the event's value; a write adds one.</summary>
    protected void Start(UringOp op)
    {
        UringSqe* sqe = Begin(op);
        sqe->Address = (ulong)_value;
        sqe->Length = sizeof(ulong);
    }

    /// <summary>Begins to wait until there is a value to read.</summary>
    protected void StartWait() => Begin(UringOp.PollAdd)->OpFlags = Libc.POLLIN;

    /// <summary>Must be called at the end of each completion.</summary>
    protected void FreeWhenIdle()
    {
        if (!IsClosing || IsInFlight || _cancel.IsInFlight || _fd < 0) { return; }
        _ = Libc.close(_fd);
        _fd = -1;
        NativeMemory.Free(_value);
        _value = null;
    }

    private UringSqe* Begin(UringOp op)
    {
        UringSqe* sqe = _source.Begin(this);
        sqe->Opcode = op;
        sqe->Fd = _fd;
        return sqe;
    }
}
