using System;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Fastblock.Roles.Csi.Manifests;
using Fastblock.Roles.Shared.Kubernetes;
using Fastblock.Tests.E2e.Kit;
using Xunit;

namespace Fastblock.Tests.Integration.Csi;

/// <summary>Renders the chart with the real Helm, without a cluster.</summary>
public sealed class HelmChartTests : IDisposable
{
    private const string Required = "--set=image=fb:1,storage.a={/dev/sdb},replicas=1";

    private static readonly Installation Plain =
        new("kube", "fb:1") { Storage = StorageNode.Parse(["a=/dev/sdb"]), Replicas = 1 };

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fb");

    public HelmChartTests() => HelmChart.Write(Chart);

    private string Chart => Path.Combine(_folder.FullName, "chart");

    public void Dispose() => _folder.Delete(recursive: true);

    [Needs("helm")]
    public void The_chart_gives_the_objects_of_the_manifests()
    {
        _ = Helm("lint", "--strict", Chart, Required).Ok();
        Assert.Equal(Objects(ManifestText.Objects(Plain)), Render());
        // An upgrade that reuses the values of an older chart has neither of these.
        Assert.Equal(Objects(ManifestText.Objects(Plain)), Render("pods=null", "imagePullSecrets=null"));
        Assert.Equal(Objects(ManifestText.Objects(Plain with { HasSnapshots = true })), Render("snapshots=true"));
        Assert.Equal(Objects(ManifestText.Objects(Plain with { HasGroupSnapshots = true, PullSecrets = ["x", "y"] })),
            Render("groupSnapshots=true", "imagePullSecrets[0].name=x", "imagePullSecrets[1].name=y"));
    }

    [Needs("helm")]
    public void Each_value_reaches_its_own_pod_and_no_other()
    {
        string[] kinds = ["storage", "controller", "node", "map"];
        foreach (string kind in kinds)
        {
            string pod = Changed($"pods.{kind}.resources.limits.memory=3Gi", $"pods.{kind}.labels.team=no",
                $"pods.{kind}.annotations.note=a: b");
            Assert.Matches($"labels: {{app: fastblock-{kind}.*, \"team\": \"no\"}}", pod);
            Assert.Contains("""annotations: {"note":"a: b"}""", pod, StringComparison.Ordinal);
            _ = Assert.Single(Regex.Matches(pod, """resources: {"limits":{"memory":"3Gi"}}\n"""));
        }
        Assert.Matches("""(?s)kind: StatefulSet.*pid-pressure, operator: Exists}\n +- {"key":"own"}\n""",
            Changed("pods.storage.tolerations[0].key=own"));
        Assert.Matches("""(?s)kind: Deployment.*os: linux, "zone": "b"}.*tolerations: \[{"key":"own"}]""",
            Changed("pods.controller.tolerations[0].key=own", "pods.controller.nodeSelector.zone=b"));
        string all = string.Concat(Render("pods.sidecars.resources.limits.cpu=2"));
        Assert.Equal(Regex.Count(all, "--csi-address"), Regex.Count(all, """{"limits":{"cpu":2}}"""));
    }

    [Needs("helm")]
    public void Values_that_would_do_harm_or_nothing_are_refused()
    {
        (string Value, string Reason)[] cases =
        [
            ("pods.storage.tolerations[0].operator=Exists", "cordon"),
            ("pods.storage.tolerations[0].key=node.kubernetes.io/unschedulable", "cordon"),
            ("pods.storage.labels.app=mine", "app"),
            ("pods.storage.nodeSelector.zone=b", "nodeSelector"),
            ("pods.map.tolerations[0].key=own", "tolerations"),
            ("pods.node.resources.memory=1Gi", "memory"),
            ("pods.osd.resources.limits.cpu=1", "osd"),
            ("imagePullSecrets={mine}", "imagePullSecrets"),
        ];
        foreach ((string value, string reason) in cases)
        {
            CommandResult result = Helm("template", Chart, Required, $"--set={value}");
            Assert.NotEqual(0, result.Code);
            Assert.Contains(reason, result.Error, StringComparison.Ordinal);
        }
    }

    /// <summary>Returns the one object that these values change.</summary>
    private string Changed(params string[] values) => Assert.Single(Render(values).Except(Render()));

    private string[] Render(params string[] values) =>
        Objects(Helm(["template", Chart, Required, .. values.Select(value => $"--set={value}")]).Ok().Output);

    private CommandResult Helm(params string[] words) =>
        Shell.Run("env", [$"HOME={_folder.FullName}", "helm", "--namespace=fastblock", .. words]);

    /// <summary>Helm sorts the objects, and puts a comment above each.</summary>
    private static string[] Objects(string yaml)
    {
        string[] parts = Regex.Split(Regex.Replace(yaml, "(?m)^#.*\n", ""), "(?m)^---$");
        return [.. parts.Select(part => part.Trim()).Where(part => part.Length > 0).Order(StringComparer.Ordinal)];
    }
}
