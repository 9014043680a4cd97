using System;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon;

/// <summary>A command that waits for its turn, or for its commit. A command without a session is the leader's
/// own.</summary>
/// <param name="decide">Makes the changes when the turn has come; null = none are needed. It is called again if another
/// change was committed first.</param>
internal sealed class PendingCommand(Func<PendingCommand, ReactorTask<MonChanges?>> decide)
{
    public ControlSession? Session { get; init; }
    public ulong Id { get; init; }
    public ControlRequest? Request { get; init; }

    /// <summary>The peer that asks; null for the leader's own work.</summary>
    public Caller? Caller { get; init; }

    /// <summary>The part of the queue in which it waits; null = the rest.</summary>
    public TenantPart? Part { get; init; }

    /// <summary>The answer, once it has been decided. It stays null if the decision answers later itself.</summary>
    public ControlReply? Reply { get; set; }

    /// <summary>Called when its changes are committed, before it is answered.</summary>
    public Action<PendingCommand>? OnCommitted { get; set; }

    public ReactorTask<MonChanges?> DecideAsync() => decide(this);

    public void Answer(ControlReply reply, ulong revision)
    {
        if (Session is null) { return; }
        // The reply may be the one that the store keeps, so it is not changed.
        ControlReply copy = reply.Clone();
        copy.Revision = revision;
        Session.Reply(Id, copy);
    }
}
