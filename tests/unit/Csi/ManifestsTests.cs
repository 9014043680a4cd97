using System;
using System.CommandLine;
using System.IO;
using System.Linq;
using System.Text.Json;
using System.Text.RegularExpressions;
using Fastblock.Roles.Csi.Manifests;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Tests.Unit.Config;
using Fastblock.Tests.Unit.Kit;
using Xunit;

namespace Fastblock.Tests.Unit.Csi;

/// <summary>Checks the text. tests/soak/kube.py applies it to a real Kubernetes.</summary>
public sealed class ManifestsTests
{
    private static readonly Installation Plain = new("kube", "example.org:5000/fastblock:1"),
        Full = Plain with { HasMapPods = true, HasGroupSnapshots = true, HasChangedBlocks = true };

    [Fact]
    public void The_default_needs_no_CRD_and_its_removal_spares_the_namespace() =>
        Assert.Equal("CSIDriver ServiceAccount Role RoleBinding ClusterRole ClusterRoleBinding Deployment DaemonSet "
            + "StorageClass", string.Join(' ', All(ManifestText.Of(Plain), "^kind: (.*)")));

    [Fact]
    public void Pods_run_commands_that_this_executable_has()
    {
        string[] lists = All(ManifestText.Of(Full), @"args: (\[.*\])");
        Assert.Equal(3, lists.Length);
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
        string[] pods = [.. Objects(Plain, "containers:"), .. Objects(Full, "containers:")];
        Assert.Equal(5, pods.Length);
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
    [InlineData("--namespace", "Storage")]
    [InlineData("--namespace", "a-")]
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

    private static string[] Objects(Installation choice, string with) =>
        Array.FindAll(ManifestText.Of(choice).Split("\n---\n"), one => one.Contains(with, StringComparison.Ordinal));

    private static string[] All(string text, string pattern) =>
        [.. Regex.Matches(text, pattern, RegexOptions.Multiline).Select(match => match.Groups[1].Value)];
}
