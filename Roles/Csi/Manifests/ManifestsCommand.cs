using System.CommandLine;
using Fastblock.Roles.Shared.CommandLine;
using Fastblock.Roles.Shared.Errors;
using Fastblock.Roles.Shared.Kubernetes;

namespace Fastblock.Roles.Csi.Manifests;

/// <summary><c>fastblock csi manifests</c>: prints the driver's objects for Kubernetes. It asks no cluster.</summary>
internal static class ManifestsCommand
{
    public static Command Create()
    {
        Option<string> pool = Text("--pool", "POOL", "Pool of the StorageClass 'fastblock'."),
            image = Text("--image", "NAME", "Container image of fastblock, as made with the packages."),
            space = Text("--namespace", "NAME", "Namespace of the pods and Secrets. Only --storage makes it.",
                Installation.NamespaceDefault),
            kubelet = Text("--kubelet-dir", "DIR", "Folder of kubelet on the nodes.", Installation.KubeletDefault),
            registry = Text("--registry", "NAME", "Place of the side-cars' images.", Installation.RegistryDefault);
        Option<string[]> storage = new("--storage")
        {
            Description = "Run the storage servers, too, on these nodes and their empty disks; file:SIZE makes a file. "
                + "May be repeated. Implies --map-pods.",
            HelpName = "NODE,...=DISK,...",
            Arity = ArgumentArity.OneOrMore,
        };
        Option<int?> replicas = new("--replicas")
        {
            Description = "With --storage on a single node: 1 confirms that the data has no second copy.",
            HelpName = "1",
        };
        Option<string?> network = new("--network")
        {
            Description = "With --storage: network of the servers. Default: that of each node's address.",
            HelpName = "ADDR/BITS",
        };
        Option<string?> keys = new("--key-namespace")
        {
            Description = "With --storage: existing namespace with the Secrets of encrypted volumes.",
            HelpName = "NAME",
        };
        Option<string[]> pullSecrets = new("--pull-secret")
        {
            Description = "Secret in the namespace with which nodes pull the images. May be repeated.",
            HelpName = "NAME",
            Arity = ArgumentArity.OneOrMore,
        };
        Option<bool> mapPods = Flag("--map-pods", "Run the map service in pods, for nodes without the package."),
            snapshots = Flag("--snapshots", "Add snapshots. Kubernetes needs the snapshot controller and its CRDs."),
            groups = Flag("--group-snapshots", "Add snapshots, also of several claims at one moment."),
            changes = Flag("--changed-blocks", "Add snapshots, and the service that lists their changed blocks.");
        ManualCommand command = new("manifests", "Print the objects that install the driver, for 'kubectl apply'.",
            "fastblock csi manifests --pool vol --image example.org/fb:1 | kubectl apply -f -",
            "fastblock csi manifests --pool vol --image example.org/fb:1 --snapshots",
            "fastblock csi manifests --pool vol --image fb:1 --storage a,b,c=/dev/sdb")
        {
            pool, image, storage, replicas, network, keys, space, kubelet, registry, pullSecrets, mapPods, snapshots,
            groups, changes,
        };
        return command.Does(parsed =>
        {
            string yaml = ManifestText.Of(new(parsed.GetRequiredValue(pool), parsed.GetRequiredValue(image))
            {
                Namespace = parsed.GetRequiredValue(space),
                KubeletFolder = parsed.GetRequiredValue(kubelet).TrimEnd('/'),
                Registry = parsed.GetRequiredValue(registry).TrimEnd('/'),
                PullSecrets = [.. parsed.GetValue(pullSecrets) ?? []],
                Storage = parsed.GetValue(storage) is { Length: > 0 } listed ? StorageNode.Parse(listed) : [],
                Replicas = parsed.GetValue(replicas),
                Network = parsed.GetValue(network) ?? "",
                KeyNamespace = parsed.GetValue(keys) ?? "",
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

    public static Command CreateChart()
    {
        Argument<string> folder = new("DIR") { Description = "New folder for the chart." };
        ManualCommand command = new("chart", "Write the objects of 'csi manifests --storage' as a Helm chart.",
            "fastblock csi chart ./chart") { folder };
        return command.Does(parsed =>
        {
            string path = parsed.GetRequiredValue(folder);
            HelmChart.Write(path);
            CommandOutput.PrintObject(parsed.GetValue(CommonOptions.Json), json => json.WriteString("folder", path),
                $"the chart is in {path}");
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
