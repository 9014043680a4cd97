using System;
using System.Collections.Generic;
using Fastblock.Net.Transport;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Kubernetes;

namespace Fastblock.Roles.Csi.Manifests;

/// <summary>The operator's choices for the driver in one Kubernetes cluster.</summary>
internal sealed record Installation(string Pool, string Image)
{
    public const string Driver = KubeNames.Driver;
    public const string NamespaceDefault = "fastblock", KubeletDefault = "/var/lib/kubelet",
        RegistryDefault = "registry.k8s.io/sig-storage";

    private const int NamespaceChars = 63, ImageChars = 512, SecretChars = 253;

    /// <summary>Leaves room for the registrar's socket in the 107 bytes of a socket's path.</summary>
    private const int KubeletChars = 64;

    public string Namespace { get; init; } = NamespaceDefault;

    public string KubeletFolder { get; init; } = KubeletDefault;

    public string Registry { get; init; } = RegistryDefault;

    /// <summary>Secrets in the namespace with which nodes pull the images.</summary>
    public List<string> PullSecrets { get; init; } = [];

    /// <summary>The nodes that run storage servers; none = the cluster runs elsewhere.</summary>
    public List<StorageNode> Storage { get; init; } = [];

    /// <summary>1 confirms a single storage node; null = not given.</summary>
    public int? Replicas { get; init; }

    /// <summary>The network of the storage servers; empty = that of the nodes' addresses.</summary>
    public string Network { get; init; } = "";

    /// <summary>The namespace with the passphrases of volumes, if there is storage; empty = none.</summary>
    public string KeyNamespace { get; init; } = "";

    /// <summary>True if the choices are left to Helm.</summary>
    public bool IsChart { get; init; }

    public bool HasStorage => IsChart || Storage.Count > 0;

    public bool HasMapPods { get => field || HasStorage; init; }

    public bool HasSnapshots { get => field || HasGroupSnapshots || HasChangedBlocks; init; }

    public bool HasGroupSnapshots { get; init; }

    public bool HasChangedBlocks { get; init; }

    /// <summary><see cref="HasGroupSnapshots"/> as "true" or "false".</summary>
    public string GroupSnapshotsText => this switch
    {
        { IsChart: true } => "{{ $.Values.groupSnapshots | default false }}",
        { HasGroupSnapshots: true } => "true",
        _ => "false",
    };

    public string IfSnapshots(string text) => If(HasSnapshots, text, "snapshots", "groupSnapshots", "changedBlocks");

    public string IfGroupSnapshots(string text) => If(HasGroupSnapshots, text, "groupSnapshots");

    public string IfChangedBlocks(string text) => If(HasChangedBlocks, text, "changedBlocks");

    public string IfKeyNamespace(string text) => If(KeyNamespace.Length > 0, text, "keyNamespace");

    /// <summary>Throws unless Kubernetes takes each value, and YAML does so in double quotes without escapes.</summary>
    public void Check()
    {
        Require(Names.IsValid(Pool), "--pool", Names.Rule);
        Require(IsName(Image, "._-/:@", ImageChars), "--image",
            "name a container image, such as registry.example.org/fastblock:1");
        Require(IsName(Registry, "._-/:", ImageChars), "--registry", $"name a place such as {RegistryDefault}");
        Require(PullSecrets.TrueForAll(name => IsSmallName(name, ".-", SecretChars)), "--pull-secret",
            "name a Secret: small letters and digits, with '-' and '.' only between them");
        RequireNamespace(Namespace, "--namespace");
        Require(KubeletFolder.StartsWith('/') && HasOnly(KubeletFolder, "._-/ ", KubeletChars)
            && !KubeletFolder.Contains("/..", StringComparison.Ordinal), "--kubelet-dir",
            $"use an absolute path without '..', of at most {KubeletChars} letters, digits, spaces, '.', '_' or '-'");
        Require(!HasStorage || (Namespace != "default" && !Namespace.StartsWith("kube-", StringComparison.Ordinal)),
            "--namespace", "with --storage, name one for fastblock alone: 'kubectl delete' removes it");
        Require(Network.Length == 0 || (HasStorage && HasOnly(Network, ".:/", 64) && Subnet.TryParse(Network, out _)),
            "--network", "name a network such as 10.0.0.0/24, together with --storage");
        Require(Replicas is null || (Replicas == 1 && Storage.Count == 1), "--replicas",
            "only 1 can be given, together with --storage on a single node");
        Require(Storage.Count != 1 || Replicas == 1, "--storage",
            "a single node keeps only one copy of the data: name at least three, or confirm it with --replicas 1");
        if (KeyNamespace.Length == 0) { return; }
        RequireNamespace(KeyNamespace, "--key-namespace");
        Require(HasStorage && KeyNamespace != Namespace, "--key-namespace",
            "name another namespace than that of fastblock, together with --storage");
    }

    private string If(bool isChosen, string text, params string[] values) =>
        IsChart ? HelmChart.If(values, text) : isChosen ? text : "";

    private static void RequireNamespace(string name, string option) =>
        Require(IsSmallName(name, "-", NamespaceChars), option,
            $"use 1 to {NamespaceChars} small letters and digits, with '-' only between them");

    private static bool IsSmallName(string text, string signs, int mostChars) =>
        IsName(text, signs, mostChars) && !text.AsSpan().ContainsAnyInRange('A', 'Z');

    private static bool IsName(string text, string signs, int mostChars) => text.Length > 0
        && HasOnly(text, signs, mostChars) && char.IsAsciiLetterOrDigit(text[0]) && char.IsAsciiLetterOrDigit(text[^1]);

    private static bool HasOnly(string text, string signs, int mostChars)
    {
        foreach (char c in text)
        {
            if (!char.IsAsciiLetterOrDigit(c) && !signs.Contains(c, StringComparison.Ordinal)) { return false; }
        }
        return text.Length <= mostChars;
    }

    private static void Require(bool isValid, string option, string rule)
    {
        if (!isValid) { throw new OperatorException(ExitCode.Usage, $"{option}: {rule}"); }
    }
}
