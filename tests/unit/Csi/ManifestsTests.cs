using System;
using System.CommandLine;
using System.IO;
using System.Linq;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fastblock.Roles.Csi.Manifests;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Kubernetes;
using Fastblock.Tests.Unit.Config;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Csi;

/// <summary>Checks the text. tests/soak/kube.py applies it to a real Kubernetes.</summary>
public sealed class ManifestsTests
{
    private static readonly Installation Plain = new("kube", "example.org:5000/fastblock:1"),
        Full = Plain with { HasMapPods = true, HasGroupSnapshots = true, HasChangedBlocks = true },
        Stored = Plain with { Storage = StorageNode.Parse(["a,b,c=/dev/sdb"]) };

    [Fact]
    public void The_default_needs_no_CRD_and_its_removal_spares_the_namespace() =>
        Assert.Equal("ResourceQuota CSIDriver ServiceAccount Role RoleBinding ClusterRole ClusterRoleBinding "
            + "Deployment DaemonSet StorageClass", string.Join(' ', All(ManifestText.Of(Plain), "^kind: (.*)")));

    [Fact]
    public void Pods_run_commands_that_this_executable_has()
    {
        string[] lists = All(ManifestText.Of(Full) + ManifestText.Of(Stored), @"args: (\[.*\])");
        Assert.Equal(9, lists.Length);
        foreach (string list in lists)
        {
            using JsonDocument json = JsonDocument.Parse(list);
            string[] words = [.. json.RootElement.EnumerateArray().Select(word => word.GetString()!)];
            Assert.Empty(CommandTree.Root.Parse(words).Errors);
        }
    }

    [Fact]
    public void Each_pod_is_probed_by_a_command_that_this_executable_has() =>
        Assert.All(Objects(Full, "containers:"), pod =>
        {
            Assert.Equal("readiness liveness", string.Join(' ', All(pod, @"^ {8}(\w+)Probe:\n {10}exec:")));
            string line = Assert.Single(All(pod, @"^ {12}command: \[""fastblock"", ""(.*)""\]").Distinct());
            Assert.Empty(CommandTree.Root.Parse(line.Split("\", \"")).Errors);
        });

    [Theory]
    [InlineData("CSIDriver", "storageCapacity: true")]
    [InlineData("Deployment", "--enable-capacity")]
    [InlineData("Deployment", "\n        - name: NAMESPACE")]
    [InlineData("Deployment", "\n        - name: POD_NAME")]
    [InlineData("Role", "[csistoragecapacities]")]
    [InlineData("Role", "[pods]")]
    [InlineData("Role", "[replicasets]")]
    public void Capacity_is_tracked(string kind, string needed) =>
        Assert.Contains($"\nkind: {kind}\n", Assert.Single(Objects(Plain, needed)), StringComparison.Ordinal);

    [Fact]
    public void A_quota_names_the_priority_class_of_every_pod()
    {
        string quota = Assert.Single(Objects(Stored, "kind: ResourceQuota"));
        string[] used = All(ManifestText.Of(Stored), "priorityClassName: (.*)");
        Assert.Equal(used.Distinct().Order(StringComparer.Ordinal), All(quota, @"(system-\w+-critical)"));
    }

    [Fact]
    public void Only_storage_pods_use_the_DNS_of_the_cluster()
    {
        Assert.Equal(3, Objects(Stored, "dnsPolicy: ClusterFirstWithHostNet").Length);
        Assert.Equal(Objects(Stored, "kind: StatefulSet"), Objects(Stored, "dnsPolicy"));
    }

    [Fact]
    public void Every_pod_gets_the_pull_secrets()
    {
        Installation closed = Stored with { PullSecrets = ["a.b", "1"] };
        Assert.Equal(Objects(closed, "containers:"),
            Objects(closed, """imagePullSecrets: [{"name":"a.b"},{"name":"1"}]"""));
        Assert.Empty(Objects(Stored, "imagePullSecrets"));
    }

