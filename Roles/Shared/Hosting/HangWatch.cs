using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Shared.Hosting;

/// <summary>Tells other threads whether a reactor hangs. Each call probes all reactors, which cost nothing between
/// calls.</summary>
internal sealed class HangWatch(IEnumerable<Reactor> reactors)
{
    /// <summary>Age of an unanswered probe from which its reactor counts as hanging.</summary>
    private static readonly TimeSpan HangTime = TimeSpan.FromSeconds(5);

    private readonly List<ReactorProbe> _probes = [.. reactors.Select(reactor => new ReactorProbe(reactor))];

    /// <summary>Returns the line of /health during a hang, else null. It judges the probes of earlier calls.</summary>
    public (bool IsHealthy, string Text)? FindHang() =>
        _probes.FindIndex(probe => probe.Ask() >= HangTime) is >= 0 and int hung
            ? (false, $"reactor {hung} does not answer") : null;

    /// <summary>Waits until all reactors have run.</summary>
    /// <returns>False if that takes longer than the limit.</returns>
    public bool AwaitAnswers(TimeSpan limit)
    {
        _probes.ForEach(probe => _ = probe.Ask());
        return SpinWait.SpinUntil(() => !_probes.Exists(probe => probe.IsUnanswered), limit);
    }
}
