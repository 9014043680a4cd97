using Fastblock.Net.Proto;

namespace Fastblock.Roles.Client.Monitors;

/// <summary>The newest ticket of the leading monitor that a client knows (docs/design/monitors.md, "Late attempts").
/// </summary>
internal sealed class CommandTickets
{
    private AttemptTicket _newest = new();
    private ulong _mapEra;

    /// <summary>Returns the ticket for the next attempt. A new era in the map stands for its first ticket, which saves
    /// a round trip after an election.</summary>
    public AttemptTicket Next(ulong mapEra)
    {
        if (mapEra != _mapEra && mapEra != _newest.Era) { _newest = new AttemptTicket { Era = mapEra }; }
        _mapEra = mapEra;
        return _newest;
    }

    /// <summary>Takes the ticket of a reply.</summary>
    public void Note(AttemptTicket ticket)
    {
        // Replies come in any order.
        if (ticket.Era != _newest.Era || ticket.Answers > _newest.Answers) { _newest = ticket; }
    }
}
