using System;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Client.Images.Routing;

/// <summary>The pace of one image's requests to a PG that stalls: one request after each pause. Repeating all of them
/// would crowd out the other PGs of the link.</summary>
/// <param name="refused">The request that the OSD has refused first.</param>
internal sealed class StallPace(ObjectOp refused, long sinceNanos, ImageClientOptions options)
{
    /// <summary>Keeps the repeated data of a long stall at about 1 MB a second.</summary>
    private const long NanosPerByte = 1000;

    private readonly bool _isOfChanges = IsChange(refused);

    /// <summary>True if the request is of the kind that stalls. A PG that commits nothing may still serve
    /// reads.</summary>
    public bool Covers(ObjectOp op) => IsChange(op) == _isOfChanges;

    /// <summary>Returns the pause after a request: half the time of the stall so far, within limits.</summary>
    public long PauseAfter(ObjectOp op, long nowNanos)
    {
        int bytes = op.HasData && op.Failure == Errno.None ? op.DataBytes : 0;
        long most = Math.Max(options.BackOffMaxNanos, bytes * NanosPerByte);
        return Math.Min(Math.Max((nowNanos - sinceNanos) / 2, options.BackOffMinNanos), most);
    }

    private static bool IsChange(ObjectOp op) => op.NeedsSequence || op.IsSessionOp;
}
