using System;
using System.Collections.Generic;
using System.Linq;
using Fastblock.Roles.Client.Backups.Format;

namespace Fastblock.Roles.Client.Backups;

/// <summary>Hands out ascending frames from a block on, until the time is up. It never ends before half a pack, so the
/// work advances even if its preparation has taken all the time.</summary>
internal sealed class FrameSlice(RepoOptions options, int fromBlock, Func<bool> isTimeUp)
{
    /// <summary>The first block that was left for later; null = none.</summary>
    public int? NextBlock { get; private set; }

    public IEnumerable<T> Of<T>(IEnumerable<T> frames, Func<T, BlockRun[]> runsOf)
    {
        long bytes = 0;
        foreach (T frame in frames)
        {
            BlockRun[] runs = runsOf(frame);
            if (runs[^1].End <= fromBlock) { continue; }
            if (bytes >= options.PackBytes / 2 && isTimeUp())
            {
                NextBlock = runs[0].Start;
                yield break;
            }
            bytes += runs.Sum(run => run.Bytes);
            yield return frame;
        }
    }
}
