using Fastblock.Native.Base;
using Fastblock.Roles.Client.Images.Ownership;
using Fastblock.Roles.Client.Images.Routing;

namespace Fastblock.Roles.Client.Images;

// Ending all I/O at once, without the PGs. The outcome of changes that are under way is then unknown.
internal sealed partial class ImageClient
{
    private bool HasOpenChanges
    {
        get
        {
            foreach (PgRequests pg in _router.Pgs)
            {
                if (pg.HasOpenChange) { return true; }
            }
            return false;
        }
    }

    /// <inheritdoc cref="IOwnershipListener.Fence"/>
    private void Fence(Errno status, string text)
    {
        if (_image.Fault != Errno.None) { return; }
        if (HasOpenChanges) { text += "; the outcome of its unanswered writes is unknown"; }
        (_image.Fault, _image.FaultText) = (status, text);
        _ownership.Sessions.DropUnsent();
        FailAll(status);
        _ownership.StopRenewals();
        FaultListener?.OnImageFault(status, text);
        _ownership.Sessions.End(status);
    }

    /// <summary>Ends all I/O. Stalled I/Os come first: they would take the requests that
    /// become free, and send more.</summary>
    internal void FailAll(Errno status)
    {
        if (_image.Fault == Errno.None) { LogOpenChanges(); } // otherwise the fault's text has said it
        _throttled.Release(status);
        _held.FailAll(status);
        while (_stalled.TryPopFront(out ImageIo? io) || _stalledZeroFills.TryPopFront(out io)
            || _passing.TryPopFront(out io))
        {
            EndStalled(io, status);
        }
        foreach (PgRequests pg in _router.Pgs) { pg.FailAll(status); }
        Parent?.FailAll(status);
    }

    /// <summary>Called before changes end whose PGs cannot be asked to cancel them.</summary>
    private void LogOpenChanges()
    {
        if (!HasOpenChanges) { return; }
        _options.Log?.Error($"{Name}: writes have failed without an answer; their outcome is unknown");
    }

    private void EndStalled(ImageIo io, Errno status)
    {
        io.Progress.IsStalled = false;
        io.Fail(status);
        IssueParts(io);
    }
}
