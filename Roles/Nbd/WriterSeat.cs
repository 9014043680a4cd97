using System.Threading;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Nbd;

/// <summary>Lets one connection at a time write to an image (docs/design/front-ends.md, "NBD"). A handshake gets a
/// ticket while the seat is free. The first write redeems it, unless another connection has taken the seat since. So a
/// delayed write either ends before the next writer's handshake, or fails. Any thread.</summary>
/// <param name="most">Number of connections that may write together. More than one have no order.</param>
internal sealed class WriterSeat(int most = 1)
{
    private readonly Lock _lock = new();
    private int _writers;
    private long _timesTaken;
    private volatile bool _isWriterLeaving;

    public int Most => most;

    public bool IsFull => Volatile.Read(ref _writers) >= most;

    /// <summary>True if a writer takes no more commands, and only finishes those in flight.</summary>
    public bool IsWriterLeaving { get => _isWriterLeaving; set => _isWriterLeaving = value; }

    /// <returns>Null while the seat is full.</returns>
    public long? TryGetTicket()
    {
        lock (_lock) { return !IsFull || Sabotage.Is(SabotageKind.DeadWritesPassed) ? _timesTaken : null; }
    }

    /// <summary>Makes the holder of a ticket a writer, until it calls <see cref="Leave"/>.</summary>
    public bool TryTake(long ticket)
    {
        lock (_lock)
        {
            bool mayWrite = most == 1 ? ticket == _timesTaken : !IsFull;
            if (!mayWrite && !Sabotage.Is(SabotageKind.UnreadWritesPassed)) { return false; }
            _timesTaken++;
            _writers++;
            return true;
        }
    }

    /// <summary>Called when a writer takes no more commands, and none of its writes is in flight.</summary>
    public void Leave()
    {
        lock (_lock)
        {
            Invariant.Require(_writers > 0);
            _isWriterLeaving = false;
            _writers--;
        }
    }
}
