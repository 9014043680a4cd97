using System;
using System.Threading;
using Fastblock.Native.Linux;

namespace Fastblock.Native.Reactor;

/// <summary>A system call that would hold up the loop and that io_uring does not have. Another thread makes it
/// and brings the result back.</summary>
internal abstract class BlockingCall(Reactor reactor) : IRunnable
{
    [ThreadStatic]
    private static bool _isFree;

    public void Start()
    {
        _ = Interlocked.Increment(ref reactor.BlockingCalls);
        _ = ThreadPool.UnsafeQueueUserWorkItem(static call => call.Work(), this, preferLocal: false);
    }

    /// <summary>Starts an optional call on a thread of its own. The thread pool ends the process if a limit on
    /// memory or tasks refuses it a thread.</summary>
    /// <returns>False if no thread could be started.</returns>
    public bool TryStartAlone()
    {
        try
        {
            new Thread(Work) { IsBackground = true }.UnsafeStart();
            _ = Interlocked.Increment(ref reactor.BlockingCalls);
            return true;
        }
        catch (OutOfMemoryException)
        {
            return false;
        }
    }

    /// <summary>Handles the result, on the reactor again.</summary>
    public abstract void Run();

    /// <summary>Makes the call, on the other thread.</summary>
    protected abstract void Block();

    private void Work()
    {
        if (!_isFree) { CoreSet.FreeThisThread(); } // or it would take the core of the reactor that caused it
        _isFree = true;
        Block();
        reactor.Post(this);
        _ = Interlocked.Decrement(ref reactor.BlockingCalls);
    }
}
