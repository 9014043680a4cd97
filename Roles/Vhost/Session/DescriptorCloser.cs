using System;
using System.Collections.Generic;
using System.Threading;
using Fastblock.Native.Linux;

namespace Fastblock.Roles.Vhost.Session;

/// <summary>Closes the descriptors of one disk's front ends, on a thread that lives while there are any. They may be of
/// any kind: a socket that lingers, or a file on a server that does not answer, blocks whoever closes it. So does a
/// connection with such a descriptor in its unread data. In the thread pool they would hold up other disks.</summary>
internal sealed class DescriptorCloser
{
    /// <summary>Waiting descriptors from which the disk reads no more messages.</summary>
    public const int MessageLimit = 64;

    /// <summary>The same for connections. It is higher, so that a session begins and logs the cause.</summary>
    public const int ConnectionLimit = 2 * MessageLimit;

    /// <summary>Lets one thread serve a whole burst of messages.</summary>
    private const int IdleMillis = 100;

    private const int StackBytes = 256 << 10;

    private readonly Queue<int> _waiting = new();
    private bool _hasThread;

    /// <summary>True if fewer descriptors wait than the limit.</summary>
    public bool IsBelow(int limit)
    {
        lock (_waiting)
        {
            StartThreadIfNeeded();
            return _waiting.Count < limit;
        }
    }

    /// <summary>Takes a descriptor, however many are waiting.</summary>
    public void Close(int fd)
    {
        lock (_waiting)
        {
            _waiting.Enqueue(fd);
            Monitor.Pulse(_waiting);
            StartThreadIfNeeded();
        }
    }

    private void StartThreadIfNeeded()
    {
        if (_hasThread || _waiting.Count == 0) { return; }
        try { new Thread(Work, StackBytes) { IsBackground = true, Name = "closer" }.UnsafeStart(); }
        catch (OutOfMemoryException) { return; } // a limit on memory or tasks: the next call tries again
        _hasThread = true;
    }

    private void Work()
    {
        CoreSet.FreeThisThread();
        while (TryTake(out int fd)) { _ = Libc.close(fd); }
    }

    private bool TryTake(out int fd)
    {
        lock (_waiting)
        {
            if (_waiting.Count == 0) { _ = Monitor.Wait(_waiting, IdleMillis); }
            _hasThread = _waiting.TryDequeue(out fd);
            return _hasThread;
        }
    }
}
