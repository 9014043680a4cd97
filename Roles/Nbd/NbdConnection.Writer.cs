using Fastblock.Native.Reactor;

namespace Fastblock.Roles.Nbd;

/// <summary>The connection's claim to the <see cref="WriterSeat"/> of its export.</summary>
internal sealed partial class NbdConnection
{
    private long _ticket;
    private WriterSeat? _awaitedSeat;
    private long? _waitBeganNanos; // of the first wait: a client that asks about many busy exports waits once
    private bool _hasMetWriter;
    private bool _isWriter;
    private bool _areWritesRefused;

    /// <summary>Returns an export as the handshake may offer it; null = it has to wait for the writer first.</summary>
    private NbdExport? Offer(NbdExport export)
    {
        if (export.IsReadOnly) { return export; }
        if (export.Seat.TryGetTicket() is long ticket)
        {
            _ticket = ticket;
            return export;
        }
        _waitBeganNanos ??= _server.Reactor.NowNanos;
        if (MayWaitFor(export.Seat))
        {
            _awaitedSeat = export.Seat;
            return null;
        }
        // A tool that lists all exports would otherwise use up the log's lines, and hide the next writer's reason.
        if (!_hasMetWriter)
        {
            _server.Log.Info($"a client gets {export.Name} read-only: another connection writes to it, and must end "
                + "first");
        }
        _hasMetWriter = true;
        return export.AsReadOnly();
    }

    private bool MayWaitFor(WriterSeat seat) => _server.Reactor.NowNanos - _waitBeganNanos
        < (seat.IsWriterLeaving ? NbdLimits.LeavingWriterNanos : NbdLimits.WriterNanos);

    /// <summary>Polls, since the writer may be on another core.</summary>
    private async ReactorTask WaitForSeatAsync(WriterSeat seat)
    {
        _awaitedSeat = null;
        do
        {
            await _server.Reactor.Delay(NbdLimits.WriterPollNanos);
        }
        while (_phase == NbdPhase.Handshake && seat.IsFull && MayWaitFor(seat));
    }

    /// <summary>Called for each valid write. The first call decides for all.</summary>
    private bool TryBeWriter()
    {
        if (_isWriter || _areWritesRefused) { return _isWriter; }
        _isWriter = _export.Seat.TryTake(_ticket);
        if (_isWriter) { return true; }
        _areWritesRefused = true;
        _server.Log.Warn($"writes to {_export.Name} are refused: another connection has written since this one began. "
            + "Run one tool at a time, with one connection, or see --writing-connections");
        return false;
    }
}
