using System.Diagnostics.CodeAnalysis;

namespace Fastblock.Roles.Shared.Client.Images.Routing;

/// <summary>One image's part of its reactor's <see cref="RequestTable"/>. No other image can use it up.</summary>
internal sealed class ImageRequests(RequestTable table, int most)
{
    private int _taken;

    public bool HasFree => _taken < most;

    public bool TryTake([NotNullWhen(true)] out ObjectOp? op)
    {
        op = HasFree ? table.Take() : null;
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
