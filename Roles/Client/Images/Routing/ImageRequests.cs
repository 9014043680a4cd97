using System.Diagnostics.CodeAnalysis;

namespace Fastblock.Roles.Client.Images.Routing;

/// <summary>One image's part of its reactor's <see cref="RequestTable"/>.</summary>
internal sealed class ImageRequests(RequestTable table, int most)
{
    /// <summary>So many requests of a reactor cannot overload an OSD, even if they are repeated.</summary>
    private const int Few = 8;

    private int _taken;

    /// <summary>True if the image may take a request. It may always have one, whose end lets its waiting I/O
    /// go on.</summary>
    public bool HasFree => _taken < most && (_taken == 0 || !table.IsCrowded);

    /// <summary>True if only the requests of other images keep this one from taking more.</summary>
    public bool IsCrowdedOut => _taken < most && !HasFree;

    /// <summary>True if a few requests hold up all further I/O of the image.</summary>
    public bool IsHeldByFew => _taken >= most && table.InUse <= Few;

    /// <summary>Number of requests that wait for room or for a Fill.</summary>
    public int Parked { get; set; }

    public bool HasSpare => Parked > 0 && _taken < 2 * most;

    /// <param name="passesParked">True for a request that must not wait for parked ones. It has as many places again
    /// then.</param>
    public bool TryTake([NotNullWhen(true)] out ObjectOp? op, bool passesParked = false)
    {
        op = HasFree || (passesParked && HasSpare) ? table.Take() : null;
        if (op is not null) { _taken++; }
        return op is not null;
    }

    /// <inheritdoc cref="RequestTable.Free"/>
    public void Free(ObjectOp op)
    {
        _taken--;
        table.Free(op);
    }
}
