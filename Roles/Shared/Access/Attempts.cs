using Fastblock.Net.Proto;

namespace Fastblock.Roles.Shared.Access;

/// <summary>Tells clients and monitors which requests must not take effect after they were answered
/// (docs/design/monitors.md, "Late attempts").</summary>
internal static class Attempts
{
    /// <summary>True for a command that may change something. Requests of servers and workers need no tickets: they
    /// name the boot or the turn to which they belong.</summary>
    public static bool NeedTickets(ControlRequest request)
    {
        RequestRule rule = RequestRules.Of(request.CommandCase);
        return request switch
        {
            // These reads need as high a right as a change. An empty change of the flags asks for the revision.
            { ClusterFlags: { Set: 0, Clear: 0 } } => false,
            { ConfigList: not null } or { HostSecrets: not null } or { MonBackup: not null } => false,
            { ImageOffer: not null } => true,
            _ => rule.By is AnsweredBy.Leader && rule.Right is CommandRight.Admin or CommandRight.Manage
                or CommandRight.Write or CommandRight.Backup or CommandRight.AddOsds,
        };
    }
}
