using System.Collections.Generic;
using Fastblock.Native.Base;
using Fastblock.Native.Reactor;
using Fastblock.Net.Proto;
using Fastblock.Roles.Mon.Settings;
using Fastblock.Roles.Mon.State;
using Fastblock.Roles.Mon.Store;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Metrics;

namespace Fastblock.Roles.Mon.Reports;

/// <summary>Lists the busiest images and OSDs.</summary>
internal sealed class LoadReport(MonFacts facts)
{
    private ClusterMap Map => facts.Map;
    private WorkSteps Steps => facts.Steps;

    /// <param name="view">What the caller may see. Other images are in no row and in no sum.</param>
    public async ReactorTask<TopResult> ImagesAsync(TopRequest request, MapView view, long nowNanos)
    {
        TopResult result = new() { Total = new IoLoad() };
        Ranking<ImageLoad> best = new(request, MonLimits.ImagesRanked);
        ImageLoad? row = null;
        foreach (ImageLoads.Entry entry in facts.ImageLoads.All)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            if (!facts.ImageLoads.IsFresh(entry, nowNanos) || !Map.TryGetImage(entry.Image, out ImageInfo? image)
                || image.State is not ImageState.Ready || !view.Sees(image.Pool, image.Id)
                || (entry.Generation != 0 && !image.HasWriter(entry.Generation)))
            {
                continue;
            }
            if (row is null || row.Id != image.Id.Value)
            {
                if (row is not null) { best.Offer(row, row.Load); }
                string first = entry.Generation == 0 ? entry.Description
                    : image.Owned ? image.OwnerDescription : image.FindWriter(entry.Generation)!.Description;
                row = new ImageLoad { Id = image.Id.Value, Load = new IoLoad(), Host = first };
                result.Count++;
            }
            row.Clients++;
            Loads.Add(row.Load, entry.Load);
            Loads.Add(result.Total, entry.Load);
        }
        if (row is not null) { best.Offer(row, row.Load); }
        foreach (ImageLoad shown in best.Rows)
        {
            (shown.Name, shown.Host) = (Map.FullName(new ImageId(shown.Id)), ClientDescription.HostIn(shown.Host));
        }
        result.Images.AddRange(best.Rows);
        return result;
    }

    public async ReactorTask<TopResult> OsdsAsync(TopRequest request)
    {
        TopResult result = new() { Total = new IoLoad(), Count = (uint)Map.OsdCount };
        Ranking<OsdLoad> best = new(request, ClusterLimits.MaxOsds);
        foreach (OsdInfo osd in Map.Osds)
        {
            if (Steps.IsDue()) { await Steps.RestAsync(); }
            OsdLoad row = RowOf(osd);
            Loads.Add(result.Total, row.Load);
            best.Offer(row, row.Load);
        }
        result.Osds.AddRange(best.Rows);
        return result;
    }

    public OsdLoad RowOf(OsdInfo osd)
    {
        _ = facts.TryGetReport(osd.Id, out OsdReport? report);
        return new OsdLoad
        {
            Id = osd.Id.Value,
            Host = osd.Host,
            Load = osd.Up ? report?.Load : null,
            Up = osd.Up,
            In = osd.In,
            Full = osd.Full,
            NearFull = osd.NearFull,
            SizeBytes = report?.SizeBytes ?? 0,
            UsedBytes = report?.UsedBytes ?? 0,
        };
    }

    /// <summary>Keeps the rows with the highest ranks. Equal ones stay in the order of their offers.</summary>
    private sealed class Ranking<T>(TopRequest request, int rowsMax) where T : class
    {
        private readonly int _limit = request.Limit is 0 || request.Limit > rowsMax ? rowsMax : (int)request.Limit;
        private readonly List<double> _ranks = [];

        public List<T> Rows { get; } = [];

        public void Offer(T row, IoLoad? load)
        {
            double rank = Loads.Rank(load, request.Order);
            int from = 0, to = _ranks.Count;
            while (from < to)
            {
                int middle = (from + to) / 2;
                if (_ranks[middle] >= rank) { from = middle + 1; } else { to = middle; }
            }
            if (from == _limit) { return; }
            _ranks.Insert(from, rank);
            Rows.Insert(from, row);
            if (Rows.Count <= _limit) { return; }
            _ranks.RemoveAt(_limit);
            Rows.RemoveAt(_limit);
        }
    }
}
