using System;
using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Transport;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Bench.Scale;

/// <summary>What the played OSDs and clients share: one reactor, and the way to the monitors.</summary>
internal sealed record Stage(Reactor Reactor, ITransport Transport, IReadOnlyList<NetAddress> Mons)
{
    /// <summary>Time limit of every step.</summary>
    public const long PatienceNanos = 600 * Units.NanosPerSecond;

    public static async ReactorTask<ControlReply> AskAsync(MonClient mons, ControlRequest request) =>
        MonCalls.Accepted(await mons.RequestAsync(request, PatienceNanos), $"{request.CommandCase}");

    /// <summary>Runs pieces of work side by side.</summary>
    public static async ReactorTask AllAsync(int count, Func<int, ReactorTask> work)
    {
        List<ReactorTask> begun = [];
        for (int i = 0; i < count; i++) { begun.Add(work(i)); }
        foreach (ReactorTask one in begun) { await one; }
    }

    public MonClient Connect(Guid instance, bool watches = false, uint? osd = null)
    {
        MonClient mons = new(Reactor, Transport, new MonClientOptions
        {
            Mons = Mons,
            Instance = instance,
            Watch = watches,
            Role = osd is null ? PeerRole.Client : PeerRole.Osd,
            NodeId = osd ?? 0,
        }, Reactor.Prng.Fork());
        mons.Narrow();
        mons.Start();
        return mons;
    }

    public async ReactorTask UntilAsync(Func<bool> condition, string what)
    {
        for (long end = Reactor.NowNanos + PatienceNanos; !condition(); await Reactor.Delay(20 * Units.NanosPerMilli))
        {
            if (Reactor.NowNanos > end) { throw new OperatorException(ExitCode.Timeout, $"waited in vain for {what}"); }
        }
    }
}
