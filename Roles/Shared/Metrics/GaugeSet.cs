using System;
using System.IO;
using Prometheus;

namespace Fastblock.Roles.Shared.Metrics;

/// <summary>Gauges whose subjects come and go, such as pools. Each scrape fills a new set.</summary>
internal sealed class GaugeSet
{
    private readonly CollectorRegistry _registry = new();
    private readonly MetricFactory _factory;

    public GaugeSet() => _factory = Prometheus.Metrics.WithCustomRegistry(_registry);

    /// <summary>Adds one series. All series of a name have the same names of labels.</summary>
    public void Add(string name, string help, double value, params (string Name, string Value)[] labels) =>
        _factory.CreateGauge(name, help, Array.ConvertAll(labels, label => label.Name))
            .WithLabels(Array.ConvertAll(labels, label => label.Value)).Set(value);

    public void WriteTo(MemoryStream text) =>
        _registry.CollectAndExportAsTextAsync(text).Wait(); // complete at once: the stream is in memory
}
