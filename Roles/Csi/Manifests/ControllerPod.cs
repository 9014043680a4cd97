namespace Fastblock.Roles.Csi.Manifests;

/// <summary>The controller with its side-cars.</summary>
internal static class ControllerPod
{
    private const string Name = "fastblock-controller", Metadata = "fastblock-snapshot-metadata", MetadataPort = "7390";

    /// <summary>Leads the provisioner to its Deployment, which owns the reports of capacity.</summary>
    private const string OwnPod = """
          env:
          - name: NAMESPACE
            valueFrom:
              fieldRef: {fieldPath: metadata.namespace}
          - name: POD_NAME
            valueFrom:
              fieldRef: {fieldPath: metadata.name}
        """;

    /// <summary>All nodes reach all volumes, so a claim need not wait for the topology of any.</summary>
    private static readonly string[] Capacity = ["--enable-capacity", "--capacity-ownerref-level=2",
        "--capacity-for-immediate-binding", "--immediate-topology=false"];

    /// <summary>The pod of a lost node may still run. The long lease outlasts a restart of the API server.</summary>
    private static readonly string[] Elected = ["--leader-election", "--leader-election-lease-duration=60s",
        "--leader-election-renew-deadline=45s"];

    /// <summary>One replica: each side-car has a lease of its own, so two drivers would get calls at once.</summary>
    public static string Of(Installation choice)
    {
        string tls = choice.IfChangedBlocks($"\n{PodParts.SecretVolume("tls", Metadata)}");
        PodValues values = new(choice, "controller");
        return PodParts.Workload(choice, values, "Deployment", Name, "strategy: {type: Recreate}", $$"""
            serviceAccountName: {{Name}}
            priorityClassName: system-cluster-critical{{values.Tolerations}}
            containers:
            - name: fastblock
              image: "{{choice.Image}}"
              args: ["csi", "--controller", "--endpoint=unix:///csi/csi.sock", "--key=/secret/key"]
              resources: {{values.Resources("10m", "64Mi")}}
              securityContext:
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL], add: [IPC_LOCK]}
                readOnlyRootFilesystem: true
                seccompProfile: {type: Unconfined} # the default profile forbids io_uring
              volumeMounts:
              - {name: socket, mountPath: /csi}
              - {name: key, mountPath: /secret, readOnly: true}{{PodParts.ClusterMount(choice)}}
              {{PodParts.Probes(PodParts.DriverProbe)}}
            {{SideCars(choice)}}
            volumes:
            - name: socket
              emptyDir: {}
            {{PodParts.SecretVolume("key", Name)}}{{tls}}{{PodParts.ClusterVolume(choice)}}
            """);
    }

    public static string MetadataService(Installation choice) => $$"""
        apiVersion: v1
        kind: Service
        metadata: {name: {{Metadata}}, namespace: "{{choice.Namespace}}"}
        spec:
          selector: {app: {{Name}}}
          ports:
          - port: {{MetadataPort}}
        """;

    private static string SideCars(Installation choice)
    {
        // The snapshotter has groups on by default, but gets the rights for them only if they are chosen.
        string groups = $"--feature-gates=CSIVolumeGroupSnapshot={choice.GroupSnapshotsText}";
        return PodParts.SideCar(choice, "provisioner", "v6.4.1",
                [.. Elected, "--extra-create-metadata", "--worker-threads=16", .. Capacity]) + $"\n{OwnPod}"
            + Next("attacher", "v4.13.1", [.. Elected, "--retry-interval-max=30s"])
            // Volumes grow while in use, so the resizer need not watch all pods.
            + Next("resizer", "v2.3.1", [.. Elected, "--handle-volume-inuse-error=false"])
            + choice.IfSnapshots(Next("snapshotter", "v8.7.1", [.. Elected, "--extra-create-metadata", groups]))
            + choice.IfChangedBlocks(Next("snapshot-metadata", "v1.2.0", [$"--port={MetadataPort}",
                "--http-endpoint=127.0.0.1:0", "--tls-cert=/tls/tls.crt", "--tls-key=/tls/tls.key"])
                + "\n  - {name: tls, mountPath: /tls, readOnly: true}");

        string Next(string name, string version, string[] options) =>
            $"\n{PodParts.SideCar(choice, name, version, options)}";
    }
}
