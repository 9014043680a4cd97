using System;
using Fastblock.Roles.Shared.Cluster;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Csi.Manifests;

/// <summary>The operator's choices for the driver in one Kubernetes cluster.</summary>
internal sealed record Installation(string Pool, string Image)
{
    public const string Driver = "csi.fastblock.io";
    public const string NamespaceDefault = "fastblock", KubeletDefault = "/var/lib/kubelet",
        RegistryDefault = "registry.k8s.io/sig-storage";

    private const int NamespaceChars = 63, ImageChars = 512;

    /// <summary>Leaves room for the registrar's socket in the 107 bytes of a socket's path.</summary>
    private const int KubeletChars = 64;

    public string Namespace { get; init; } = NamespaceDefault;

    public string KubeletFolder { get; init; } = KubeletDefault;

    public string Registry { get; init; } = RegistryDefault;

    public bool HasMapPods { get; init; }

    public bool HasSnapshots { get => field || HasGroupSnapshots || HasChangedBlocks; init; }

    public bool HasGroupSnapshots { get; init; }

    public bool HasChangedBlocks { get; init; }

    /// <summary>Throws unless Kubernetes takes each value, and YAML does so in double quotes without escapes.</summary>
    public void Check()
    {
        Require(Names.IsValid(Pool), "--pool", Names.Rule);
        Require(IsName(Image, "._-/:@", ImageChars), "--image",
            "name a container image, such as registry.example.org/fastblock:1");
        Require(IsName(Registry, "._-/:", ImageChars), "--registry", $"name a place such as {RegistryDefault}");
        Require(IsName(Namespace, "-", NamespaceChars) && !Namespace.AsSpan().ContainsAnyInRange('A', 'Z'),
            "--namespace", $"use 1 to {NamespaceChars} small letters and digits, with '-' only between them");
        Require(KubeletFolder.StartsWith('/') && HasOnly(KubeletFolder, "._-/ ", KubeletChars)
            && !KubeletFolder.Contains("/..", StringComparison.Ordinal), "--kubelet-dir",
            $"use an absolute path without '..', of at most {KubeletChars} letters, digits, spaces, '.', '_' or '-'");
    }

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