    [Fact]
    public void The_snapshotter_handles_groups_only_with_the_rights_for_them()
    {
        _ = Assert.Single(Objects(Plain with { HasSnapshots = true }, "CSIVolumeGroupSnapshot=false"));
        _ = Assert.Single(Objects(Full, "CSIVolumeGroupSnapshot=true"));
    }

    [Fact]
    public void Devices_outlast_the_units_that_run_pods()
    {
        string unit = RepositoryFiles.PathOf("Roles", "Setup", "files", "units", "fastblock-mapped.service");
        string[] later = string.Join(' ', All(File.ReadAllText(unit), "^Before=(.*)")).Split(' ');
        Assert.All(["kubelet", "containerd", "crio", "k3s", "k3s-agent", "rke2-server", "rke2-agent"],
            name => Assert.Contains($"{name}.service", later));
    }

    [Fact]
    public void Each_pod_has_the_volumes_that_it_mounts()
    {
        string[] pods = [.. Objects(Plain, "containers:"), .. Objects(Full, "containers:"),
            .. Objects(Stored, "containers:")];
        Assert.Equal(11, pods.Length);
        Assert.All(pods, pod => Assert.Equal(
            All(pod, @"name: (\w+), mountPath").Distinct().Order(StringComparer.Ordinal),
            All(pod.Split(" volumes:")[1], @"- name: (\w+)").Order(StringComparer.Ordinal)));
    }

    [Fact]
    public void Secrets_of_other_namespaces_stay_closed_and_privileged_pods_have_no_token()
    {
        Assert.Contains("\nkind: Role\n", Assert.Single(Objects(Full, "secrets")), StringComparison.Ordinal);
        Assert.Equal(2, Objects(Full, "privileged: true").Length);
        Assert.Equal(Objects(Full, "privileged: true"), Objects(Full, "automountServiceAccountToken: false"));
    }

    [Fact]
    public void Choices_replace_every_default_and_stay_texts()
    {
        string text = ManifestText.Of(
            Full with { Pool = "1e3", Namespace = "no", KubeletFolder = "/data/k 8", Registry = "mirror.test" });
        Assert.Equal("\"no\"", Assert.Single(All(text, "namespace: ([^}]*)").Distinct()));
        Assert.Equal("\"1e3\"", Assert.Single(All(text, "pool: (.*)")));
        Assert.DoesNotMatch(@"/var/lib/kubelet|registry\.k8s\.io|(-n|namespace) fastblock", text);
    }

    [Fact]
    public void More_nodes_and_disks_change_no_pod_and_the_budget_lets_one_go()
    {
        Installation grown = Stored with { Storage = StorageNode.Parse(["d,c,b,a=/dev/sdb", "a=file:1G"]) };
        Assert.Empty(Objects(Stored, "containers:").Except(Objects(grown, "containers:")));
        Assert.Equal(["3"], All(ManifestText.Of(grown), "minAvailable: (.*)"));
        Assert.Equal(["a=/dev/sdb,file:1G"], All(ManifestText.Of(grown), "^    (a=.*)"));
    }

    [Fact]
    public void Map_pods_have_a_gate_only_where_storage_pods_may_open_it()
    {
        Assert.Matches(@"(?s)maxSurge: 1.*""ls"", ""--check""", Assert.Single(Objects(Stored, KubeNames.MapGate)));
        _ = Assert.Single(Objects(Stored, "[pods/status]"));
        Assert.Empty(Objects(Full, KubeNames.MapGate));
    }

    [Fact]
    public void Each_node_gets_a_valid_name_of_its_own()
    {
        string start = new('n', 58);
        string text =
            ManifestText.Of(Plain with { Storage = StorageNode.Parse([$"a.b,a-b,{start}1,{start}2=file:1G"]) });
        Assert.Equal(4, All(text, "^  name: fastblock-storage-([a-z0-9-]{1,34})$").Distinct().Count());
    }

