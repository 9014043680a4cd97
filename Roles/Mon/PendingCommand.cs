using System;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;

namespace Fastblock.Roles.Mon;

/// <summary>A command that waits for its turn, or for its commit. A command without a session is the leader's
/// own.</summary>
internal sealed class PendingCommand
{
    public ControlSession? Session { get; init; }
    public ulong Id { get; init; }
    public ControlRequest? Request { get; init; }

    /// <summary>The peer that asks; null for the leader's own work.</summary>
    public Caller? Caller { get; init; }

    /// <summary>The leader's own work: makes the changes when its turn comes. Returns null if
    /// none are needed (any more).</summary>
    public Func<MonChanges?>? Internal { get; init; }

    /// <summary>The same as <see cref="Internal"/>, in steps.</summary>
    public Func<ReactorTask<MonChanges?>>? LongWork { get; init; }

    /// <summary>The answer, once it has been decided.</summary>
    public ControlReply? Reply { get; set; }

    public void Answer(ControlReply reply, ulong revision)
    {
        if (Session is null) { return; }
        // The reply may be the one that the store keeps, so it is not changed.
        ControlReply copy = reply.Clone();
        copy.Revision = revision;
        Session.Reply(Id, copy);
    }
}
