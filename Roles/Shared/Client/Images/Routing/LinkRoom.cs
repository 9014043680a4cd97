using System.Collections.Generic;
using Fastblock.Native.Base;

namespace Fastblock.Roles.Shared.Client.Images.Routing;

/// <summary>The bytes that an OSD holds for the reads of one link, or for its writes. When it has no room for more,
/// all later requests of the connection wait, whatever their image. Each PG therefore gets only a
/// <see cref="PgShare"/>.</summary>
internal sealed class LinkRoom(OsdLinks links)
{
    private readonly List<PgShare> _shares = [];
    private readonly Dictionary<PgId, PgShare> _index = []; // looked up, never iterated

    public OsdLinks Links => links;

    /// <summary>Bytes that no PG has taken; negative if they have more than the limit.</summary>
    public long FreeBytes { get; set; } = links.Options.LinkBytes;

    /// <summary>True if requests that no image awaits hold more than one PG could take.</summary>
    public bool IsClogged
    {
        get
        {
            long bytes = 0;
            foreach (PgShare share in _shares) { bytes += share.GivenUpBytes; }
            return links.AreShared && bytes > links.Options.LinkBytes / 2;
        }
    }

    /// <summary>Returns the share of a PG; made at the first call.</summary>
    public PgShare ShareOf(PgId pg)
    {
        if (!_index.TryGetValue(pg, out PgShare? share))
        {
            share = new PgShare(this);
            _index.Add(pg, share);
            _shares.Add(share);
        }
        return share;
    }

    /// <summary>Notes that a PG has answered a request that was given up.</summary>
    public void OnLateReply(PgId pg)
    {
        if (_index.TryGetValue(pg, out PgShare? share)) { share.ForgetGivenUp(); }
    }

    /// <summary>Notes that the connection has ended, and what the OSD held for it.</summary>
    public void OnClosed()
    {
        foreach (PgShare share in _shares) { share.ForgetGivenUp(); }
    }
}
