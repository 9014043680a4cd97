namespace Fastblock.Native.Reactor;

/// <summary>Stages at the end of an iteration, in which batch points are called. The output of an earlier stage goes
/// out with a later one in the same iteration. Within a stage the order is that of registration.</summary>
internal enum HookStage
{
    /// <summary>Decisions that may append to logs and queue messages.</summary>
    Logic,

    /// <summary>Sends. They come before log writes, because a process waits for each of them.</summary>
    Network,

    /// <summary>Log writes.</summary>
    Storage,

    /// <summary>Receives. Nothing waits for them, and they may wait for work that the loop still has to run.</summary>
    Receive,

    /// <summary>Submissions of the other reactors on this thread.</summary>
    Guests,
}
