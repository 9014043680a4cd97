using System.Linq;
using Fastblock.Native.Base;
using Fastblock.Raft;
using Fastblock.Raft.Host.Records;
using Fastblock.Storage.Label;

namespace Fastblock.Roles.Mon;

/// <summary>Elections that wait for an absent monitor, because a running one is in doubt (docs/design/log.md,
/// "Doubts"). No command works meanwhile, so the log tells of it, and 'mon alone' ends it.</summary>
internal sealed partial class MonServer
{
    private const long TellWaitNanos = 30 * Units.NanosPerSecond;

    private long _tellWaitAt;

    private bool IsAbsent(NodeId mon) => mon.Value != Id.Value && _host!.FindLink(mon) is not { IsUp: true };

    /// <summary>An order to go on alone gives the absent monitors up. If the others then elect this one, it ends there.
    /// </summary>
    private bool IsGivenUp(GroupMember member) => _orders!.Order.Alone is AloneState.Wanted && IsAbsent(member.Id);

    private void TellOfAwaited(long now)
    {
        if (!Group!.IsHeldUpByDoubts || now < _tellWaitAt) { return; }
        string absent = string.Join(", ", Group.Members.All.ToArray().Where(IsAbsent).Select(id => $"mon.{id}"));
        if (absent.Length == 0) { return; }
        _tellWaitAt = now + TellWaitNanos;
        _log.Warn($"the monitors wait for {absent}, which may have the only intact copy of the last change before a "
            + "crash: start it, or give it up with 'fastblock mon alone --force' on this machine");
    }
}
