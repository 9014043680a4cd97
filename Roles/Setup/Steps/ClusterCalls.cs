using System;
using System.Collections.Generic;
using System.CommandLine;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Client.Admin;
using Fastblock.Roles.Client.Sessions;
using Fastblock.Roles.Shared.Access.KeyFiles;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Settings;

namespace Fastblock.Roles.Setup.Steps;

/// <summary>The cluster, for commands that also start programs and write files. Each call blocks, and has a connection
/// of its own.</summary>
/// <param name="Config">Returns the monitors and the key as they are now.</param>
/// <param name="Doing">The command, for messages.</param>
/// <param name="Timeout">Time limit of a request.</param>
/// <param name="Patience">Time limit of a wait; null = none.</param>
internal sealed record ClusterCalls(Func<FastblockConfig> Config, string Doing, TimeSpan Timeout, TimeSpan? Patience)
{
    private const long LookNanos = 5 * Units.NanosPerSecond;
    private const long RefusedNanos = 3 * Units.NanosPerSecond;
    private const long PauseMinNanos = 50 * Units.NanosPerMilli;
    private const long PauseMaxNanos = 500 * Units.NanosPerMilli;
    private const long TellFirstNanos = 2 * Units.NanosPerSecond;
    private const long TellAgainNanos = 5 * Units.NanosPerSecond;

    /// <summary>Returns the cluster of a command.</summary>
    /// <param name="patience">Time limit of each wait, unless --timeout is given; null = none.</param>
    public static ClusterCalls Of(ParseResult parsed, string doing, Func<FastblockConfig> config,
        TimeSpan? patience = null)
    {
        TimeSpan timeout = CommonOptions.TimeoutOf(parsed);
        bool isGiven = parsed.GetResult(CommonOptions.Timeout) is { Implicit: false };
        return new ClusterCalls(config, doing, timeout, isGiven ? timeout : patience);
    }

    /// <summary>Returns the cluster, reached with another key and at other monitors.</summary>
    /// <param name="place">Origin of the key, for messages.</param>
    public ClusterCalls With(KeyFile key, string place, IReadOnlyList<string> mons) => this with
    {
        Config = () => new FastblockConfig
        {
            Cluster = new ClusterConfig
            {
                Mons = mons,
                KeyPlaces = new KeyPlaces { Mons = mons }.With(new FoundKey(key, place, IsNamed: true)),
            },
        },
    };

    /// <summary>Sends a request with a key that the cluster may not know. If the monitors that answer refuse the key,
    /// those that are down are not waited for.</summary>
    /// <param name="isDoubtful">True if the status is Permission, but not every monitor has said so.</param>
    public ControlReply TryKey(ControlRequest request, out bool isDoubtful)
    {
        ControlReply? reply = null;
        _ = ClusterSession.Run(Config(), json: false, Timeout, async session =>
        {
            long enough = session.Reactor.NowNanos + RefusedNanos;
            while (session.Mon is { IsConnected: false, IsRefused: false } && session.LeftNanos > 2 * PauseMinNanos)
            {
                if (session.Mon.Refusal.Length > 0 && session.Reactor.NowNanos > enough) { return ExitCode.Ok; }
                await session.Reactor.Delay(Units.NanosPerMilli);
            }
            reply = await session.Calls.TryAsync(request);
            return ExitCode.Ok;
        });
        isDoubtful = reply is null;
        return reply ?? new ControlReply { Status = ControlStatus.StatusPermission };
    }

    /// <summary>Sends a request. A refusal is an error.</summary>
    public ControlReply Ask(ControlRequest request)
    {
        ControlReply reply = new();
        _ = ClusterSession.Run(Config(), json: false, Timeout, async session =>
        {
            reply = await session.Calls.AskAsync(request, Doing);
            return ExitCode.Ok;
        });
        return reply;
    }

    /// <summary>Returns the monitors, OSDs, pools and PGs as they are now.</summary>
    public ClusterMap Map() => Read(session => session.ServersAsync());

    /// <summary>Returns what a session of its own finds.</summary>
    public T Read<T>(Func<ClusterSession, ReactorTask<T>> read) where T : class
    {
        T? found = null;
        _ = ClusterSession.Run(Config(), json: false, Timeout, async session =>
        {
            found = await read(session);
            return ExitCode.Ok;
        });
        return found!;
    }

    /// <summary>Waits for a condition, and says why while it takes long. Monitors that do not answer are waited for,
    /// too.</summary>
    /// <param name="what">Follows the words "waiting for".</param>
    /// <param name="whyNot">Returns null when the condition holds.</param>
    public void Until(string what, Func<ClusterSession, ReactorTask<string?>> whyNot) =>
        _ = ClusterSession.Run(Config(), json: false, Timeout, async session =>
        {
            long begin = session.Reactor.NowNanos, tellAt = begin + TellFirstNanos;
            string told = "";
            while (await LookAsync(session, whyNot) is { } why)
            {
                long now = session.Reactor.Clock.NowNanos;
                if (Patience is { } limit && now - begin > limit.TotalNanoseconds)
                {
                    throw new OperatorException(ExitCode.Timeout, $"{Doing}: gave up after {limit.TotalSeconds:0} s of "
                        + $"waiting for {what}: {why}. The same command goes on from here");
                }
                if (now >= tellAt && why != told)
                {
                    Tell($"waiting for {what}: {why}");
                    (told, tellAt) = (why, now + TellAgainNanos);
                }
                await session.Reactor.Delay(Math.Clamp((now - begin) / 16, PauseMinNanos, PauseMaxNanos));
            }
            return ExitCode.Ok;
        });

    /// <summary>Prints a line of progress.</summary>
    public static void Tell(string line) => Console.Error.WriteLine(line);

    /// <summary>Sends a request within a wait. Its answer may be a refusal, but it is the answer of a monitor.
    /// </summary>
    public static async ReactorTask<ControlReply> TryAsync(ClusterSession session, ControlRequest request)
    {
        ControlReply reply = await session.Calls.Within(LookNanos).TryAsync(request);
        return reply.Status is not (ControlStatus.StatusTimeout or ControlStatus.StatusNoConnection) ? reply
            : throw new OperatorException(ExitCode.NoConnection, reply.Text);
    }

    /// <summary>Sends a request within a wait. A refusal ends the wait.</summary>
    public async ReactorTask<ControlReply> AskAsync(ClusterSession session, ControlRequest request) =>
        MonCalls.Accepted(await TryAsync(session, request), Doing);

    /// <summary>Returns the session's map as it is now, within a wait.</summary>
    public async ReactorTask<ClusterMap> MapAsync(ClusterSession session)
    {
        ControlReply reply = await AskAsync(session, new() { ClusterFlags = new() { OnlyServers = true } });
        return await session.Mon.WaitForEpochAsync(new Epoch(reply.Revision), LookNanos) ? session.Mon.Map
            : throw new OperatorException(ExitCode.NoConnection, "the monitors have not sent the cluster map");
    }

    private static async ReactorTask<string?> LookAsync(ClusterSession session,
        Func<ClusterSession, ReactorTask<string?>> whyNot)
    {
        try
        {
            return await whyNot(session);
        }
        catch (OperatorException silence) when (silence.Code is ExitCode.NoConnection)
        {
            return silence.Message;
        }
    }
}
