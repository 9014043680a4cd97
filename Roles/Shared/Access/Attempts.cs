using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Access;

/// <summary>Tells clients and monitors which requests must not take effect after they were answered
/// (docs/design/monitors.md, "Late attempts").</summary>
internal static class Attempts
{
    /// <summary>An empty change of the flags needs no ticket: it only asks for the revision.</summary>
    public static bool NeedTickets(ControlRequest request) =>
        RequestRules.Of(request.CommandCase).NeedsTicket && request.ClusterFlags is not { Set: 0, Clear: 0 };
}
