using System.Collections.Generic;
using System.Linq;
using Fastblock.Tests.Sim.Snapshots;

namespace Fastblock.Tests.Sim.Attachments;

/// <summary>Tells a volume's history which writers have ended, from the answers that hosts and operators have got. The
/// history then fails for any later write of theirs.</summary>
internal sealed class AttachmentChecker(Volume volume)
{
    private readonly SortedDictionary<ulong, ulong> _attachmentOf = [];
    private readonly SortedSet<ulong> _detached = [];
    private readonly List<ulong> _unanswered = [];
    private ulong _supersededBelow;

    public int Moves { get; private set; }
    public int Detaches => _detached.Count;

    /// <returns>0 for a writer without an attachment.</returns>
    public ulong AttachmentOf(ulong generation) => _attachmentOf.GetValueOrDefault(generation);

    /// <summary>True if a request for the image may arrive late, and take it from the host's present server.</summary>
    public bool MayTakeFromItself(ulong attachment) => _unanswered.Contains(attachment);

    public void OnAsking(ulong attachment) => _unanswered.Add(attachment);

    public void OnGranted(ulong attachment, ulong generation, bool isSole)
    {
        _ = _unanswered.Remove(attachment);
        _attachmentOf[generation] = attachment;
        if (isSole && attachment > _supersededBelow) { (_supersededBelow, Moves) = (attachment, Moves + 1); }
        Tell();
    }

    public void OnDetached(ulong attachment)
    {
        _ = _detached.Add(attachment);
        Tell();
    }

    private void Tell() => volume.Writers = volume.Writers with
    {
        Detached = [.. from one in _attachmentOf
                       where one.Value < _supersededBelow || _detached.Contains(one.Value)
                       select one.Key],
    };
}
