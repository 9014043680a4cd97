using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon;

/// <summary>The order of waiting commands. Each tenant gets turns in proportion to its part, and its commands keep
/// their order. Without tenants, the first to come is the first to go.</summary>
internal sealed class FairQueue
{
    /// <summary>Divided by a part, the distance between two of its turns.</summary>
    private const long Round = 1_000_000;

    private readonly LinkedList<(PendingCommand Command, PoolId Tenant, long Turn)> _line = new();
    private readonly Dictionary<PoolId, (int Count, long LastTurn)> _tenants = []; // looked up only
    private long _turn;

    public int Count => _line.Count;

    /// <summary>The command that <see cref="Take"/> would return; null = there is none.</summary>
    public PendingCommand? Next => _line.First?.Value.Command;

    public bool IsFull(TenantPart part) =>
        _tenants.GetValueOrDefault(part.Pool).Count >= part.Of(MonLimits.QueuedCommands);

    /// <param name="isFirst">True to pass all others.</param>
    public void Add(PendingCommand command, TenantPart part, bool isFirst = false)
    {
        (int count, long last) = _tenants.GetValueOrDefault(part.Pool);
        long turn = isFirst ? _turn : Math.Max(_turn, last) + (Round / part.PerMille);
        _tenants[part.Pool] = (count + 1, Math.Max(last, turn));
        LinkedListNode<(PendingCommand Command, PoolId Tenant, long Turn)>? before = isFirst ? null : _line.Last;
        while (before?.Value.Turn > turn) { before = before.Previous; }
        _ = before is null ? _line.AddFirst((command, part.Pool, turn))
            : _line.AddAfter(before, (command, part.Pool, turn));
    }

    /// <summary>Takes the next command of a queue that is not empty.</summary>
    public PendingCommand Take()
    {
        (PendingCommand command, PoolId tenant, _turn) = _line.First!.Value;
        _line.RemoveFirst();
        (int count, long last) = _tenants[tenant];
        if (count == 1) { _ = _tenants.Remove(tenant); } else { _tenants[tenant] = (count - 1, last); }
        return command;
    }
}
