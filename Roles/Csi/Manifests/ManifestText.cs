using System.Collections.Generic;

namespace Fastblock.Roles.Csi.Manifests;

/// <summary>Joins all objects of an installation. Reasons: docs/design/platforms.md, "Manifests".</summary>
internal static class ManifestText
{
    /// <summary>Without storage the namespace is none of the objects: it has Secrets of the operator, which 'kubectl
    /// delete' would remove.</summary>
    public static string Of(Installation choice)
    {
        choice.Check();
        return $"{(choice.HasStorage ? Namespace(choice) : Advice(choice))}\n{Objects(choice)}";
    }

    /// <summary>Returns all objects but the namespace.</summary>
    public static string Objects(Installation choice)
    {
        const string Next = "\n---\n";
        List<string> objects = [Quota(choice), Driver(), ControllerRights.Of(choice), ControllerPod.Of(choice),
            NodePods.OfDriver(choice), StorageClass(choice)];
        if (choice.HasMapPods) { objects.Add(NodePods.OfMapService(choice)); }
        if (choice.HasStorage) { objects.Insert(2, StoragePods.Of(choice)); }
        return string.Join(Next, objects)
            + choice.IfSnapshots(Next + SnapshotClass("snapshot", "VolumeSnapshotClass"))
            + choice.IfGroupSnapshots(Next + SnapshotClass("groupsnapshot", "VolumeGroupSnapshotClass"))
            + choice.IfChangedBlocks(Next + ControllerPod.MetadataService(choice));
    }

    private static string Namespace(Installation choice) => $$"""
        # fastblock with its storage servers: docs/operate/kubernetes-storage.md.
        # 'kubectl delete' removes this namespace with all that is in it, and leaves the data on the nodes.
        apiVersion: v1
        kind: Namespace
        metadata:
          name: "{{choice.Namespace}}"
          labels: {pod-security.kubernetes.io/enforce: privileged}
        ---
        """;

    private static string Advice(Installation choice) => $$"""
        # The CSI driver of fastblock: docs/operate/kubernetes.md. Before the first 'kubectl apply', run:
        #   fastblock auth add csi-controller --manage {{choice.Pool}}
        #   fastblock auth add csi-node --write {{choice.Pool}}
        #   kubectl create namespace {{choice.Namespace}}
        #   kubectl label namespace {{choice.Namespace}} pod-security.kubernetes.io/enforce=privileged
        #   kubectl -n {{choice.Namespace}} create secret generic fastblock-controller --from-file=key=csi-controller.key
        #   kubectl -n {{choice.Namespace}} create secret generic fastblock-node --from-file=key=csi-node.key
        # Take the versions of the side-cars as the lowest ones.
        """;

    /// <summary>GKE admits pods of these priority classes only where a quota names them. This one limits nothing.
    /// </summary>
    private static string Quota(Installation choice) => $$"""
        apiVersion: v1
        kind: ResourceQuota
        metadata: {name: fastblock-critical-pods, namespace: "{{choice.Namespace}}"}
        spec:
          scopeSelector:
            matchExpressions:
            - {scopeName: PriorityClass, operator: In, values: [system-cluster-critical, system-node-critical]}
        """;

    private static string Driver() => $$"""
        apiVersion: storage.k8s.io/v1
        kind: CSIDriver
        metadata: {name: {{Installation.Driver}}}
        spec:
          attachRequired: true
          fsGroupPolicy: File
          storageCapacity: true
          volumeLifecycleModes: [Persistent]
        """;

    private static string StorageClass(Installation choice) => $$"""
        apiVersion: storage.k8s.io/v1
        kind: StorageClass
        metadata: {name: fastblock}
        provisioner: {{Installation.Driver}}
        allowVolumeExpansion: true
        reclaimPolicy: Delete
        parameters:
          pool: "{{choice.Pool}}"
        """;

    private static string SnapshotClass(string group, string kind) => $$"""
        apiVersion: {{group}}.storage.k8s.io/v1
        kind: {{kind}}
        metadata: {name: fastblock}
        driver: {{Installation.Driver}}
        deletionPolicy: Delete
        """;
}
