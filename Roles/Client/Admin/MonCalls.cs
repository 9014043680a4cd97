using System;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Net.Rpc;
using Fastblock.Roles.Client.Monitors;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Client.Admin;

/// <summary>Sends the requests of commands and drivers to the monitors. Each reply has a status, and its result if that
/// is OK. Only for the reactor's thread.</summary>
/// <param name="TimeoutNanos">Time limit of each request, and of each page of a list.</param>
internal sealed record MonCalls(MonClient Mon, long TimeoutNanos)
{
    /// <summary>Returns the same calls with another time limit.</summary>
    public MonCalls Within(long nanos) => this with { TimeoutNanos = nanos };

    /// <summary>Sends a request, and returns the reply, which may be a refusal. Never throws.</summary>
    public async ReactorTask<ControlReply> TryAsync(ControlRequest request)
    {
        Invariant.Require(request.CommandCase is not ControlRequest.CommandOneofCase.None);
        return UnknownRequest.Explain(await Mon.RequestAsync(request, TimeoutNanos));
    }

    /// <summary>Sends a request. A refusal becomes an exception that begins with <paramref name="doing"/>.</summary>
    public async ReactorTask<ControlReply> AskAsync(ControlRequest request, string doing) =>
        Accepted(await TryAsync(request), doing);

    /// <summary>Reads a list page by page, and returns the last reply. A refusal ends the list.</summary>
    /// <param name="take">Gets each reply but a refusal. Returns the request for the next page; null = the end.</param>
    public async ReactorTask<ControlReply> PagesAsync(ControlRequest first, Func<ControlReply, ControlRequest?> take)
    {
        ControlReply reply = await TryAsync(first);
        while (reply.Status is ControlStatus.StatusOk && take(reply) is { } next) { reply = await TryAsync(next); }
        return reply;
    }

    /// <summary>Returns a reply that is OK, and throws any other as <see cref="AskAsync"/> does.</summary>
    public static ControlReply Accepted(ControlReply reply, string doing) =>
        reply.Status is ControlStatus.StatusOk ? reply : throw OperatorException.FromReply(reply, doing);
}
