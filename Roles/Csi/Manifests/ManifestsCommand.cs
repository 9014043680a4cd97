using System.CommandLine;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;

namespace Fastblock.Roles.Csi.Manifests;

/// <summary><c>fastblock csi manifests</c>: prints the driver's objects for Kubernetes. It asks no cluster.</summary>
internal static class ManifestsCommand
{
    public static Command Create()
    {
        Option<string> pool = Text("--pool", "POOL", "Pool of the StorageClass 'fastblock'."),
            image = Text("--image", "NAME", "Container image of fastblock, from the Containerfile of the packages."),
            space = Text("--namespace", "NAME", "Existing namespace of the driver's pods and Secrets.",
                Installation.NamespaceDefault),
            kubelet = Text("--kubelet-dir", "DIR", "Folder of kubelet on the nodes.", Installation.KubeletDefault),
            registry = Text("--registry", "NAME", "Place of the side-cars' images.", Installation.RegistryDefault);
        Option<bool> mapPods = Flag("--map-pods", "Run the map service in pods, for nodes without the package."),
            snapshots = Flag("--snapshots", "Add snapshots. Kubernetes needs the snapshot controller and its CRDs."),
            groups = Flag("--group-snapshots", "Add snapshots, also of several claims at one moment."),
            changes = Flag("--changed-blocks", "Add snapshots, and the service that lists their changed blocks.");
        ManualCommand command = new("manifests", "Print the objects that install the driver, for 'kubectl apply'.",
            "fastblock csi manifests --pool vol --image example.org/fb:1 | kubectl apply -f -",
            "fastblock csi manifests --pool vol --image example.org/fb:1 --snapshots")
        {
            pool, image, space, kubelet, registry, mapPods, snapshots, groups, changes,
        };
        return command.Does(parsed =>
        {
            string yaml = ManifestText.Of(new(parsed.GetRequiredValue(pool), parsed.GetRequiredValue(image))
            {
                Namespace = parsed.GetRequiredValue(space),
                KubeletFolder = parsed.GetRequiredValue(kubelet).TrimEnd('/'),
                Registry = parsed.GetRequiredValue(registry).TrimEnd('/'),
                HasMapPods = parsed.GetValue(mapPods),
                HasSnapshots = parsed.GetValue(snapshots),
                HasGroupSnapshots = parsed.GetValue(groups),
                HasChangedBlocks = parsed.GetValue(changes),
            });
            CommandOutput.PrintObject(parsed.GetValue(CommonOptions.Json), json => json.WriteString("yaml", yaml),
                yaml);
            return ExitCode.Ok;
        });
    }

    private static Option<bool> Flag(string name, string description) => new(name) { Description = description };

    private static Option<string> Text(string name, string helpName, string description, string? usual = null)
    {
        Option<string> option = new(name) { Description = description, HelpName = helpName, Required = usual is null };
        if (usual is not null) { option.DefaultValueFactory = _ => usual; }
        return option;
    }
}
