using Fastblock.Native.Base;

namespace Fastblock.Roles.Nbd;

/// <summary>A connection's part in the order of its export. It keeps the writes of a dead client from following the
/// commands of its successor. Two commands of different connections that overlap may run in any order only if the
/// writer's client was still there after the other command had arrived. Otherwise:
/// <list type="number">
/// <item>A write that arrived first ends before the other command starts.</item>
/// <item>A write that arrived second is refused.</item>
/// </list>
/// A write that waits counts as in flight, or later commands could starve it. A command waits only for lower numbers or
/// for its own client, so waits form no cycle. Call the methods on the connection's core.</summary>
internal sealed class NbdLine(NbdOrder order, long id, NbdPresence presence)
{
    private long _waiting; // number of the command that has got no turn yet; 0 = none
    private bool _isWrite; // of that command
    private long _checked; // number of the last write that checked the client
    private bool _hasBegun;

    public long Id => id;
    public NbdPresence Presence => presence;

    /// <summary>The writes in flight, and one that waits, tagged with their numbers. The order's lock guards
    /// them.</summary>
    public NbdRanges Writes { get; } = new(NbdLimits.MaxRequests);
    public int WriteCount { get; set; }

    /// <summary>Decides about the next command. After a verdict to wait, call it again for the same command, or call
    /// <see cref="Withdraw"/>.</summary>
    /// <param name="saysGoodbye">True if NBD_CMD_DISC follows in the bytes that were read.</param>
    /// <param name="started">Number of a write that may start, for <see cref="OnEnded"/>; otherwise 0.</param>
    public NbdTurn Admit(NbdRange range, bool isWrite, bool saysGoodbye, out long started)
    {
        started = 0;
        if (_waiting == 0 && !isWrite && order.Lines.Length == 1) { return NbdTurn.Start; }
        if (!_hasBegun) { DoubtOthers(); }
        if (_waiting == 0) { (_waiting, _isWrite) = (order.Enter(this, range, isWrite), isWrite); }
        if (IsBehindWrite(range)) { return NbdTurn.WaitForWrite; }
        NbdTurn turn = isWrite ? CheckClient(range, saysGoodbye) : NbdTurn.Start;
        if (turn == NbdTurn.Refuse) { Withdraw(); }
        if (turn == NbdTurn.Start) { (started, _waiting) = (isWrite ? _waiting : 0, 0); }
        return turn;
    }

    /// <summary>Forgets the command that waits, if there is one.</summary>
    public void Withdraw()
    {
        if (_waiting != 0 && _isWrite) { order.EndWrite(this, _waiting); }
        _waiting = 0;
    }

    /// <summary>Called when a write that was admitted has ended.</summary>
    public void OnEnded(long number) => order.EndWrite(this, number);

    /// <summary>Called when no more commands are taken from the client.</summary>
    public void OnGone()
    {
        presence.OnGone();
        Withdraw();
    }

    /// <summary>Called when the connection has ended, and none of its writes is in flight.</summary>
    public void Leave() => order.Leave(this);

    /// <summary>A client that begins is the most likely successor, so the others are checked more strictly.</summary>
    private void DoubtOthers()
    {
        _hasBegun = true;
        foreach (NbdLine line in order.Lines)
        {
            if (line != this) { line.Presence.Doubt(order.Next); }
        }
    }

    private bool IsBehindWrite(NbdRange range)
    {
        while (!Sabotage.Is(SabotageKind.DeadWritesPassed)
            && order.FindEarlierWriter(this, range, _waiting) is NbdLine writer)
        {
            if (!writer.Presence.IsSeenAfter(_waiting, order.Next, isForOther: true)) { return true; }
        }
        return false;
    }

    private NbdTurn CheckClient(NbdRange range, bool saysGoodbye)
    {
        if (_waiting - long.Max(presence.Seen, _checked) > NbdLimits.UncheckedCommands)
        {
            _checked = _waiting;
            presence.Check(order.Next); // keeps the search short
        }

        // The client may turn out to have been there after the other command, although not after this one.
        if (!order.MayBeUsedByOthers(this, range, _waiting)
            || presence.IsSeenAfter(_waiting, order.Next, isForOther: false)
            || !order.MayBeUsedByOthers(this, range, _waiting) || Sabotage.Is(SabotageKind.UnreadWritesPassed))
        {
            return NbdTurn.Start;
        }
        if (!presence.HasLeft) { return NbdTurn.WaitForClient; }

        // The protocol wants the commands before a goodbye done. If they were read at once, they are not out of date.
        return saysGoodbye && !presence.IsLate ? NbdTurn.Start : NbdTurn.Refuse;
    }
}