    [Fact]
    public void With_storage_the_controller_reads_Secrets_only_in_the_namespace_for_keys()
    {
        string[] roles = Objects(Stored with { KeyNamespace = "keys" }, "secrets]");
        Assert.Equal(["fastblock-storage, namespace: \"fastblock\"", "fastblock-controller, namespace: \"keys\""],
            All(string.Concat(roles), "metadata: {name: (.*)}"));
        _ = Assert.Throws<OperatorException>(() => ManifestText.Of(Stored with { KeyNamespace = "fastblock" }));
        _ = Assert.Throws<OperatorException>(() => ManifestText.Of(Stored with { Namespace = "kube-system" }));
    }

    [Fact]
    public void The_manual_has_the_advised_commands()
    {
        string[] commands = All(ManifestText.Of(Plain), "^#   (.*)");
        Assert.NotEmpty(commands);
        Assert.Contains(string.Join('\n', commands),
            File.ReadAllText(RepositoryFiles.PathOf("docs", "operate", "kubernetes.md")), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--pool", "a/b")]
    [InlineData("--image", "")]
    [InlineData("--image", "a\"\nb")]
    [InlineData("--registry", "a b")]
    [InlineData("--pull-secret", "")]
    [InlineData("--pull-secret", "Mine")]
    [InlineData("--pull-secret", "a\"b")]
    [InlineData("--namespace", "Storage")]
    [InlineData("--namespace", "a-")]
    [InlineData("--storage", "a")]
    [InlineData("--storage", "a,b=/dev/sdb")]
    [InlineData("--storage", "a,a,a=/dev/sdb")]
    [InlineData("--storage", "A=/dev/sdb")]
    [InlineData("--storage", "=/dev/sdb")]
    [InlineData("--storage", "a=")]
    [InlineData("--storage", "a=free")]
    [InlineData("--storage", "a=/dev/../etc/passwd")]
    [InlineData("--storage", "a=/dev/sd*")]
    [InlineData("--storage", "a=file:1M")]
    [InlineData("--storage", "a=/dev/sdb")]
    [InlineData("--replicas", "1")]
    [InlineData("--network", "10.0.0.0/24")]
    [InlineData("--key-namespace", "keys")]
    [InlineData("--kubelet-dir", "kubelet")]
    [InlineData("--kubelet-dir", "/")]
    [InlineData("--kubelet-dir", "/a/../b")]
    [InlineData("--kubelet-dir", "/$(NODE)")]
    [InlineData("--kubelet-dir", "/a/folder/so/deep/that/the/path/of/no/socket/within/it/would/fit/any/more")]
    public void A_bad_value_is_refused_by_the_name_of_its_option(string option, string value)
    {
        string[] others = ["--pool", "--image"];
        string[] words = ["csi", "manifests", option, value, .. others.Except([option]).Select(name => $"{name}=a")];
        OperatorException error = Assert.Throws<OperatorException>(() => CommandTree.Root.Parse(words)
            .Invoke(new InvocationConfiguration { EnableDefaultExceptionHandler = false }));
        Assert.Equal((ExitCode.Usage, option), (error.Code, error.Message.Split(':')[0]));
    }

    [Fact]
    public void A_single_storage_node_is_taken_with_one_replica() =>
        Assert.Single(Objects(Plain with { Storage = StorageNode.Parse(["a=/dev/sdb"]), Replicas = 1 },
            "name: fastblock-storage-a\n"));

    private static string[] Objects(Installation choice, string with) =>
        Array.FindAll(ManifestText.Of(choice).Split("\n---\n"), one => one.Contains(with, StringComparison.Ordinal));

    private static string[] All(string text, string pattern) =>
        [.. Regex.Matches(text, pattern, RegexOptions.Multiline).Select(match => match.Groups[1].Value)];
}
