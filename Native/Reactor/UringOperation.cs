namespace Fastblock.Native.Reactor;

/// <summary>One request to the kernel that can be in flight. Owners derive from it and keep instances: starting one
/// allocates nothing. All memory that the request points to must stay in place until the completion.</summary>
internal abstract class UringOperation
{
    /// <summary>Place in the event source's table while in flight, otherwise -1.</summary>
    internal int Slot { get; set; } = -1;

    public bool IsInFlight => Slot >= 0;

    /// <summary>Handles the outcome, inside the reactor's loop. The operation may be started again from here.</summary>
    /// <param name="result">Return value of the system call; -errno for failure.</param>
    protected internal abstract void OnCompletion(int result);

    /// <summary>Takes the outcome instead of <see cref="OnCompletion"/> while the ring is being closed.</summary>
    protected internal virtual void OnDropped(int result) { }
}
