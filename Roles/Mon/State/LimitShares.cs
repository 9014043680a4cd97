using System;
using System.Linq;
using Fastblock.Net.Proto;
using Fastblock.Roles.Shared.Cluster;

namespace Fastblock.Roles.Mon.State;

/// <summary>Divides the limits of an image among its writers. Each gets somewhat more than it has used, and those that
/// want more share the rest equally.</summary>
internal static class LimitShares
{
    private const float Headroom = 1.25f;

    /// <summary>The part that all writers together keep while they are idle.</summary>
    private const float IdlePart = 0.04f;

    /// <summary>Decides the part of a writer that renews. It gets more than an equal part only as far as the others
    /// have given theirs up.</summary>
    public static float Grant(IoLimits limits, int writer, ImageLoads.Entry?[] all)
    {
        float equal = 1f / all.Length, held = all.Where((_, i) => i != writer).Sum(one => one?.Share ?? equal);
        float due = Divide(limits, Array.ConvertAll(all, one => one?.Load))[writer];
        return all[writer] is { } own ? own.Share = Math.Min(due, Math.Max(equal, 1 - held)) : equal;
    }

    /// <param name="loads">The last figures of each writer; null = it has sent none yet.</param>
    /// <returns>Their parts, which add up to 1.</returns>
    public static float[] Divide(IoLimits limits, IoLoad?[] loads)
    {
        float[] parts = Array.ConvertAll(loads, load => load is null || load.Throttled > 0 || load.Stalled ? 1
            : (UseOf(limits, load) * Headroom) + (IdlePart / loads.Length));
        (float left, int waiting) = (1, parts.Length);
        foreach (int i in Enumerable.Range(0, parts.Length).OrderBy(i => parts[i]))
        {
            parts[i] = Math.Min(parts[i], left / waiting--);
            left -= parts[i];
        }
        return Array.ConvertAll(parts, part => part + (left / parts.Length));
    }

    /// <summary>Returns the largest part that a writer has used of any limit.</summary>
    private static float UseOf(IoLimits limits, IoLoad load)
    {
        float reads = Math.Max(load.Reads, load.ReadBytes / IoLimits.BytesPerOp);
        float writes = Math.Max(load.Writes, load.WriteBytes / IoLimits.BytesPerOp);
        float[] rates =
            [reads + writes, reads, writes, load.ReadBytes + load.WriteBytes, load.ReadBytes, load.WriteBytes];
        return rates.Select((rate, i) => limits[LimitKind.Iops + i] is > 0 and long most ? rate / most : 0).Max();
    }
}
