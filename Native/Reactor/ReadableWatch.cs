using System;
using Fastblock.Native.Linux;

namespace Fastblock.Native.Reactor;

/// <summary>Tells when a descriptor can be read. It has a copy of the descriptor, so the owner may
/// close its own at any time.</summary>
internal sealed unsafe class ReadableWatch : EventOperation
{
    private const int F_SETFL = 4, F_DUPFD_CLOEXEC = 1030;

    private readonly Action _onReadable;

    private ReadableWatch(UringEventSource source, int fd, Action onReadable)
        : base(source, fd) => _onReadable = onReadable;

    /// <summary>Makes the descriptor non-blocking, too. From any thread.</summary>
    /// <returns>Null if the process has no descriptor left.</returns>
    public static ReadableWatch? TryCreate(Reactor reactor, int fd, Action onReadable)
    {
        _ = Libc.fcntl(fd, F_SETFL, (void*)Libc.O_NONBLOCK);
        int copy = Libc.fcntl(fd, F_DUPFD_CLOEXEC, null);
        return copy < 0 ? null : new ReadableWatch((UringEventSource)reactor.Source, copy, onReadable);
    }

    /// <summary>Asks for one call.</summary>
    public void Arm()
    {
        if (!IsInFlight && !IsClosing) { StartWait(); }
    }

    protected internal override void OnCompletion(int result)
    {
        if (IsClosing) { FreeWhenIdle(); }
        else { _onReadable(); }
    }
}
